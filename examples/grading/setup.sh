#!/usr/bin/env bash
# Gradescope runs this once, when it builds the autograder image. Add the packages that students may use.
set -euo pipefail
apt-get install --yes python3
install /autograder/source/labctl /usr/local/bin/labctl
