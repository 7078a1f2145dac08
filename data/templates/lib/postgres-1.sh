
sql() { psql -XAtqw -v ON_ERROR_STOP=1 -c "$1"; }

# Another server need not have the database, so its maintenance database is used.
on_check_server() (
  export PGHOST="${CHECK_HOST:-$PGHOST}" PGPORT=$((CHECK_PORT ? CHECK_PORT : PGPORT))
  if [ -n "$CHECK_HOST" ] || ((CHECK_PORT)); then export PGDATABASE=postgres; fi
  "$@"
)
