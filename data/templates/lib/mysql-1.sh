
if command -v mariadb-dump >/dev/null; then
  client=mariadb dumper=mariadb-dump
else
  client=mysql dumper=mysqldump
fi

# Option files override MYSQL_PWD, and other users can read arguments. The password therefore
# goes at the end of an option file that includes the usual ones.
option_file() {
  local file
  for file in $("$client" --no-defaults --help | sed -n '/^Default options are read/{n;p;}'); do
    file=${file/#\~/$HOME}
    if [ -r "$file" ]; then echo "!include $file"; fi
  done
  if [ -n "$MYSQL_PWD" ]; then
    printf '[client]\npassword="%s"\n' "$(sed 's/[\\"]/\\&/g' <<<"$MYSQL_PWD")"
  fi
}

# connect PROGRAM ARGUMENTS...
connect() { "$1" --defaults-file=<(option_file) "${login[@]}" --skip-force "${@:2}"; }
sql() { connect "$client" --batch --skip-table --skip-column-names "$@"; }

# select_server HOST PORT: localhost means the local socket, unless that leads to another port.
select_server() {
  login=(--host="$1" --user="$USERNAME")
  (($2 > 0)) || return 0
  if [ "$1" = localhost ]; then
    case $(sql -e 'SELECT @@port' 2>/dev/null) in "$2" | 0) return 0 ;; esac
  fi
  login+=(--protocol=tcp --port="$2")
}

select_check_server() { select_server "${CHECK_HOST:-$HOST}" $((CHECK_PORT ? CHECK_PORT : PORT)); }
select_server "$HOST" "$PORT"
