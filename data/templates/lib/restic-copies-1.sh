
advise_for "$verified_tag"

select_last_verified() {
  local fields
  fields=$(command restic snapshots --no-lock --json --tag="$verified_tag" | tr '{},' '\n\n\n') || return
  snapshot=$(sed -n 's/^"short_id":"\(.*\)"/\1/p' <<<"$fields" | tail -n 1)
  created_at=$(sed -n 's/^"time":"\(.*\)"/\1/p' <<<"$fields" | tail -n 1)
  copy=${snapshot:+snapshot $snapshot}
}
