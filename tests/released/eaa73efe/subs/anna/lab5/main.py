"""Another lab in the same repository."""
