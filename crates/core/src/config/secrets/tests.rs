use std::assert_matches;

use labctl_text::truncated;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::json;

use super::*;
use crate::config::{Problem, SystemSettings};
use crate::input::without_passwords;

fn masked(settings: &Value) -> Value {
    SystemSettings::of(settings).masked().parse().unwrap()
}

fn secrets(credentials: &[&str]) -> Secrets {
    let mut secrets = Secrets::new();
    for credential in credentials {
        secrets.add_credential("TOKEN", credential);
    }
    secrets
}

#[test]
fn credentials_become_references() {
    for (key, text, expected) in [
        ("Authorization", "Bearer abc", "Bearer {env:AUTHORIZATION}"),
        ("x-api-key", "abc", "{env:X_API_KEY}"),
        ("Cookie", "session=abc; theme=dark", "{env:COOKIE}"),
        ("PGPASSWORD", "a b", "{env:PGPASSWORD}"),
        ("DBPASS", "4711", "{env:DBPASS}"),
        ("JWT_KEY", "1234", "{env:JWT_KEY}"),
        ("ADMIN_PIN", "1234", "{env:ADMIN_PIN}"),
        ("SALT", "abc", "{env:SALT}"),
        ("SECRET_KEY_BASE", "abc", "{env:SECRET_KEY_BASE}"),
        ("key", "aB3|xY9qZ77k", "{env:KEY}"),
        ("request", "GET /?key=aB3,xY9qZ77k", "GET /?key={env:KEY}"),
        ("x-key", "abc", "{env:X_KEY}"),
        ("pwd", "abc", "{env:PWD_2}"),
        ("request", "PUT /?key={key}&my_key=abc", "PUT /?key={key}&my_key={env:MY_KEY}"),
        ("request", "GET /?key=AIza7x", "GET /?key={env:KEY}"),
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
fn no_masked_value_can_be_guessed_from_the_configurations_hash() {
    let hash = |name: &str, value: &str| {
        let mut experiment = crate::config::Experiment::default();
        experiment.system.settings = SystemSettings::of(&json!({ "environment": { name: value } }));
        crate::data::config_sha256(&experiment).unwrap()
    };
    for name in ["PASSWORD", "DBPASS", "JWT_KEY", "ADMIN_PIN"] {
        assert_eq!(hash(name, "4711"), hash(name, "4712"));
    }
    assert_eq!(hash("MODE", "one"), hash("MODE", "two"));
    assert_ne!(hash("WORKERS", "1"), hash("WORKERS", "2"));
}

#[test]
fn other_values_are_no_credentials() {
    let settings = json!({
        "environment": {
            "AUTH": "off", "TOKEN_FILE": "/run/token", "KEY": "k", "AUTHOR": "me", "BYPASS": "cache", "PASSWORD": "",
            "PEER": "http://auth:8080/a", "TOKEN": "{env:MINE}", "A": "PWD=/home", "NUM_TOKENS": "16",
            "API_AUTH": "disabled", "idempotency-token": "write-{write}", "IMAGE": "my/auth:latest",
            "WRITES_PER_KEY": "10",
        },
        "write": { "json": { "key": "{key}", "token": "{value}" }, "ok": "{token: .token} | .token==1" },
        "read": { "json": { "recordKey": "account-{key}" } },
        "dump": { "entries": "{key: split(\"=\")[0]}, {key: tostring, value: 1}" },
        "start": { "command": ["node", "--auth", "--port", "{port}"] },
    });
    assert!(mask_credentials(&mut settings.as_object().unwrap().clone()).is_empty());
}

#[test]
fn values_that_are_not_known_to_be_harmless_are_masked_and_restored() {
    let marked = r#"{
        "environment": {
            "MODE": "«fast»", "DB_PASS_PROD": "«1234»", "ID": "«Qx7f3k-»{name}", "BRACES": "«a{{b}}»", "WORKERS": "4",
            "NAME": "kv-{index}", "DATA": "{folder}/kv.db", "DELAY": "0.0{index}", "SELF": "http://{host}:{port}",
            "DB": "postgres://me:{env:PASSWORD}@db/app", "DSN": "«host=db password=»{env:MINE}"
        },
        "session": ["python3", "adapter.py", "«first»"],
        "start": { "command": ["sh", "-c", "exec ./node --port {port} --signer=«Qx7f3k»"] },
        "write": {
            "request": "PUT /?key={key}&op=set",
            "headers": { "x-tenant": "«abc»", "x-write-id": "{write}", "content-type": "text/plain" },
            "json": { "key": "user-{key}", "op": "put_value" }
        },
        "ready": { "request": "GET /?key=ping" }
    }"#;
    let settings: Value = serde_json::from_str(&marked.replace(['«', '»'], "")).unwrap();
    let expected: Value =
        serde_json::from_str(&Vec::from_iter(marked.split(['«', '»']).step_by(2)).join("***")).unwrap();
    let saved = masked(&settings);
    assert_eq!(masked(&saved), saved);
    let mut recipe = SystemSettings::of(&saved);
    assert_eq!(with_stars(&recipe.parse::<Value>().unwrap().to_string()), expected.to_string());
    assert_matches!(recipe.resolved(), Err(VariableError::Masked { .. }));
    recipe.restore_from(&SystemSettings::of(&settings));
    assert_eq!(recipe.parse::<Value>().unwrap(), settings);
}

#[test]
fn a_mask_that_an_earlier_release_gave_to_a_credential_is_restored() {
    let [saved, own] = ["{masked:DBPASS}", "4711"].map(|value| json!({ "environment": { "DBPASS": value } }));
    assert_eq!(masked(&saved), saved);
    let mut recipe = SystemSettings::of(&saved);
    recipe.restore_from(&SystemSettings::of(&own));
    assert_eq!(recipe.parse::<Value>().unwrap(), own);
}

#[test]
fn only_the_credentials_of_an_inherited_environment_are_redacted() {
    let text = "API_TOKEN=Qx1aaa\nDBPASS=4711\nAPI_KEY_PROD=Qx2aaa\nDB=pg://me:Qx3aaa@db\nOPTIONS=-Ddb.password=Qx4aaa\n\
                PATH=/usr/local/bin:/bin\nMODE=semi_sync\nKEY_COUNT=100\nAUTH=off";
    let secrets = Secrets::inherited(&crate::input::dotenv(text));
    assert_eq!(secrets.redact_output("Qx1aaa 4711 Qx2aaa Qx3aaa Qx4aaa"), ["***"; 5].join(" "));
    let ordinary = &text[text.find("PATH").unwrap()..];
    assert_eq!(secrets.redact_output(ordinary), ordinary);
}

#[test]
fn every_reading_of_an_env_file_is_redacted() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = "A=\"-----BEGIN KEY-----\nQx1aaa\n-----END KEY-----\"\nB=Qx2aaa\t# note\nC=\"Qx3\\\"a$aa\"\nD=${B}Qx4\nB=Qx5aaa";
    std::fs::write(&file, text).unwrap();
    let mut secrets = Secrets::new();
    secrets.add_env_file(file.path(), &[]);
    std::fs::write(&file, "DIRECTORY='C:\\lab\\'\nDB_PASSWORD='Qx6aaa'").unwrap();
    secrets.add_env_file(file.path(), &[]);
    assert_eq!(secrets.redact("Qx6aaa"), "***");
    assert_eq!(secrets.redact("Qx1aaa Qx2aaa Qx3\"a$aa Qx2aaaQx4 Qx5aaa"), ["***"; 5].join(" "));
}

