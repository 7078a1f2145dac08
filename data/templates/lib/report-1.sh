# report NAME VALUE. Workers of earlier releases do not set CHRONOS_OUTPUT.
report() { echo "$1=${2//$'\n'/ }" >>"${CHRONOS_OUTPUT:-/dev/null}" || true; }
warn() { echo "Warning: $1" >&2; report warning "$1"; }
