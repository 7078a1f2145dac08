
# Stores each copy as one file or directory in DIRECTORY. A template sets `extension`, and defines
# `write_copy`, which writes `partial`.
umask 077
prefix= timestamp=$(date -u +%Y%m%dT%H%M%SZ)

open_directory() {
  cd "${DIRECTORY:?}" 2>/dev/null || fail "The backup directory $DIRECTORY cannot be opened. Check that it is mounted."
  require_mounted "$(pwd -P)"
  prefix=$PWD/${CHRONOS_JOB/\//+}
  partial=$PWD/.partial-$job_hash-$$
}

clear_partial_files() { rm -rf "${DIRECTORY:?}/.partial-$job_hash"-*; }
clear_leftovers() { clear_partial_files; }
file_bytes() { find -H "$1" -type f -exec ls -lnLq {} + | awk '{ bytes += $5 } END { printf "%.0f", bytes }'; }
data_bytes() { file_bytes "$1"; }

# list_copies SUFFIX: sets `copies` to the job's copies with that suffix, oldest first.
list_copies() {
  local file
  copies=()
  for file in "$prefix"-????????T??????Z"$1.$extension"; do
    if [ -e "$file" ]; then copies+=("$file"); fi
  done
}

# Sets `last` to the last verified copy, or to nothing.
find_last() {
  list_copies ""
  last=
  if ((${#copies[@]})); then last=${copies[${#copies[@]} - 1]}; fi
}

select_last_verified() {
  [ -n "$prefix" ] || return
  find_last
  copy=$last timestamp=${last#"$prefix"-}
  timestamp=${timestamp%%.*}
  created_at=$timestamp
}

# While runs keep failing, their copies must not fill the disk.
limit_unverified() {
  local index
  list_copies .unverified
  for ((index = 0; index < ${#copies[@]} - KEEP; index++)); do rm -rv "${copies[index]}"; done
}

make_copy() {
  open_directory
  # Two runs within a second must not share a name.
  while [[ -e $prefix-$timestamp.$extension || -e $prefix-$timestamp.unverified.$extension ]]; do
    sleep 1
    timestamp=$(date -u +%Y%m%dT%H%M%SZ)
  done
  write_copy
  find "$partial" -exec sync {} +
  limit_unverified
  copy=$prefix-$timestamp.unverified.$extension
  mv "$partial" "$copy"
  report bytes "$(file_bytes "$copy")"
}

compare_sizes() {
  find_last
  if [ -n "$last" ]; then compare bytes "$(data_bytes "$copy")" "$(data_bytes "$last")"; fi
}

mark_verified() {
  mv "$copy" "$prefix-$timestamp.$extension"
  copy=$prefix-$timestamp.$extension
}

# Unverified copies do not count, and are deleted once KEEP verified ones are newer.
rotate() {
  local file oldest_kept
  list_copies ""
  ((${#copies[@]} >= KEEP)) || return 0
  oldest_kept=${copies[${#copies[@]} - KEEP]}
  for file in "${copies[@]}" "$prefix"-????????T??????Z.unverified."$extension"; do
    if [[ -e $file && $file < $oldest_kept && $file != "$copy" ]]; then rm -rv "$file"; fi
  done
}
