use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use tempfile::TempDir;

use super::Omission::{Credential, Dependencies, Hidden, Ignored, Outside, Records, Secret, Variables, Zip};
use super::*;

/// A project in the directory `lab`.
struct Fixture {
    _top: TempDir,
    project: ProjectFiles,
}

impl Fixture {
    fn new(files: &[(&str, &str)]) -> Self {
        let top = tempfile::tempdir().unwrap();
        let project = ProjectFiles { folder: resolve(&top.path().join("lab")).unwrap(), ..ProjectFiles::default() };
        let fixture = Self { _top: top, project };
        for (name, text) in files {
            fs::create_dir_all(fixture.path(name).parent().unwrap()).unwrap();
            fs::write(fixture.path(name), text).unwrap();
        }
        fixture
    }

    fn path(&self, name: &str) -> PathBuf {
        labctl_core::paths::normalize(&self.project.folder.join(name)).unwrap()
    }

    fn measure(&mut self, names: &str) {
        self.project.measured.files = names.split(' ').map(|name| self.path(name)).collect();
    }

    /// Makes `folder` a repository that tracks these files.
    fn track(&self, folder: &str, names: &str) {
        for words in [vec!["init", "-q"], ["add", "-f"].into_iter().chain(names.split(' ')).collect()] {
            let mut git = Command::new("git");
            git.env_clear().envs(env::var_os("PATH").map(|path| ("PATH", path)));
            assert!(git.args(words).current_dir(self.path(folder)).status().unwrap().success());
        }
    }

    fn names<'a>(&self, paths: impl IntoIterator<Item = &'a PathBuf>) -> String {
        let names = paths.into_iter().map(|path| relative_path(&self.project.folder, path).display().to_string());
        Vec::from_iter(names).join(" ")
    }

    fn packed(&self) -> String {
        self.names(self.project.inventory().unwrap().files.keys())
    }

    fn omitted(&self, reason: Omission) -> String {
        let omitted = self.project.inventory().unwrap().omitted;
        self.names(omitted.keys().filter(|path| omitted[*path] == reason))
    }
}

fn empty(names: &str) -> Vec<(&str, &str)> {
    names.split_whitespace().map(|name| (name, "")).collect()
}

#[test]
fn a_project_without_git_is_packed_by_its_ignore_rules() {
    let mut files = empty(
        "README.md tests/a.zsh gradle/wrapper.jar .mvn/wrapper.properties .idea/a.xml node_modules/a.js target/a \
         pkg/target/a.go local.py pkg/local.py old.ZIP .labctl/record.json data/aside.1/a data/W1/at-last-ack/f1.json \
         data/W1/logs/f1.log data/mine.txt ../sibling.py",
    );
    files.extend([(".gitignore", "local.py\n/data/"), ("Dockerfile", "COPY .mvn/ .mvn/"), ("../.gitignore", "*.md")]);
    let mut lab = Fixture::new(&files);
    lab.project.lab.insert(lab.path("data/W1/at-last-ack/f1.json"));
    assert_eq!(
        lab.packed(),
        ".gitignore .mvn/wrapper.properties Dockerfile README.md data/W1/at-last-ack/f1.json gradle/wrapper.jar \
         pkg/target/a.go tests/a.zsh"
    );
    assert_eq!(lab.omitted(Ignored), "data/mine.txt local.py pkg/local.py");
    assert_eq!(lab.omitted(Hidden), ".idea");
    assert_eq!(lab.omitted(Dependencies), "node_modules target");
    assert_eq!(lab.omitted(Records), "data/W1/logs data/aside.1");
    assert_eq!(lab.omitted(Zip), "old.ZIP");
}

#[test]
#[ignore = "needs git"]
fn tracked_files_are_packed_and_untracked_variables_lose_their_comments() {
    let mut files = empty("out/kept.txt out/other.txt .github/ci.yml inner/kept.tmp inner/other.tmp inner/node.py");
    files.extend([
        ("../.gitignore", "out/\n*.tmp\n*.env"),
        ("tracked.env", "MODE=x7f # why"),
        ("masked.env", "MODE=x7f"),
        (".env", "W=3 # was x7f"),
        ("token.env", "API_TOKEN=x7f"),
    ]);
    let lab = Fixture::new(&files);
    lab.track("..", "lab/out/kept.txt lab/.github lab/tracked.env lab/token.env");
    lab.track("inner", "kept.tmp");
    assert_eq!(lab.packed(), ".env .github/ci.yml inner/kept.tmp inner/node.py out/kept.txt tracked.env");
    assert_eq!([lab.omitted(Variables), lab.omitted(Credential)], ["masked.env", "token.env"]);
    let files = lab.project.inventory().unwrap().files;
    assert_eq!(files[&lab.path(".env")], Content::Text("W=3\n".to_owned()));
    assert_eq!(files[&lab.path("tracked.env")], Content::OnDisk);
}

#[test]
fn rules_that_ignore_the_whole_project_do_not_count() {
    for (outer, own, expected) in [
        ("local.py", "", ".gitignore node.py notes.md"),
        ("lab/\nlocal.py", "", ".gitignore node.py notes.md"),
        ("*", "local.py", ".gitignore node.py notes.md"),
        ("lab/**", "local.py", ".gitignore node.py notes.md"),
        ("", "*", ".gitignore local.py node.py notes.md"),
        ("*\n!*/\n!node.py", "", "node.py"),
    ] {
        let mut files = empty("../.git/HEAD node.py local.py notes.md");
        files.extend([("../.gitignore", outer), (".gitignore", own)]);
        let mut lab = Fixture::new(&files);
        lab.measure("node.py local.py");
        assert_eq!(lab.packed(), expected, "{outer}; {own}");
    }
}

