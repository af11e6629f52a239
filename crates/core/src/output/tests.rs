use std::assert_matches;
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _, symlink};
use std::process::Command;
use std::thread;

use super::*;

#[test]
fn links_and_modes_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let (link, file) = (folder.path().join("grades.csv"), folder.path().join("shared/grades.csv"));
    symlink("shared/grades.csv", &link).unwrap();
    write(&link, b"old").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    write(&link, b"new").unwrap();
    assert!(link.is_symlink());
    assert_eq!(fs::read(&file).unwrap(), b"new");
    assert_eq!(fs::metadata(&file).unwrap().mode() & 0o777, 0o640);
    assert_eq!(fs::read_dir(folder.path().join("shared")).unwrap().count(), 1);
}

#[test]
fn a_cycle_of_links_is_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let link = folder.path().join("a");
    symlink("a", &link).unwrap();
    assert!(write(&link, b"").is_err());
    assert!(link.is_symlink());
}

#[test]
fn a_named_pipe_receives_the_content() {
    let folder = tempfile::tempdir().unwrap();
    let pipe = folder.path().join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    assert!(is_stream(&pipe));
    thread::scope(|scope| {
        let reader = scope.spawn(|| fs::read(&pipe).unwrap());
        write(&pipe, b"grades").unwrap();
        assert_eq!(reader.join().unwrap(), b"grades");
    });
    assert!(fs::metadata(&pipe).unwrap().file_type().is_fifo());
}

#[test]
fn an_input_is_refused_under_any_name() {
    let folder = tempfile::tempdir().unwrap();
    let [input, link, hard, other] = ["W1/input", "link", "hard", "other"].map(|name| folder.path().join(name));
    write_all([(&input, &b"input"[..]), (&other, b"")]).unwrap();
    symlink(&input, &link).unwrap();
    fs::hard_link(&input, &hard).unwrap();
    for path in [&input, &link, &hard] {
        assert_matches!(check(path, [&other, &input]), Err(OutputError::Input { .. }), "{}", path.display());
    }
    let run = folder.path().join("W1");
    assert_matches!(check(&link, [&run]), Err(OutputError::Input { .. }));
    check(&run.join("new.png"), [&run]).unwrap();
    check(&other, [&run, &input]).unwrap();
    assert!(check(&run, [&input]).unwrap_err().to_string().contains("this is a directory"));
}

#[test]
fn no_file_changes_if_another_cannot_be_written() {
    let folder = tempfile::tempdir().unwrap();
    let first = folder.path().join("first");
    write(&first, b"old").unwrap();
    write_all([(first.clone(), &b"new"[..]), (first.join("impossible"), b"")]).unwrap_err();
    assert_eq!(fs::read(&first).unwrap(), b"old");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn overwriting_in_place_grows_and_shrinks_the_file() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for content in ["short", "much longer", "tiny", ""] {
        staged::overwrite(file.path(), content.as_bytes()).unwrap();
        assert_eq!(fs::read_to_string(file.path()).unwrap(), content);
    }
}

#[test]
fn a_file_that_cannot_be_created_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let [file, new, long] = ["file", "new/folder/a.json", &"a".repeat(300)].map(|name| folder.path().join(name));
    write(&file, b"").unwrap();
    check(&new, [&file]).unwrap();
    for path in [file.join("a.json"), long] {
        assert_matches!(check(&path, [&new]), Err(OutputError::Io { .. }), "{}", path.display());
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn a_write_removes_only_stale_temporary_files() {
    let folder = tempfile::tempdir().unwrap();
    let [stale, users, first, second] =
        [".labctl-x7Yz12", ".labctl-backup", "a", "b"].map(|name| folder.path().join(name));
    let in_use = StagedFile::new(&first, b"first").unwrap();
    fs::write(&stale, "half").unwrap();
    fs::write(&users, "mine").unwrap();
    write(&second, b"second").unwrap();
    in_use.commit().unwrap();
    assert!(!stale.exists() && users.exists());
    assert_eq!(fs::read(&first).unwrap(), b"first");
}

#[test]
fn a_file_that_appears_during_the_check_is_not_taken_for_its_directory() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("grades.csv.1");
    fs::write(&file, "archived by another grading").unwrap();
    assert_eq!(nearest_existing_folder(&file), folder.path());
    assert_eq!(nearest_existing_folder(&folder.path().join("feedback/class/anna.md")), folder.path());
}

#[test]
#[cfg(target_os = "linux")]
fn files_are_replaced_all_or_not_at_all() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| folder.path().join(name));
    write(&old, b"old").unwrap();
    // The device accepts no content, which shows only after the other files have been replaced.
    assert!(write_all([&old, &new, Path::new("/dev/full")].map(|path| (path, &b"new"[..]))).is_err());
    assert_eq!(fs::read(&old).unwrap(), b"old");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}
