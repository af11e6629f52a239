use std::collections::BTreeSet;
use std::fs;

use labctl_clusters::ProjectInputs;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::file_list;

use super::*;

fn write(project: &Path, name: &str, text: &str) {
    let file = project.join(name);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

fn read(folder: &Path, inputs: ProjectInputs) -> Sources {
    let search = Search::of_run(folder.to_owned(), folder, inputs);
    Sources::read(Some(search), BTreeMap::new(), Some(Record::new(folder)))
}

fn local(folder: &Path) -> Sources {
    let folder = resolve(folder).unwrap();
    let sources = read(&folder, inputs_of(None, &folder));
    sources.watched().unwrap().is_local = true;
    sources
}

fn of_run(folder: &Path) -> Fingerprint {
    local(folder).version().fingerprint.unwrap()
}

#[test]
fn a_run_lists_the_users_files_without_dependencies_or_secrets() {
    let project = tempfile::tempdir().unwrap();
    let own = ["Dockerfile.leader", "app/go.mod", "app/pkg/build/a.go", "app/pkg/env/env.go", "compose.yaml"];
    let built = ["app/vendor/a.go", "dist/a.js", "kv/bin/Debug/net8.0/a.js", "env/conda-meta/history", "env/lib/a.py"];
    let other = [".env", ".git/hook.sh", "data/W1/f1.json", "node_modules/a.js", "py3/pyvenv.cfg", "py3/lib/a.py"];
    let notes = ["report-notes.md", "images/Dockerfile.PNG", "Dockerfile.log", "Dockerfile~", "compose.png"];
    for name in own.iter().chain(&built).chain(&other).chain(&notes) {
        write(project.path(), name, "");
    }
    std::os::unix::fs::symlink(project.path(), project.path().join("loop")).unwrap();
    assert_eq!(of_run(project.path()).files(), own);
}

#[test]
fn every_change_of_the_version_stops_local_nodes() {
    for (file, continues) in [
        ("node.py", false),
        ("config.json", false),
        (".env", false),
        ("peers.json", false),
        ("plot.py", true),
        ("node.log", true),
    ] {
        let project = tempfile::tempdir().unwrap();
        for name in ["node.py", "config.json", ".env", "node.log"] {
            write(project.path(), name, "open('peers.json')");
        }
        let sources = local(project.path());
        assert!(sources.check().is_ok());
        write(project.path(), file, "changed");
        assert_eq!(sources.check().is_ok(), continues, "{file}");
    }
}

#[test]
fn only_a_measured_source_makes_a_new_file_a_change() {
    let project = tempfile::tempdir().unwrap();
    write(project.path(), "node.py", "open('store.json'), open('peers.json')");
    let sources = local(project.path());
    sources.remember(|_| {});
    let measured = sources.version();
    let changes_after = |name: &str, text: &str| {
        write(project.path(), name, text);
        let present = local(project.path()).version();
        let changes = present.changes_since(&measured);
        (file_list(&changes), present.new_files(&changes, &measured).map(|files| files.to_string()))
    };
    write(project.path(), "a_table.py", "save('means.json'), open('store.json')");
    assert_eq!(changes_after("means.json", ""), (String::new(), None));
    write(project.path(), "peers.json", "");
    let (names, offer) = changes_after("store.json", "");
    assert_eq!(names, "`peers.json`, `store.json`");
    assert!(
        offer
            .unwrap()
            .contains("`peers.json`, `store.json` (mentioned in `node.py`); to keep the results, delete them")
    );
    assert_eq!(changes_after("node.py", "open('store.json')"), ("`node.py`, `store.json`".to_owned(), None));
}

#[test]
fn a_file_that_an_earlier_record_lists_as_output_is_part_of_the_version() {
    let project = tempfile::tempdir().unwrap();
    write(project.path(), "config.json", "1");
    write(project.path(), ".labctl/record.json", r#"{"created": "then", "outputs": ["config.json"], "labels": {}}"#);
    let revisions = local(project.path()).version().revisions.unwrap();
    assert!(revisions.record == "then" && revisions.files.contains_key("config.json"));
}

#[test]
fn an_edit_stops_containers_only_if_it_reaches_them() {
    for (file, continues) in [
        ("app/node.py", true),
        ("app/Dockerfile", true),
        ("lib/store.py", false),
        ("compose.yml", false),
        (".env", false),
    ] {
        let project = tempfile::tempdir().unwrap();
        let folder = resolve(project.path()).unwrap();
        write(&folder, file, "");
        let inputs = ProjectInputs {
            recipes: [folder.join("compose.yml"), folder.join("app/Dockerfile")].into(),
            variables: [folder.join(".env")].into(),
            contexts: [folder.join("app")].into(),
            mounts: [folder.join("lib")].into(),
        };
        let sources = read(&folder, inputs);
        write(&folder, file, "changed");
        assert_eq!(sources.check().is_ok(), continues, "{file}");
    }
}

#[test]
fn the_record_moves_with_the_project_and_alone_has_the_hashes_of_settings() {
    let root = tempfile::tempdir().unwrap();
    let (project, renamed) = (root.path().join("lab"), root.path().join("lab4"));
    write(&project, ".env", "PIN=1");
    write(&project, "mine.toml", "[experiment.a]");
    write(root.path(), "shared.py", "a");
    std::os::unix::fs::symlink("../shared.py", project.join("node.py")).unwrap();
    let sources = local(&project);
    sources.remember(|_| {});
    let measured = sources.version();
    let hash = labctl_core::model::sha256(b"PIN=1");
    assert!(!serde_json::to_string(&measured).unwrap().contains(&hash));
    assert!(fs::read_to_string(project.join(".labctl/record.json")).unwrap().contains(&hash));

    fs::rename(&project, &renamed).unwrap();
    write(&renamed, "mine.toml", "[experiment.b]");
    assert_eq!(local(&renamed).version().conflict_with(&measured), None);
    write(&renamed, ".env", "PIN=2");
    write(root.path(), "shared.py", "b");
    assert_eq!(file_list(&local(&renamed).version().edits_since(&measured)), "`.env`, `node.py`");
}

#[test]
fn code_is_found_below_a_directory_and_in_the_repository_around_it() {
    let root = tempfile::tempdir().unwrap();
    for name in ["repo/notes/a.md", "repo/src/node.py"] {
        write(root.path(), name, "");
    }
    let found = |folder: &str| find_source(&root.path().join(folder));
    assert_eq!((found(""), found("repo/notes")), (Some("repo/src/node.py".into()), None));
    write(root.path(), "repo/.git/HEAD", "");
    assert_eq!(found("repo/notes"), Some("../src/node.py".into()));
}

#[test]
fn the_fingerprint_depends_only_on_the_names_and_text_of_the_files() {
    let folder = tempfile::tempdir().unwrap();
    for (project, text) in [("original", "a\nb\n"), ("clone", "a\r\nb\r\n"), ("edited", "a\nc\n")] {
        write(&folder.path().join(project), "src/main/java/lab/Node.java", text);
    }
    for run in 0..300 {
        write(&folder.path().join("clone"), &format!("data/W{run}/writes.csv"), "");
    }
    let [original, clone, edited] = ["original", "clone", "edited"].map(|name| of_run(&folder.path().join(name)));
    assert_eq!(original, clone);
    assert_ne!(original.sha256(), edited.sha256());
}

#[test]
fn a_grade_covers_settings_but_no_results() {
    let project = tempfile::tempdir().unwrap();
    let settings = ".dockerignore .env .env.local appsettings.Development.json config/cluster.json data/config.json \
                    entrypoint go.sum kv-store/peers.json node.toml resources/application.properties store.yaml \
                    store/config.yaml store/peers.json data/node.ini db/schema.sql followers.txt";
    let results = "README.md data/W1/leader.json dumps/leader.json experiments.toml latency_results.json plot.png \
                   report/recipe.toml report/summary.json data/.lock results.txt w3_f1.json writes.csv";
    for name in settings.split(' ').chain(results.split(' ')) {
        write(project.path(), name, "");
    }
    write(project.path(), "Dockerfile", "COPY entrypoint /");
    write(project.path(), "node.py", "open('peers.json'), save('leader.json', 'latency_results.json', 'writes.csv')");
    write(project.path(), "store.py", "open('schema.sql', 'followers.txt'), save('results.txt', 'plot.png')");
    let expected: BTreeSet<&str> = settings.split(' ').chain(["Dockerfile", "node.py", "store.py"]).collect_btree();
    assert_eq!(
        Sources::of_submission(project.path(), None, None).whole_fingerprint().unwrap().files(),
        Vec::from_iter(expected)
    );
}

#[test]
fn a_run_covers_the_build_contexts_and_the_projects_own_mounts() {
    let folder = tempfile::tempdir().unwrap();
    let root = resolve(folder.path()).unwrap();
    let names = "cache/a.py repo/.git/HEAD repo/app/node.py repo/deploy/.env repo/deploy/compose.yml repo/deploy/plot.py \
                 repo/lab5/main.py repo/lib/store.py";
    for name in names.split(' ') {
        write(&root, name, "");
    }
    let deploy = root.join("repo/deploy");
    let inputs = ProjectInputs {
        recipes: [deploy.join("compose.yml")].into(),
        variables: [deploy.join(".env")].into(),
        contexts: [root.join("repo/app")].into(),
        mounts: [root.join("cache"), root.join("repo/lib"), deploy.join(".env")].into(),
    };
    let files = read(&deploy, inputs).files();
    assert_eq!(files, ["../app/node.py", "../lib/store.py", "compose.yml"]);
}

#[test]
fn a_copy_may_lack_only_settings_and_the_sources_that_git_ignores() {
    let folder = tempfile::tempdir().unwrap();
    let root = resolve(folder.path()).unwrap();
    for name in ["app/node.py", "deploy/.env", "deploy/compose.yml", "deploy/scratch.py"] {
        write(&root, name, "a\n");
    }
    let deploy = root.join("deploy");
    let contexts = [root.join("app"), deploy.clone()].into();
    let measured = read(&deploy, ProjectInputs { contexts, ..ProjectInputs::default() }).version();
    let compare = || {
        let mut comparison = SourceComparison::default();
        local(&deploy).compare(&measured, &mut comparison);
        let missing = if let Some(Doubt::Missing(files)) = comparison.doubt { files } else { BTreeSet::new() };
        [comparison.changed, missing, comparison.skipped].map(|names| file_list(&names))
    };
    write(&root, "app/node.py", "a\r\n");
    fs::remove_file(deploy.join(".env")).unwrap();
    assert_eq!(compare(), ["", "", "`.env`"]);
    fs::remove_file(deploy.join("scratch.py")).unwrap();
    write(&root, "app/node.py", "b\n");
    assert_eq!(compare(), ["`../app/node.py`", "`scratch.py`", "`.env`"]);

    write(&root, ".git/HEAD", "");
    write(&root, ".gitignore", "scratch.py\nnode.py\n");
    assert_eq!(compare(), ["`../app/node.py`", "", "`.env`, `scratch.py`"]);
    write(&root, ".gitignore", "deploy/\n");
    assert_eq!(compare(), ["`../app/node.py`", "`scratch.py`", "`.env`"]);
}

#[test]
fn a_search_that_reached_its_limit_confirms_nothing() {
    let project = tempfile::tempdir().unwrap();
    write(project.path(), "node.py", "");
    let measured = local(project.path()).version();
    let doubt = || {
        let mut comparison = SourceComparison::default();
        local(project.path()).compare(&measured, &mut comparison);
        comparison.doubt
    };
    assert_eq!(doubt(), None);
    for number in 0..search::MAX_DIRECTORIES {
        fs::create_dir(project.path().join(number.to_string())).unwrap();
    }
    assert_eq!(doubt(), Some(Doubt::DirectoryLimit));
}
