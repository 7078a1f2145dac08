
# Stores each copy as one file in DIRECTORY. A template sets `extension`, and defines `write_copy`,
# which writes the file `partial`.
umask 077
cd "${DIRECTORY:?}" 2>/dev/null || fail "The backup directory $DIRECTORY cannot be opened. Check that it is mounted."
require_mounted "$(pwd -P)"
prefix=$PWD/${CHRONOS_JOB/\//+}
partial=$PWD/.partial-$job_hash-$$

clear_partial_files() { rm -f "${partial%-*}"-*; }
clear_leftovers() { clear_partial_files; }
file_bytes() { ls -lnL "$1" | awk '{ print $5 }'; }
data_bytes() { file_bytes "$1"; }

make_copy() {
  write_copy
  sync "$partial"
  timestamp=$(date -u +%Y%m%dT%H%M%SZ)
  copy=$prefix-$timestamp.unverified.$extension
  mv "$partial" "$copy"
  report bytes "$(file_bytes "$copy")"
}

compare_sizes() {
  local verified=("$prefix"-????????T??????Z."$extension")
  local last=${verified[${#verified[@]} - 1]}
  if [ -e "$last" ]; then compare bytes "$(data_bytes "$copy")" "$(data_bytes "$last")"; fi
}

mark_verified() {
  mv "$copy" "$prefix-$timestamp.$extension"
  copy=$prefix-$timestamp.$extension
}

# Unverified copies do not count, and are deleted once KEEP verified ones are newer.
rotate() {
  local file verified=("$prefix"-????????T??????Z."$extension")
  ((${#verified[@]} >= KEEP)) || return 0
  local oldest_kept=${verified[${#verified[@]} - KEEP]}
  for file in "${verified[@]}" "$prefix"-????????T??????Z.unverified."$extension"; do
    if [[ -e $file && $file < $oldest_kept && $file != "$copy" ]]; then rm -v "$file"; fi
  done
}
