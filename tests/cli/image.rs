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
