
DATABASE=$PGDATABASE dump_extension=dump
if [ "$DATABASE" = '*' ]; then export PGDATABASE=postgres; fi
scratch=chronos_restore_check_$job_hash
unprivileged=(--no-owner --no-privileges --no-publications --no-subscriptions --no-tablespaces)
verify_advice="If the error is about a privilege, grant it to the user, or set check_host to a server that can restore it."
administrator=postgres is_superuser=false is_standby=false may_restore=$RESTORE_CHECK

is_true() { [ "$(sql "SELECT $1")" = t ]; }

inspect_server() {
  administrator=$(sql "SELECT coalesce((SELECT rolname FROM pg_roles WHERE rolsuper AND rolcanlogin
    ORDER BY rolname = current_user DESC, oid LIMIT 1), 'postgres')")
  if [ "$(sql "SHOW is_superuser")" = on ]; then is_superuser=true; fi
  if is_true "pg_is_in_recovery()"; then is_standby=true; fi
  if is_true "rolcreatedb OR rolsuper FROM pg_roles WHERE rolname = current_user"; then may_restore=true; fi
}

list_databases() {
  sql "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate
    AND datname NOT LIKE 'chronos\_restore\_check\_%' AND datname <> 'rdsadmin' ORDER BY 1"
}

dump_accounts() {
  pg_dumpall --no-password --globals-only --file="$1" 2>/dev/null && return
  pg_dumpall --no-password --globals-only --no-role-passwords --file="$1"
  echo "The roles are stored without their passwords, which this user may not read."
}

dump_database() {
  local messages count
  local -x PGDATABASE=$1
  messages=$(pg_dump --no-password "${extra_options[@]}" --format=custom --file="$2" 2>&1) || fail "$messages"
  warn_about "pg_dump reported" "$messages"
  warn_about "A standby does not have the rows of unlogged tables" "$(sql "SELECT oid::regclass
    FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' AND pg_is_in_recovery()")"
  count=$(pg_restore --data-only --file=- "$2" | cut -b 1-5 |
    awk '$0 == "\\." { in_table = 0 } { rows += in_table } $0 == "COPY " { in_table = 1 }
      $0 == "INSER" && !in_table { rows++ } END { printf "%.0f", rows }') || is_complete=false
  # Dropping a database that was restored as a test is no loss.
  if [[ $DATABASE != '*' || $1 != restored_* ]]; then rows=$((${rows:-0} + count)); fi
  ((count == 0)) || is_empty=false
}

read_dump() { pg_restore --file=/dev/null "$1"; }

# Prints the encoding and locale of a dump's database, as options of CREATE DATABASE.
settings_of() {
  pg_restore --create --section=pre-data --no-tablespaces --file=- "$1" |
    sed -n '/^CREATE DATABASE .* WITH TEMPLATE/{s/.* WITH TEMPLATE/TEMPLATE/; s/ LOCALE_PROVIDER = libc//; s/;$//; p;}'
}
owner_of() { pg_restore --create --section=pre-data --file=- "$1" | sed -n 's/^ALTER DATABASE .* OWNER TO \(.*\);$/\1/p'; }

restore_to_scratch() {
  on_check_server sql "CREATE DATABASE $scratch $(settings_of "$1")" &&
    on_check_server pg_restore --no-password --exit-on-error "${unprivileged[@]}" --dbname="$scratch" "$1"
}

drop_scratch() {
  [ -n "$(on_check_server sql "SELECT 1 FROM pg_database WHERE datname = '$scratch'" 2>/dev/null)" ] || return 0
  on_check_server sql "DROP DATABASE $scratch WITH (FORCE)" || warn "Drop the database $scratch by hand."
}

# print_restore FILE NAME OWNER SUDO RESTORE_OPTIONS...
print_restore() {
  local login create
  login=$(quoted ${PGHOST:+-h "$PGHOST"} -p "$PGPORT" ${PGUSER:+-U "$PGUSER"})
  create=$(sed 's/[\\"$`!]/\\&/g' <<<"CREATE DATABASE restored_$2 $(settings_of "$1")${3:+ OWNER $3}")
  echo "${4}psql -X $login -d postgres -c \"$create\" &&" \
    "${4}pg_restore $login" "${@:5}" "-d restored_$2 < $(quoted "$1")"
}

restore_line() {
  if $is_superuser && [ -z "$CHECK_HOST" ] && ((CHECK_PORT == 0)); then
    admin_restore_line "$@"
  elif $may_restore; then
    on_check_server print_restore "$1" "$2" "" "" "${unprivileged[@]}"
  fi
}

# On the local socket, a superuser logs in as the operating system user of the same name.
admin_restore_line() (
  local sudo=
  if ! $is_superuser; then
    PGUSER=$administrator
    if [[ -z $PGHOST && $administrator != "$(id -un)" ]]; then sudo="$(quoted sudo -u "$administrator") "; fi
  fi
  set -- "$1" "$2" "$(owner_of "$1")" "$sudo"
  if $is_standby; then on_check_server print_restore "$@"; else print_restore "$@"; fi
)