#[test]
fn only_a_private_hash_distinguishes_masked_values() {
    let [fast, slow] = ["fast", "slow"].map(|mode| json!({ "environment": { "MODE": mode } }));
    assert_eq!(masked(&fast), masked(&slow));
    assert_ne!(SystemSettings::of(&fast).private_hashes(), SystemSettings::of(&slow).private_hashes());
    assert_eq!(masked(&fast)["environment"], json!({ "MODE": "{masked:MODE}" }));
}

#[test]
fn an_ordinary_argument_of_a_node_does_not_mask_labctls_words() {
    let mut secrets = Secrets::new();
    secrets.add_command(&["node", "--backend", "process", "-d", "data"], &[]);
    let own = r#"backend process; saved data; {"backend": "process"}"#;
    assert_eq!(secrets.redact(own), own);
    assert_eq!(secrets.redact("--backend process"), "--backend ***");
    secrets.allow_values_in("--backend\nprocess\n");
    assert_eq!(secrets.redact("--backend process"), "--backend process");
}

#[test]
fn only_a_credential_is_masked_in_the_users_own_words() {
    let mut secrets = secrets(&["s3cr3t/x"]);
    secrets.add_private("STYLE", "semi-sync");
    assert_eq!(secrets.redact("semi-sync"), "***");
    let command = "--data data-semi-sync --report s3cr3t/x";
    secrets.allow_values_in(command);
    assert_eq!(secrets.redact(command), "--data data-semi-sync --report ***");
}

#[test]
fn equal_credentials_share_a_variable_and_expand_to_the_original() {
    let settings = json!({
        "dump": { "headers": { "authorization": "Bearer a{{b" } },
        "environment": { "API_TOKEN": "a{{b" },
        "session": ["adapter", "--password", "one", "--password=two"],
    });
    let mut values = settings.as_object().unwrap().clone();
    let credentials = mask_credentials(&mut values);
    assert_eq!(values["dump"]["headers"]["authorization"], "Bearer {env:API_TOKEN}");
    assert_eq!(values["session"], json!(["adapter", "--password", "{env:PASSWORD}", "--password={env:PASSWORD_2}"]));
    let written = |name: &str| &credentials.iter().find(|found| found.variable() == Some(name)).unwrap().written;
    expand(&mut values, |name| Ok(unescaped(written(name)))).unwrap();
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
    settings.reads_environment = true;
    let resolved: Value = settings.resolved().unwrap().parse().unwrap();
    assert_eq!(resolved["environment"]["A"], std::env::var("PATH").unwrap());
}

