# The contract of every backup: copy, verify, and only then delete. A template defines:
#   clear_leftovers  removes what an interrupted run of this job left behind
#   make_copy        sets `copy` to the new copy's location, and reports its metrics
#   verify_copy      fails if the copy cannot be trusted
#   compare_sizes    calls `compare` with the sizes of the copy and of the last verified one
#   mark_verified    takes the mark "unverified" off the copy, and updates `copy`
#   restore_command  prints the command that restores the copy beside the original
#   rotate           deletes what the copy replaces
set -euo pipefail
job_hash=$(cksum <<<"$CHRONOS_JOB_ID" | cut -d' ' -f1)
is_complete=true is_empty=false is_accepted=false shrinkage=
if ${ACCEPT_CHANGE:-false}; then MIN_SIZE_PERCENT=0; fi
accept_advice="If that is expected, run the job with the input accept_change=true."

report() { printf '%s=%s\n' "$1" "$2" >>"${CHRONOS_OUTPUT:-/dev/null}"; }
fail() { echo "Error: $*" >&2; exit 1; }
warn() { echo "Warning: $*" >&2; report warning "$*"; }
quoted() { local words; words=$(printf '%q ' "$@"); printf %s "${words% }"; }

# warn_about TEXT LINES: logs all lines, and names the first three in one warning.
warn_about() {
  [ -n "$2" ] || return 0
  printf 'Warning: %s:\n%s\n' "$1" "$2" >&2
  report warning "$1: $(awk 'NR <= 3 { printf "%s%s", (NR > 1 ? "; " : ""), $0 }
    END { if (NR > 3) printf "; and %d more", NR - 3 }' <<<"$2")"
}

# compare UNIT NEW OLD
compare() {
  if (($2 * 100 < $3 * MIN_SIZE_PERCENT)); then shrinkage="has $(($2)) $1 instead of $(($3))"; fi
}

report_copy() {
  report backup_copy "$copy"
  report backup_verified "$1"
  report backup_restore "$(restore_command)"
}

copy_step() {
  clear_leftovers
  trap 'clear_leftovers || true' EXIT
  make_copy
  report_copy false
  $is_complete || fail "Some files could not be copied. $copy is kept as an unverified copy."
}

verify_step() {
  local status=0 advice
  if ${RESTORE_CHECK:-true}; then
    # In a condition, the shell would ignore every failure but the last.
    set +e; (set -e; verify_copy); status=$?; set -e
  else
    echo "The copy is not verified, because restore_check is off."
  fi
  ((status == 0)) || fail "The copy could not be verified, so nothing was deleted." \
    "It is kept as $copy.${verify_advice:+ $verify_advice}"

  compare_sizes
  advice="so nothing was deleted. $accept_advice"
  if $is_empty && [ -n "$shrinkage" ]; then
    fail "The new copy has no data, $advice"
  elif $is_empty && ((MIN_SIZE_PERCENT > 0)); then
    warn "The new copy has no data, $advice"
  elif [ -n "$shrinkage" ]; then
    warn "The new copy $shrinkage, $advice"
  else
    mark_verified
    report_copy "${RESTORE_CHECK:-true}"
    is_accepted=true
  fi
  echo "Created $copy"
}

back_up() {
  copy_step
  verify_step
  if $is_accepted; then rotate; fi
}
