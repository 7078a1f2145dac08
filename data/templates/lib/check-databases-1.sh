
# Dumps each database without its rows, restores that as a run would, and drops it again.
# need_restorable OPTION: the option makes the dump leave out the rows.
need_restorable() {
  local names=$DATABASE name
  unset CHRONOS_OUTPUT
  extra_options+=("$1")
  if [ "$DATABASE" = '*' ]; then names=$(list_databases) || exit; fi
  file=$(mktemp) || exit
  trap 'status=$?; rm -f "$file"; ! $RESTORE_CHECK || drop_scratch; exit $((status || failures))' EXIT
  while IFS= read -r name; do
    need "$name can be dumped" dump_database "$name" "$file" && need_readable_rows "$name" || continue
    $RESTORE_CHECK || continue
    need "the user can restore the schema of $name into a temporary database" restore_to_scratch "$file" ||
      echo "$verify_advice" >&2
    drop_scratch </dev/null
  done <<<"$names"
}
