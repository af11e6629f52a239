//! Former names whose meaning `tests/released-api` cannot check.

#[test]
#[expect(deprecated, reason = "the former name is the check")]
fn a_renamed_variant_keeps_its_former_name() {
    use labctl::metrics::NotPredicted;
    assert!(matches!(NotPredicted::VisibilityDelay, NotPredicted::ShownLater));
}
