
# Notes that a job leaves for its next run on this machine. A run that has none compares less.
notes=${TMPDIR:-/var/tmp}/chronos-backup-$EUID
has_notes() { mkdir -m 700 "$notes" 2>/dev/null || [[ -O $notes && ! -L $notes ]]; }
note_file() { echo "$notes/$job_hash-$(cksum <<<"$1" | cut -d' ' -f1)"; }
read_note() { has_notes && cat "$(note_file "$1")" 2>/dev/null || true; }
write_note() {
  has_notes && echo "$2" >"$(note_file "$1")" ||
    warn "$notes cannot be written, so the next run cannot compare the $1. Set TMPDIR in the job."
}

# Without its share, a path leads to the disk beneath, where a copy would be hidden later.
require_mounted() {
  local path=$1 before now
  until [ -d "$path/." ] || [ -z "$path" ]; do path=${path%/*}; done
  now=$(df -P "$path/." 2>/dev/null | sed -n '2s|.*[%-]  */|/|p') || return 0
  before=$(read_note "mount point of $1")
  if [[ -n $now && $before == "${now%/}"/?* ]] && ! ${ACCEPT_CHANGE:-false}; then
    fail "$before is not mounted, so $1 is on another disk than before. $accept_advice"
  fi
  write_note "mount point of $1" "$now"
}
