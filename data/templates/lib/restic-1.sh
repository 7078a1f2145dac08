
# A snapshot gets the job's tag, and so counts for retention, only once it is verified.
verified_tag=${CHRONOS_JOB%.*}
unverified_tag=unverified:$verified_tag

# Runs restic, removing the locks of dead processes and waiting for those of living ones.
# Sets `errors` to its error output.
restic() {
  local status
  while true; do
    status=0
    { errors=$(command restic "$@" 2>&1 >&3) || status=$?; } 3>&1
    [[ $status != 0 && $errors == *"repository is already locked"* ]] || break
    echo "Waiting for the repository's lock." >&2
    command restic unlock --quiet >&2 || true
    sleep $((1 + RANDOM % 5))
  done
  [ -z "$errors" ] || echo "$errors" >&2
  return $status
}

# Prints the IDs of the snapshots that match the options, oldest first.
snapshots() { restic snapshots --json "$@" | tr '{},' '\n\n\n' | sed -n 's/^"short_id":"\(.*\)"/\1/p'; }

select_newest() {
  snapshot=$(snapshots --tag="$1" | tail -n 1)
  [ -n "$snapshot" ] || fail "No snapshot has the tag $1. Run the whole job again."
  copy="snapshot $snapshot"
}

restore_command() { echo "(rmdir restored 2>/dev/null; mkdir restored) && $(quoted restic --repo "$RESTIC_REPOSITORY" restore "$snapshot" --target restored)"; }
