//! labctl in a container, tested with a scripted `docker`. `.ci/steps/image` tests the real image.

use crate::fake_docker::Fake;
use crate::lab::{Ended, Lab, SMALL};

fn run_in_image(responses: &str, args: &[&str]) -> Ended {
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[responses]));
    let mut command = lab.command(args);
    command.env("PATH", format!("{}:/usr/bin:/bin", fake.path("").display()));
    command.env("TMPDIR", lab.temp_dir()).env("LABCTL_IMAGE", "1").output().unwrap().into()
}

#[test]
fn a_missing_socket_gives_the_readmes_command_instead_of_local_processes() {
    let no_socket = "echo 'Cannot connect to the Docker daemon' >&2; exit 1";
    let ended = run_in_image(no_socket, &["run", "1", "--backend", "auto"]);
    let line = include_str!("../../README.md").lines().find(|line| line.starts_with("docker run ")).unwrap();
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains(line.trim_end_matches("run all")), "{}", ended.stderr);
}

#[test]
fn only_the_project_of_a_container_that_has_ended_is_removed() {
    let engine = r#"
        case "$*" in
            "version "*) echo 28.0.0 ;;
            "compose version "*) echo 2.26.1 ;;
            "ps --all --filter label=labctl.owner "*)
                echo 'labctl-dead-w1-00|7@5/1/boot/container:aa|/x'; echo 'labctl-live-w1-00|7@5/2/boot/container:bb|/y' ;;
            "ps --quiet --filter id=bb") echo bb ;;
        esac"#;
    let ended = run_in_image(engine, &["down"]);
    assert_eq!((ended.code, ended.stdout.as_str()), (Some(0), "removed labctl-dead-w1-00\n"), "{}", ended.stderr);
    assert!(!ended.stderr.contains("labctl-live"), "{}", ended.stderr);
}

#[test]
fn errors_about_things_outside_the_container_explain_its_limits() {
    let shared = "labctl runs in a container, which sees only the current directory";
    for (args, remedy) in [
        (&["measure", "redis://127.0.0.1:1", "--survive", "1"][..], "host.docker.internal"),
        (&["conformance", "--class", "../no-class"], "use relative paths"),
    ] {
        let ended = run_in_image("exit 1", args);
        assert!(ended.stderr.matches(shared).count() == 1 && ended.stderr.contains(remedy), "{ended:?}");
        let installed = Lab::new(SMALL).run(args);
        assert!(installed.code == ended.code && !installed.stderr.contains(shared), "{installed:?}");
    }
}

#[test]
fn a_missing_program_is_explained_and_no_database_needs_to_be_installed() {
    let lab = Lab::new(
        "schema = 1\ndefault = 'mine'\n[experiment.mine]\nsystem = 'mine'\n[system.mine]\nkind = 'http'\npreset = 'lab'\nstart.command = ['no-such-python', 'node.py']\n",
    );
    let in_image = |args: &[&str]| {
        Ended::from(lab.command(args).env("PATH", "/nowhere").env("LABCTL_IMAGE", "1").output().unwrap())
    };
    let ended = in_image(&["conformance", "mine"]);
    assert!(ended.stderr.contains("Installing the program on your computer does not help"), "{ended:?}");
    let doctor = in_image(&["doctor"]).stdout;
    let missing: Vec<&str> = doctor.lines().filter(|line| line.starts_with("missing  system")).collect();
    assert!(missing.len() == 1 && missing[0].contains("mine") && doctor.contains("redis: runs in"), "{doctor}");
}
