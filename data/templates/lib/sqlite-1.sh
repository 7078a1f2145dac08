
is_in_wal_mode() { (($(od -An -tu1 -j18 -N1 "$DATABASE") + 0 == 2)); }

# The first user to open a database in WAL mode creates two files beside it. If the database's
# owner cannot write to those, all of the application's writes fail.
is_safe_to_open() {
  local file group opened
  if ((EUID == 0)) || [ -O "$DATABASE" ] || ! is_in_wal_mode; then return 0; fi
  file=$(readlink -f "$DATABASE")
  [ -w "${file%/*}" ] || return 0
  if [ -g "${file%/*}" ]; then group=$(stat -c %g "${file%/*}"); else group=$(id -g); fi
  if [ -n "$(find "$file" -perm -006 -o -perm -060 -group "$group")" ] &&
    [[ $(stat -c %a "$file") == *[67] || " $(id -G "$(stat -c %u "$file")") " == *" $group "* ]]; then
    return 0
  fi
  # An application that keeps the database open has created the files itself.
  if [ ! -O "$file-shm" ] && opened=$(stat -c '%i %w' "$file-shm" 2>/dev/null); then
    sleep 2
    [ "$opened" != "$(stat -c '%i %w' "$file-shm" 2>/dev/null)" ] || return 0
  fi
  echo "Opening $DATABASE as $(id -un) would stop its owner from writing. Set run_as to $(stat -c %U "$file")."
  return 1
}
