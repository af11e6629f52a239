use super::*;

fn write(project: &Path, name: &str, text: &str) {
    let file = project.join(name);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

fn of_run(folder: &Path) -> Fingerprint {
    let folder = resolve(folder).unwrap();
    Sources::of_run(folder.clone(), &folder, whole_directory(&folder)).fingerprint
}

#[test]
fn a_run_lists_the_users_files_without_dependencies_or_secrets() {
    let project = tempfile::tempdir().unwrap();
    let own = ["Dockerfile.leader", "app/go.mod", "app/pkg/build/a.go", "app/pkg/env/env.go", "compose.yaml"];
    let built = ["app/vendor/a.go", "dist/a.js", "env/conda-meta/history", "env/lib/a.py"];
    let other = [".env", ".git/hook.sh", "data/W1/f1.json", "node_modules/a.js", "py3/pyvenv.cfg", "py3/lib/a.py"];
    let notes = ["report-notes.md", "images/Dockerfile.PNG", "Dockerfile.log", "Dockerfile~", "compose.png"];
    for name in own.iter().chain(&built).chain(&other).chain(&notes) {
        write(project.path(), name, "");
    }
    std::os::unix::fs::symlink(project.path(), project.path().join("loop")).unwrap();
    assert_eq!(of_run(project.path()).files(), own);
}

#[test]
fn new_files_and_isolated_projects_do_not_count_as_modified() {
    let project = tempfile::tempdir().unwrap();
    let folder = resolve(project.path()).unwrap();
    for name in ["edited.py", "removed.py", "same.py"] {
        write(&folder, name, "a");
    }
    let sources = Sources::of_run(folder.clone(), &folder, whole_directory(&folder));
    write(&folder, "edited.py", "b");
    write(&folder, "new.py", "b");
    fs::remove_file(folder.join("removed.py")).unwrap();
    assert_eq!(Vec::from_iter(sources.after_running(false).modified_files()), ["edited.py", "removed.py"]);
    assert!(sources.after_running(true).modified_files().is_empty());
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
    assert_eq!(Sources::of_submission(project.path(), None, None).fingerprint.files(), Vec::from_iter(expected));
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
    let files = Sources::of_run(deploy.clone(), &deploy, inputs).fingerprint.files();
    assert_eq!(files, ["../app/node.py", "../lib/store.py", "compose.yml"]);
}
