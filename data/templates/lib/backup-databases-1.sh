
# Backs up the database DATABASE as one dump. With *, a copy is a directory that has a dump of each
# database, the server's accounts, and scripts that restore the dumps. A template sets
# `dump_extension`, and defines:
#   inspect_server                     finds out what the job's user may do
#   list_databases                     prints the names of all databases
#   dump_database NAME FILE            clears `is_empty` if it has rows, and may add to `rows`
#   dump_accounts FILE
#   read_dump FILE                     reads a dump to its end
#   restore_to_scratch FILE            restores it into a temporary database
#   drop_scratch
#   restore_line FILE NAME, admin_restore_line FILE NAME
if [ "$DATABASE" = '*' ]; then is_server_copy=true extension=dumps; else is_server_copy=false extension=$dump_extension; fi
dump_contents=()

clear_leftovers() {
  clear_partial_files
  if $RESTORE_CHECK; then drop_scratch; fi
}

write_copy() {
  inspect_server
  is_empty=true
  if $is_server_copy; then write_server_copy; else dump_database "$DATABASE" "$partial"; fi
  if [ -n "$rows" ]; then report rows "$rows"; fi
}

write_server_copy() {
  local names name file was_empty rows_before
  names=$(list_databases)
  mkdir "$partial"
  dump_accounts "$partial/accounts.sql"
  while IFS= read -r name; do
    [ -n "$name" ] || continue
    echo "Dumping $name"
    file=$(sed 's/%/%25/g; s|/|%2F|g; s/^\./%2E/' <<<"$name").$dump_extension
    was_empty=$is_empty is_empty=true rows_before=${rows:-0}
    dump_database "$name" "$partial/$file" </dev/null
    [[ $file == restored_* ]] || dump_contents+=("$is_empty $((${rows:-0} - rows_before)) $file")
    $was_empty || is_empty=false
  done <<<"$names"
  write_restore_script restore_line restore.sh
  write_restore_script admin_restore_line restore-as-administrator.sh
  # If the job's user is an administrator, its own script already restores everything.
  if cmp -s "$partial/restore.sh" "$partial/restore-as-administrator.sh"; then rm "$partial/restore-as-administrator.sh"; fi
}

# write_restore_script FUNCTION FILE: writes nothing if the function prints no command.
write_restore_script() (
  local file name line number=0
  cd "$partial"
  for file in ./*."$dump_extension"; do
    number=$((number + 1))
    name=$(basename "$file" ".$dump_extension" | tr A-Z a-z | sed 's/[^a-z0-9]/_/g' | cut -c 1-18)
    line=$("$1" "$file" "${timestamp//[TZ]/}_${number}_$name")
    [ -n "$line" ] || return 0
    [ -e "$2" ] || printf '%s\n' '# Restores each database under a new name. On a new server, load accounts.sql first.' \
      'set -o pipefail' 'cd "$(dirname "$0")" || exit' >"$2"
    echo "$line || exit" >>"$2"
  done
)

verify_copy() {
  local file files=("$copy")
  if $is_server_copy; then files=("$copy"/*."$dump_extension"); fi
  for file in "${files[@]}"; do
    if $RESTORE_CHECK; then
      restore_to_scratch "$file"
      drop_scratch
      echo "The restore check passed for ${file##*/}."
    else
      read_dump "$file"
      echo "${file##*/} was read to its end, but not restored, because restore_check is off."
    fi
  done
}

# Each database is compared by itself, because a large one would hide the loss of a small one.
compare_sizes() {
  local old new name
  find_last
  [ -n "$last" ] || return 0
  $is_server_copy || { compare bytes "$(file_bytes "$copy")" "$(file_bytes "$last")"; return; }
  for old in "$last"/*."$dump_extension"; do
    name=${old##*/} new=0
    [[ -e $old && $name != restored_* ]] || continue
    if [ -e "$copy/$name" ]; then new=$(file_bytes "$copy/$name"); fi
    compare "bytes in $name" "$new" "$(file_bytes "$old")"
  done
}

# A schema can outweigh its rows, so those of each database are compared too.
compare_parts() {
  local contents has_no_data count file had_no_data old_count
  for contents in "${dump_contents[@]}"; do
    read -r has_no_data count file <<<"$contents"
    read -r had_no_data old_count <<<"$(read_note "contents of $file")"
    if ((${old_count:-0} >= 100)); then compare "rows in $file" "$count" "$old_count"; fi
    if $has_no_data && [ "$had_no_data" = false ] && ((MIN_SIZE_PERCENT > 0)); then shrinkage="has no data in $file"; fi
  done
}

note_parts() {
  local contents has_no_data count file
  for contents in "${dump_contents[@]}"; do
    read -r has_no_data count file <<<"$contents"
    write_note "contents of $file" "$has_no_data $count"
  done
}

# command_from FUNCTION SCRIPT
command_from() {
  if ! $is_server_copy; then
    "$1" "$copy" "${timestamp//[TZ]/}"
  elif [ -e "$copy/$2" ]; then
    quoted bash "$copy/$2"
  fi
}
restore_command() { command_from restore_line restore.sh; }
admin_restore_command() { command_from admin_restore_line restore-as-administrator.sh; }