#[test]
fn only_secrets_and_settings_with_a_credential_are_private() {
    let compose = "services: {kv1: {env_file: [a.vars, b.vars]}}\nsecrets: {s: {file: ./db.txt}}";
    let cases = [
        ("compose.yml", compose, None),
        ("node.py", "token = read()", None),
        ("mvnw", "#!/bin/sh\npassword=abc", None),
        ("login.html", "password: yours", None),
        ("diary.md", "I chose hunter-2", None),
        (".env", "DB_PASSWORD=hunter-2\nPG_PASSWORD=postgres", Some(Credential)),
        (".env.local", "A=x7f", Some(Variables)),
        ("a.vars", "DB=kv1", None),
        ("b.vars", "c2VjcmV0=", Some(Credential)),
        ("db.txt", "Xy-123456\n", Some(Secret)),
        ("secrets/db", "a", Some(Secret)),
        ("g.py", "KEY = '-----BEGIN RSA PRIVATE KEY-----'", Some(Secret)),
        (".env.example", "DB_PASSWORD=\nW=3", None),
        ("a.json", r#"{"auth": false, "key": "k", "credentials": {"password": "${PW}"}, "db": "postgres"}"#, None),
        ("package-lock.json", "\"cookie\": \"0.6.0\",\n\"jsonwebtoken\": \"^9\"", None),
        ("uv.lock", "url = \"https://me:abc@example.org/a\"", Some(Credential)),
        ("config.json", r#"{"w":1,"api_token":"abc"}"#, Some(Credential)),
        ("db.json", r#"{"password": "Qwerty12345"}"#, Some(Credential)),
        ("env.local", "API_TOKEN=abcDEF123", Some(Credential)),
        ("my.env.bak", "API_TOKEN=abcDEF456", Some(Credential)),
        ("c.yaml", "db:\n  password: abc", Some(Credential)),
        ("d.properties", "spring.datasource.password=abc", Some(Credential)),
        ("e.conf", "requirepass abc", Some(Credential)),
        ("f.toml", "dsn = 'me/hunter-2'", Some(Credential)),
        (".npmrc", "//example.org/:_authToken=abc", Some(Credential)),
        ("init.sql", "CREATE USER app IDENTIFIED BY 'Xy-123456'", Some(Credential)),
        ("settings.xml", "<a>from-the-environment</a>", Some(Credential)),
        ("token.txt", "abc", Some(Credential)),
    ];
    let mut lab = Fixture::new(&cases.map(|(name, text, _)| (name, text)));
    lab.measure("a.json mvnw init.sql settings.xml");
    lab.project.credentials.push("from-the-environment".to_owned());
    let inventory = lab.project.inventory().unwrap();
    for (name, _, expected) in cases {
        assert_eq!(inventory.omitted.get(&lab.path(name)).copied(), expected, "{name}");
        assert_eq!(inventory.has(&lab.path(name)), expected.is_none(), "{name}");
    }
    assert_eq!(lab.names(&inventory.with_credential), "diary.md");
}

#[test]
fn a_link_is_packed_only_with_its_target() {
    let lab = Fixture::new(&[("app/a.py", ""), ("local.py", ""), (".gitignore", "local.py"), ("../other.py", "")]);
    for (link, target) in
        [("a", "app/a.py"), ("b", "app"), ("c", "local.py"), ("d", "../other.py"), ("e", ".."), ("f", "f")]
    {
        symlink(target, lab.path(link)).unwrap();
    }
    assert_eq!([lab.packed(), lab.omitted(Outside)], [".gitignore a app/a.py b", "c d e f"]);
    assert_eq!(lab.project.inventory().unwrap().files[&lab.path("b")], Content::Link("./app".into()));
}

#[test]
fn a_context_outside_the_project_contributes_only_its_measured_files() {
    let mut files = empty("node.py ../common/a.py ../common/local.py ../common/notes.md");
    files.extend([("../common/.gitignore", "local.py"), ("../common/a.ini", "token = abc")]);
    let mut lab = Fixture::new(&files);
    lab.measure("node.py ../common/a.py ../common/local.py ../common/a.ini");
    assert_eq!(lab.packed(), "../common/a.py node.py");
}

#[test]
fn an_omitted_file_is_needed_if_it_was_measured_or_a_recipe_reads_it() {
    let mut files = empty("gen/a.py key.bin unused.bin conf/a dist/a.js target/a.jar build/a libs/a.jar");
    files.extend([
        (".gitignore", "gen\n*.bin\nconf\ndist\nbuild\nlibs"),
        ("b.Dockerfile", "ARG JAR=libs/*.jar OUT=/dist\nCOPY ${JAR} ."),
        ("Dockerfile", "# unused.bin\nCOPY target/a.jar key.bin \\\n /build\nCOPY --from=a dist .\nCMD node dist/a.js"),
        ("compose.yaml", "services: {a: {build: ., volumes: ['./conf:/etc/a']}}"),
    ]);
    let mut lab = Fixture::new(&files);
    lab.measure("gen/a.py");
    assert_eq!(lab.names(&lab.project.inventory().unwrap().needed), "conf gen key.bin libs target");
}

#[test]
fn a_large_project_and_a_home_directory_are_refused() {
    let lab = Fixture::new(&empty("node.py videos/a.mp4"));
    fs::File::create(lab.path("videos/a.mp4")).unwrap().set_len(walk::MAX_BYTES + 1).unwrap();
    assert_eq!(lab.project.inventory().unwrap_err().largest, Path::new("videos"));
    fs::write(lab.path(".gitignore"), "videos").unwrap();
    assert_eq!(lab.packed(), ".gitignore node.py");
    let home = resolve(&env::home_dir().unwrap()).unwrap();
    assert!(home.ancestors().all(contains_home) && !contains_home(&lab.project.folder));
}
