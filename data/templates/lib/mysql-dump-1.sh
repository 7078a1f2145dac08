
export LC_ALL=C
dump_extension=sql.gz
scratch=chronos_restore_check_$job_hash
load_options=(--binary-mode --max-allowed-packet=1G)
events_marker='-- The events follow.'
verify_advice="Give the user the missing privilege, or set check_host to a server that can restore it."
lacks_own_client=false is_administrator=false

# The restore check would run these options' statements on a real server.
for option in "${extra_options[@]}"; do
  case ${option//_/-} in
    --master-data=2 | --source-data=2 | --dump-slave=2 | --dump-replica=2) ;;
    --master* | --source* | --dump-[sr]* | --apply* | --sys* | --all-d* | -A | --flush-p*)
      fail "Remove $option from extra_options, because restoring such a dump changes the server." ;;
  esac
done

# Debian installs MariaDB's programs under MySQL's names too.
has_mysql_programs() { command -v mysqldump >/dev/null && [[ $(mysqldump --version) != *MariaDB* ]]; }

inspect_server() {
  local version
  if has_mysql_programs; then
    # Either client may be unable to log in to the other's server.
    version=$(sql -e 'SELECT version()' 2>/dev/null) || true
    if [[ $version != *MariaDB* ]]; then client=mysql dumper=mysqldump; fi
    select_server "$HOST" "$PORT"
  fi
  version=$(sql -e 'SELECT version()') || return
  if [[ $version != *MariaDB* ]] && ! has_mysql_programs; then lacks_own_client=true; fi
  if grep -qE '^GRANT (ALL PRIVILEGES|.* CREATE, .*) ON \*\.\*' <<<"$(sql -e 'SHOW GRANTS')"; then is_administrator=true; fi
  server_version=$version
}

list_databases() {
  sql --raw -e "SELECT schema_name FROM information_schema.schemata
    WHERE schema_name NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
    AND schema_name NOT LIKE 'chronos\_restore\_check\_%' ORDER BY 1"
}

print_accounts() {
  if [[ $server_version == *MariaDB* ]]; then
    connect "$dumper" --system=users --insert-ignore
    return
  fi
  local statement
  for statement in 'CREATE USER' 'GRANTS FOR'; do
    sql --raw -e "SELECT concat('SHOW $statement ', quote(user), '@', quote(host), ';') FROM mysql.user
      WHERE user NOT LIKE 'mysql.%'" | sql --raw --init-command='SET print_identified_with_as_hex = ON' |
      sed 's/^CREATE USER/& IF NOT EXISTS/; s/$/;/' || return
  done
}
dump_accounts() { print_accounts >"$1" || warn "The accounts could not be stored. The user needs SELECT on mysql.*."; }

# No statement may name the database, or a restore under another name would reach the original.
dump() {
  if [ "$dumper" = mysqldump ]; then set -- --loose-set-gtid-purged=OFF "$@"; fi
  connect "$dumper" --single-transaction --no-tablespaces --max-allowed-packet=1G --skip-add-locks \
    --default-character-set=utf8mb4 "${extra_options[@]}" \
    --skip-databases --skip-routines --skip-triggers --skip-events "$@" -- "$database" |
    sed -e 's/^ALTER DATABASE `.*` CHARACTER SET/ALTER DATABASE CHARACTER SET/' \
      -e "/^  \`/s/nextval(\`$(sed 's/[][\.*^$/]/\\&/g' <<<"$database")\`\./nextval(/g"
}

unqualify_triggers() {
  awk 'match($0, /^\/\*!50003 CREATE\*\/.*\/\*!50003 +[Tt][Rr][Ii][Gg][Gg][Ee][Rr]/) {
      printf "%s", substr($0, 1, RLENGTH)
      text = substr($0, RLENGTH + 1)
      while (!match(toupper(text), /FOR[ \t\r\n]+EACH[ \t\r\n]+ROW/) && (getline line) > 0) text = text "\n" line
      head = substr(text, 1, RSTART - 1)
      $0 = substr(text, RSTART)
      while (match(head, /(`[^`]*`)+ *\.?|("[^"]*")+ *\.?|[^ \t\r\n`".]+ *\.?/)) {
        is_database = substr(head, RSTART + RLENGTH - 1, 1) == "."
        printf "%s", substr(head, 1, RSTART - 1 + (is_database ? 0 : RLENGTH))
        head = substr(head, RSTART + RLENGTH)
      }
      printf "%s", head
    } { print }'
}

dump_database() {
  local database=$1
  ask() { sql --database="$database" -e "$1"; }
  if $lacks_own_client && [ -n "$(ask "SELECT 1 FROM information_schema.columns
    WHERE table_schema = database() AND extra LIKE '% GENERATED%'")" ]; then
    fail "MariaDB's programs cannot dump the generated columns of a MySQL server. Install MySQL's own mysql and mysqldump."
  fi
  warn_about "The dump lacks the history of these system-versioned tables" \
    "$(ask "SELECT table_name FROM information_schema.tables
      WHERE table_schema = database() AND table_type = 'SYSTEM VERSIONED'")"
  warn_about "Option files exclude data from the dump" \
    "$("$dumper" --print-defaults | grep -oE -e '--(ignore.table|no.data|where)[^ ]*')"
  {
    ask "SELECT concat('ALTER DATABASE COLLATE ', @@collation_database, ';')" &&
      dump --routines &&
      dump --triggers --no-data --no-create-info | unqualify_triggers &&
      echo "$events_marker" &&
      dump --events --no-data --no-create-info
  } | gzip >"$2" || fail "$database could not be dumped."
  if grep -aqE '^(INSERT|REPLACE) ' <(gzip -dc "$2" 2>/dev/null); then is_empty=false; fi
}

read_dump() { gzip -t "$1"; }

# The check stops before the events, because restored events would start to run.
restore_to_scratch() (
  select_check_server
  sql -e "CREATE DATABASE $scratch" &&
    gzip -dc "$1" | sed "/^$events_marker\$/,\$d" | sql "${load_options[@]}" "$scratch"
)

drop_scratch() (
  select_check_server
  [ -n "$(sql -e "SHOW DATABASES LIKE '$scratch'" 2>/dev/null)" ] || return 0
  for id in $(sql -e "SELECT id FROM information_schema.processlist WHERE db = '$scratch'"); do
    sql -e "KILL $id" 2>/dev/null || true
  done
  sql -e "DROP DATABASE $scratch" || warn "Drop the database $scratch by hand."
)

# print_restore FILE NAME FILTER LOGIN_OPTIONS...
print_restore() {
  echo "(echo 'CREATE DATABASE $2; USE $2;'; gzip -dc $(quoted "$1")$3) |" \
    "$(quoted "$client" "${@:4}" "${load_options[@]}")"
}

# Other users can only repeat the restore check: under a name like its own, and without the events.
restore_line() (
  if $is_administrator; then
    admin_restore_line "$@"
  elif $RESTORE_CHECK; then
    select_check_server
    print_restore "$1" "chronos_restore_check_$2" " | sed '/^$events_marker\$/,\$d'" \
      "${login[@]}" ${MYSQL_PWD:+--password}
  fi
)

admin_restore_line() (
  if $is_administrator; then
    select_check_server
    print_restore "$1" "restored_$2" "" "${login[@]}" ${MYSQL_PWD:+--password}
  else
    print_restore "$1" "restored_$2" "" "${login[@]/#--user=*/--user=root}" --password
  fi
)
