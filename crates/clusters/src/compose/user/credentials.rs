//! Collects the values of a user's project that must not appear in logs, messages and grades.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::inputs::entries;
use super::services::{Service, assignments};
use labctl_core::config::Secrets;
use labctl_core::input::text_of;

/// `.env` and each `env_file` that a Compose file names directly. This needs no Compose, which may reject those files.
pub(super) fn env_files(file: &Path, folder: &Path) -> Vec<PathBuf> {
    let services = Service::parse_all(&text_of(file)).unwrap_or_default();
    let named = services.iter().flat_map(|service| &service.env_files).map(|name| file.with_file_name(name));
    [folder.join(".env"), file.with_file_name(".env")].into_iter().chain(named).collect()
}

/// `config` is the resolved configuration, or null if Compose rejected the project.
pub(in crate::compose) fn secrets(config: &Value, env_files: &[PathBuf]) -> Secrets {
    let names = config["services"].as_object().into_iter().flat_map(|services| services.keys());
    let hosts = entries(&config["services"]).flat_map(|service| [&service["container_name"], &service["hostname"]]);
    let services: Vec<&str> = names.map(String::as_str).chain(hosts.filter_map(Value::as_str)).collect();
    let mut secrets = Secrets::default();
    for file in env_files {
        secrets.add_env_file(file, &services);
    }
    for service in entries(&config["services"]) {
        for (name, value) in [&service["environment"], &service["build"]["args"]].into_iter().flat_map(assignments) {
            secrets.add_variable(&name, &unescaped(&value), &services);
        }
        // The program may come from the image, so even the first word can be an argument.
        let mut words = vec![String::new()];
        words.extend([&service["entrypoint"], &service["command"]].into_iter().flat_map(command_words));
        secrets.add_command(&words.iter().map(String::as_str).collect::<Vec<_>>(), &services);
    }
    for (name, secret) in config["secrets"].as_object().into_iter().flatten() {
        if let Some(file) = secret["file"].as_str() {
            secrets.add_credential(name, &text_of(Path::new(&unescaped(file))));
        }
    }
    secrets
}

/// Compose 1.x prints a command as it was written, which may be one string.
fn command_words(command: &Value) -> Vec<String> {
    match command {
        Value::String(line) => vec!["-c".to_owned(), unescaped(line)],
        words => entries(words).filter_map(Value::as_str).map(unescaped).collect(),
    }
}

fn unescaped(text: &str) -> String {
    text.replace("$$", "$")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    #[test]
    fn values_come_from_every_part_of_the_project() {
        let folder = tempfile::tempdir().unwrap();
        let [file, dotenv, secret] = ["compose.yml", ".env", "secret"].map(|name| folder.path().join(name));
        fs::write(&file, "services: {a: {env_file: a.vars}}").unwrap();
        fs::write(dotenv, "ONE=Qx1#aaa\nPEER=kv-node2b\n").unwrap();
        fs::write(folder.path().join("a.vars"), "TWO=Qx2aaa\n").unwrap();
        fs::write(&secret, "Qx3aaa\n").unwrap();
        let config = json!({
            "services": {
                "kv-node2b": {
                    "environment": { "FOUR": "Qx4$$aa", "APP": "node.py", "DB": "postgres://me:pw@db/x", "MODE": "fast" },
                    "build": { "args": { "FIVE": "Qx5aaa" } },
                    "command": ["Qx6aaa", "--seven", "Qx7aaa"],
                },
                "b": { "command": "node --eight=Qx8aaa" },
            },
            "secrets": { "three": { "file": secret } },
        });
        let secrets = secrets(&config, &env_files(&file, folder.path()));
        assert_eq!(secrets.redact("Qx1#aaa Qx2aaa Qx3aaa Qx4$aa Qx5aaa Qx6aaa Qx7aaa Qx8aaa"), ["***"; 8].join(" "));
        assert_eq!(secrets.redact("{'MODE': 'fast'} me:pw@db"), "{'MODE': '***'} me:***@db");
        let ordinary = "node.py on kv-node2b is fast";
        assert_eq!(secrets.redact(ordinary), ordinary);
    }
}
