#!/usr/bin/env bash
# VPL runs this script and then vpl_execution, whose output is the grade. The second step does not inherit VPL's variables.
set -eo pipefail
# shellcheck source=/dev/null
. ./vpl_environment.sh
cat >vpl_execution <<END
#!/usr/bin/env bash
set -e
export VPL_GRADEMAX='$VPL_GRADEMAX'
labctl conformance --in . --deadline $((${VPL_MAXTIME:-240} * 7 / 8))s --exit-zero --write vpl=vpl_result.txt >/dev/null
cat vpl_result.txt
END
chmod +x vpl_execution
