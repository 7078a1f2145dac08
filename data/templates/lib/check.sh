# Tests a template's requirements without changing anything. Each test prints one line, and the
# script fails at the end if any of them did.
set -uo pipefail
failures=0
trap 'exit $(($? || failures))' EXIT

# need DESCRIPTION COMMAND...
need() {
  local output
  if output=$("${@:2}" 2>&1 </dev/null); then
    echo "Passed: $1"
  else
    echo "Failed: $1${output:+ (${output//$'\n'/ })}" >&2
    failures=$((failures + 1))
    return 1
  fi
}

need_program() { need "the program $1 is installed" command -v "$1"; }
need_readable() { need "$1 exists, and $(id -un) can read it" test -r "$1"; }
need_directory() { need "the directory $1 exists, and $(id -un) can write to it" test -w "$1/."; }
