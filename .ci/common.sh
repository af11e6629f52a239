# shellcheck shell=bash
# Sourced by every step. Changes to the repository root and provides $LABCTL and a scratch directory, $out.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
export QUICK_BUILD=$target/debug/labctl
RELEASE_BUILD=$target/$(rustc --print host-tuple)/release/labctl
export RELEASE_BUILD
export LABCTL=${LABCTL:-$QUICK_BUILD}
# The tools that .ci/setup installs outside the PATH.
export TOOLS=/usr/local/lib/labctl
# This Python has the packages of examples/python-node.
export PATH=$TOOLS/python/bin:$PATH

labctl() { "$LABCTL" "$@"; }

as_root() {
    if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo -n "$@"; fi
}

# Images that the step has built and that are removed when it ends.
images=()
out=$(mktemp -d)
remove_scratch() {
    [ "${#images[@]}" -eq 0 ] || docker image rm "${images[@]}" >/dev/null || true
    rm -rf "$out" 2>/dev/null || as_root rm -rf "$out"
}
trap remove_scratch EXIT
trap 'exit 130' INT TERM

# Compares two directories byte for byte. Lock files contain a process ID and are skipped.
same_bytes() { diff -r --exclude .lock --exclude .report.lock "$@"; }

# check_lab BACKEND DIRECTORY: recomputes the lab report in DIRECTORY with an independent program, then renders it again.
check_lab() {
    labctl check-consistency --data "$2/data"
    .ci/check-report lab "$1" "$2/data" "$2/report"
    (cd "$2" && mv report first && labctl report >/dev/null && same_bytes first report && rm -r first)
}

# run_lab BACKEND DIRECTORY [OPTION...]: runs the lab in a new directory and checks that BACKEND produced a correct report.
run_lab() {
    mkdir "$2"
    (cd "$2" && labctl run all "${@:3}")
    check_lab "$1" "$2"
}
