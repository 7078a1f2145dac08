# Helpers for a backup's run and for its check.
set -uo pipefail
# Before version 4.4, Bash takes an empty array for an unset variable.
((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] >= 404)) || set +u
job_hash=$(cksum <<<"$CHRONOS_JOB_ID" | cut -d' ' -f1)

report() { printf '%s=%s\n' "$1" "$2" >>"${CHRONOS_OUTPUT:-/dev/null}"; }
fail() { echo "Error: $*" >&2; exit 1; }
warn() { echo "Warning: $*" >&2; report warning "$*"; }
quoted() { local words; words=$(printf '%q ' "$@"); printf %s "${words% }"; }

# log_count TEXT LINES: logs what is routine in a source that is in use. The lines themselves read
# like errors, about which Chronos would warn.
log_count() { [ -z "$2" ] || echo "$1: $(($(wc -l <<<"$2")))"; }

# warn_about TEXT LINES: logs all lines, and names the first three in one warning.
warn_about() {
  [ -n "$2" ] || return 0
  printf 'Warning: %s:\n%s\n' "$1" "$2" >&2
  report warning "$1: $(awk 'NR <= 3 { printf "%s%s", (NR > 1 ? "; " : ""), $0 }
    END { if (NR > 3) printf "; and %d more", NR - 3 }' <<<"$2")"
}

# xargs honours quotes as a shell does, but expands and runs nothing.
extra_options=()
words=$(xargs printf '%s\n' <<<"${EXTRA_OPTIONS:-}") || fail "extra_options has an unmatched quote."
while IFS= read -r word; do [ -z "$word" ] || extra_options+=("$word"); done <<<"$words"
