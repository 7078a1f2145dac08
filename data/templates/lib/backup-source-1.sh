
# For templates that copy the directory SOURCE. The copying program reports what cannot be read.
find_in_source() { find . -path ./lost+found -prune -o "$@" 2>/dev/null || true; }

# Enters the source, and sets `files` and `bytes`.
measure_source() {
  cd -P "${SOURCE:?}" 2>/dev/null || fail "$SOURCE cannot be opened. Check that its file system is mounted."
  case $(ls -A) in
    '' | lost+found) fail "$SOURCE is empty. Check that its file system is mounted." ;;
  esac
  read -r files bytes <<<"$(find_in_source \( -type f -o -type l \) -exec ls -dlnq {} + |
    awk '{ bytes += $5 } END { printf "%d %.0f", NR, bytes }')"
  ((files > 0)) || is_empty=true
}

# Sets `outside_links` to the symbolic links that lead to data outside the source, one on each line.
find_outside_links() {
  local link
  outside_links=$(find_in_source -type l -print | while IFS= read -r link; do
    [ -d "$link" ] || [ -f "$link" ] || continue
    case $(readlink -f "$link")/ in
      ("${PWD%/}"/* | /usr/bin/* | /usr/lib/* | /usr/share/* | /proc/* | /run/*) ;;
      (*) printf '%s\n' "${link#./}" ;;
    esac
  done)
  warn_about "These links are stored without the data outside the source that they point to" "$outside_links"
}

# judge_differences LINES: differences from the source are expected only if it was being written.
judge_differences() {
  [ -n "$1" ] || return 0
  if [ -z "$(find_in_source -cmin -$((SECONDS / 60 + 1)) -print | head -n 1)" ]; then
    fail "The copy differs from its source: $1"
  fi
  warn_about "Files changed during the backup" "$1"
}
