#![expect(clippy::unwrap_used, reason = "a test may panic")]

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::json;

use super::*;
use crate::config::SystemSettings;

fn masked(settings: &Value) -> Value {
    SystemSettings::of(settings).masked().parse().unwrap()
}

#[test]
fn credentials_become_references() {
    for (key, text, expected) in [
        ("Authorization", "Bearer abc", "Bearer {env:AUTHORIZATION}"),
        ("x-api-key", "abc", "{env:X_API_KEY}"),
        ("Cookie", "session=abc; theme=dark", "{env:COOKIE}"),
        ("PGPASSWORD", "a b", "{env:PGPASSWORD}"),
        ("clientSecret", "abc", "{env:CLIENTSECRET}"),
        ("NODE_TOKEN", "abcdef-{name}", "{env:NODE_TOKEN}{name}"),
        ("DATABASE_URL", "postgres://me:p@s/s@db/app", "postgres://me:{env:PASSWORD}@db/app"),
        ("DSN", "host=db password='a b' user=me", "host=db password='{env:PASSWORD}' user=me"),
        ("request", "GET /kv/{key}?api_key=abc&x=1", "GET /kv/{key}?api_key={env:API_KEY}&x=1"),
        ("text", r#"{{"token": "abc", "v": "{value}"}}"#, r#"{{"token": "{env:TOKEN}", "v": "{value}"}}"#),
        ("script", "node --token abc --port {port}", "node --token {env:TOKEN} --port {port}"),
    ] {
        assert_eq!(masked(&json!({ "table": { key: text } })), json!({ "table": { key: expected } }));
    }
}

#[test]
fn other_values_are_unchanged() {
    let settings = json!({
        "environment": {
            "AUTH": "off", "TOKEN_FILE": "/run/token", "KEY": "k", "AUTHOR": "me", "BYPASS": "cache", "PASSWORD": "",
            "PEER": "http://auth:8080/a", "TOKEN": "{env:MINE}", "PWD": "/home", "NUM_TOKENS": "16",
        },
        "write": { "json": { "key": "{key}", "token": "{value}" }, "ok": "{token: .token} | .token==1" },
        "start": { "command": ["node", "--auth", "--port", "{port}"] },
    });
    assert_eq!(masked(&settings), settings);
}

#[test]
fn equal_credentials_share_a_variable_and_expand_to_the_original() {
    let settings = json!({
        "dump": { "headers": { "authorization": "Bearer a{{b" } },
        "environment": { "API_TOKEN": "a{{b" },
        "session": ["adapter", "--password", "one", "--password=two"],
    });
    let mut values = settings.as_object().unwrap().clone();
    let names = mask(&mut values);
    assert_eq!(values["dump"]["headers"]["authorization"], "Bearer {env:API_TOKEN}");
    assert_eq!(values["session"], json!(["adapter", "--password", "{env:PASSWORD}", "--password={env:PASSWORD_2}"]));
    expand(&mut values, |wanted| Ok(names.iter().find(|(_, name)| *name == wanted).unwrap().0.clone())).unwrap();
    assert_eq!(Value::Object(values), settings);
}

#[test]
fn a_value_from_the_environment_stays_literal() {
    let settings = json!({ "read": { "request": "GET /?t={env:T}", "text": "{env:T} {{env:T}}" } });
    let mut values = settings.as_object().unwrap().clone();
    expand(&mut values, |_| Ok("{key} &".to_owned())).unwrap();
    assert_eq!(values["read"], json!({ "request": "GET /?t=%7Bkey%7D%20%26", "text": "{{key}} & {{env:T}}" }));
}

#[test]
fn settings_cannot_read_the_environment_by_default() {
    let mut settings = SystemSettings::of(&json!({ "environment": { "A": "{env:PATH}" } }));
    assert_eq!(settings.resolved(), Err(VariableError::NotAllowed("PATH".to_owned())));
    assert!(settings.secrets().is_empty());
    settings.allow_environment();
    let resolved: Value = settings.resolved().unwrap().parse().unwrap();
    assert_eq!(resolved["environment"]["A"], std::env::var("PATH").unwrap());
}

#[test]
fn only_distinctive_values_are_redacted_from_free_text() {
    let settings = SystemSettings::of(&json!({ "environment": { "TOKEN": "s3cr3t/x", "PASSWORD": "postgres" } }));
    let redacted = settings.secrets().redact_bytes(b"postgres: \xffs3cr3t/x, ?t=s3cr3t%2Fx");
    assert_eq!(redacted, b"postgres: \xff***, ?t=***");
}

proptest! {
    #![proptest_config(Config { cases: 256, rng_seed: RngSeed::Fixed(1), ..Config::default() })]

    #[test]
    fn masking_twice_changes_nothing(text in r#"(token=|--token |http://|u:|@|\{key\}|Bearer |&|é|abcd){0,8}"#) {
        let once = masked(&json!({ "a": { "token": text, "other": text } }));
        prop_assert_eq!(masked(&once), once);
    }
}