#[test]
fn only_distinctive_values_are_redacted_from_free_text() {
    let settings = SystemSettings::of(&json!({ "environment": { "TOKEN": "s3cr3t/x", "PASSWORD": "postgres" } }));
    let redacted = settings.secrets().redact_bytes(b"postgres: \xffs3cr3t/x, ?t=s3cr3t%2Fx PASSWORD=postgres");
    assert_eq!(redacted, b"postgres: \xff***, ?t=*** PASSWORD=***");
}

#[test]
fn a_short_credential_is_redacted_as_a_word_of_a_nodes_output() {
    let secrets = secrets(&["x9/Q", "hunter", "4711", "f1", "off"]);
    let log = "Bearer x9/Q ?a=Bearer%20x9%2FQ login('me', 'hunter') pin 4711.";
    assert_eq!(secrets.redact_output(log), "Bearer *** ?a=Bearer%20*** login('me', '***') pin ***.");
    assert_eq!(secrets.redact(log), log);
    let ordinary = "f1 is off; hunters sent v4711 to port 47110";
    assert_eq!(secrets.redact_output(ordinary), ordinary);
}

#[test]
fn every_spelling_of_a_credential_is_redacted() {
    let secrets = secrets(&[r#"Zx9/k+ é'7"p\L&"#]);
    for spelling in [
        r#"Zx9\/k+ \u00e9'7\"p\\L\u0026"#,
        r#"Zx9/k+ \\u00c3\\u00a9'7\\\"p\\\\L&"#,
        "Zx9%2fk%2B+%C3%A9%277%22p%5CL%26",
        r#"Zx9/k+ é'\''7"p\L&"#,
        r#"Zx9/k+ é'"'"'7"p\L&"#,
        r#"Zx9/k+\ \303\251\'7\"p\\L\&"#,
        r"Zx9/k+ Ã©&#x27;7&quot;p\L&amp;",
    ] {
        assert_eq!(secrets.redact(&format!("got '{spelling}' in Zx9/")), "got '***' in Zx9/");
        for length in 7..spelling.chars().count() {
            assert_eq!(secrets.redact(&truncated(spelling, length)).trim_end_matches('.'), "***", "{spelling}");
        }
    }
}

#[test]
fn overlapping_credentials_are_redacted_together() {
    let secrets = secrets(&["abc-123", "123-xyz", "abc-12"]);
    assert_eq!(secrets.redact("<abc-123-xyz>"), "<***>");
}

#[test]
fn quoted_lines_use_the_same_detector() {
    for (line, expected) in [
        (r#"command = ["node", "--token", "abc", "{prot}"]"#, r#"command = ["node", "--token", ***"#),
        ("node --password abc", "node --password ***"),
        (r#"{ AUTH = "disabled", TOKEN = "abc" }"#, r#"{ AUTH = "disabled", TOKEN = ***"#),
        (r#"{"key": "a", "itemKey": "k1"} DBPASS=4711"#, r#"{"key": "a", "itemKey": "k1"} DBPASS=***"#),
        (r#"["--auth", "--port"]"#, r#"["--auth", "--port"]"#),
    ] {
        assert_eq!(without_passwords(line), expected);
    }
    let list = "command = [\n  \"--token\",\n  \"abc{\",\n  \"{prot}\",\n]";
    let quoted = ["abc", "prot"].map(|word| Problem::at(list, list.find(word).unwrap()..list.len(), "").text);
    assert_eq!(quoted, ["  ***", "  \"{prot}\","]);
}

#[test]
fn only_variables_that_are_not_credentials_have_hashes() {
    let settings = json!({
        "environment": { "A": "{env:APP_NAME}", "B": "{env:API_TOKEN}" },
        "write": { "headers": { "authorization": "Bearer {env:MINE}" } },
    });
    let settings = settings.as_object().unwrap();
    assert_eq!(Vec::from_iter(ordinary_references(settings)), ["APP_NAME"]);
    let [first, rotated, moved] =
        ["db://me:one@a", "db://me:other@a", "db://me:one@b"].map(|url| hash_without_passwords("URL", url));
    assert!(first == rotated && first != moved);
}

proptest! {
    #![proptest_config(Config { cases: 256, rng_seed: RngSeed::Fixed(1), ..Config::default() })]

    #[test]
    fn masking_twice_changes_nothing(text in r#"(token=|--token |http://|u:|@|\{key\}|Bearer |&|é|abcd|_key=| |\$\{){0,8}"#) {
        let once = masked(&json!({
            "a": { "token": text, "other": text, "request": text },
            "environment": { "A": text },
            "session": ["sh", text, "-c", text],
        }));
        prop_assert_eq!(masked(&once), once);
    }
}
