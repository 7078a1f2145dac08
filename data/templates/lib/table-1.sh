# Reads one table on PostgreSQL, MySQL or MariaDB. `query` prints rows with tabs between the columns,
# and shows timestamps that have a time zone in UTC.
fail() { echo "Error: $1" >&2; exit 1; }

if [ "$ENGINE" = postgresql ]; then
  client=psql quote='"'
  export PGDATABASE=$DATABASE PGTZ=UTC PGDATESTYLE=ISO PGCLIENTENCODING=UTF8
  if [ -n "$HOST" ]; then export PGHOST=$HOST; fi
  if ((PORT)); then export PGPORT=$PORT; fi
  if [ -n "$USERNAME" ]; then export PGUSER=$USERNAME; fi
  if [ -n "$PASSWORD" ]; then export PGPASSWORD=$PASSWORD; fi
  query() { cancellable_psql -Atq -F $'\t' -P null=NULL -c "$1"; }
  column_type() { query "SELECT pg_typeof(max($column)) FROM $table WHERE false"; }
else
  quote='`'
  query() {
    sql --binary-mode --default-character-set=utf8mb4 --database="$DATABASE" \
      --init-command="SET time_zone = '+00:00'" -e "$1"
  }
  column_type() {
    local columns name type
    # The first statement gets the server's own error for a name that does not exist.
    columns=$(query "SELECT $column FROM $table LIMIT 0; SHOW COLUMNS FROM $table") || return
    while IFS=$'\t' read -r name type _; do
      if [ "${name,,}" = "${COLUMN,,}" ]; then echo "${type%%[( ]*}"; fi
    done <<<"$columns"
  }
fi

quoted_name() { printf %s "$quote${1//$quote/$quote$quote}$quote"; }
table=${SCHEMA:+$(quoted_name "$SCHEMA").}$(quoted_name "$TABLE")
column=$(quoted_name "$COLUMN")

# Prints what the column holds: date, local (a time without a zone) or instant.
column_kind() {
  local type
  type=$(column_type) || return
  case $type in
    date) echo date ;;
    datetime | "timestamp without time zone") echo local ;;
    timestamp | "timestamp with time zone") echo instant ;;
    *) fail "the column $COLUMN has the type $type. Choose a column with dates or timestamps." ;;
  esac
}

# The program date would take an unknown time zone for UTC.
is_time_zone() { [ "$1" = UTC ] || [ -f "${TZDIR:-/usr/share/zoneinfo}/$1" ]; }
