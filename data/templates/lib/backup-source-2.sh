
# For templates that copy the directories in SOURCE, without what EXCLUDE matches. A copy has the
# contents of a single directory at its top, and each of several directories under its full path.
escape_pattern() { sed 's/[][*?{}\\]/\\&/g'; }

# Enters the directory to which the copy's paths are relative, and sets:
#   sources   the real paths of the directories
#   members   the same, relative to the current directory
#   excluded  patterns that start at the current directory, in which ** matches several levels
#   pruned    the same as an expression of find
enter_source() {
  local given paths=() index
  sources=() members=() excluded=() pruned=(-false)
  while IFS= read -r given; do
    [ -n "$given" ] || continue
    [ ! -f "$given" ] || fail "$given is a file. Give the directory that contains it."
    cd -P "$given" 2>/dev/null || fail "$given cannot be opened. Check that its file system is mounted."
    case $(ls -A) in
      '' | lost+found) fail "$given is empty. Check that its file system is mounted." ;;
    esac
    paths+=("${given%/}") sources+=("$PWD") members+=(".${PWD%/}")
  done <<<"$(awk '{ gsub(/, *\//, "\n/"); print }' <<<"${SOURCE:?}")"
  if ((${#sources[@]} == 1)); then members=(.); else cd /; fi
  for index in "${!members[@]}"; do exclude_from "${members[index]}" "${paths[index]}" "${paths[@]}"; done
}

# exclude_from MEMBER PATH ALL_PATHS...: a pattern without a slash is a name at any depth. Any other
# is a path, either in full or from the source.
exclude_from() {
  local top pattern deeper is_at_any_depth
  top=$(escape_pattern <<<"$1")
  while read -r pattern; do
    is_at_any_depth=false
    case $pattern in
      "$2"/*) pattern=${pattern#"$2"} ;;
      /*) if is_below_any "$pattern" "${@:3}"; then continue; fi ;; # it names a path in another source
      ./*) pattern=${pattern#.} ;;
      '**/'*) pattern=${pattern#'**/'} is_at_any_depth=true ;;
    esac
    pattern=${pattern%/}
    if [[ $pattern == */* ]]; then
      pattern=${pattern#/}
      deeper=$(sed 's|[^/][^/]*|*|g' <<<"$pattern")/*
      pruned+=(-o -path "$top/$pattern" ! -path "$top/$deeper")
      excluded+=("${top#.}/$pattern")
      if $is_at_any_depth; then pruned+=(-o -path "$top/*/$pattern") excluded+=("${top#.}/**/$pattern"); fi
    elif [ -n "$pattern" ]; then
      pruned+=(-o -name "$pattern" -path "$top/*")
      excluded+=("${top#.}/$pattern" "${top#.}/**/$pattern")
    fi
  done <<<"$(tr , '\n' <<<"/lost+found,${EXCLUDE:-}")"
}

# is_below_any PATH DIRECTORIES...
is_below_any() {
  local directory
  for directory in "${@:2}"; do
    if [[ $1 == "$directory"/* ]]; then return 0; fi
  done
  return 1
}

list_source() { find "${members[@]}" \( "${pruned[@]}" \) -prune -o "$@"; }
# The copying program reports what cannot be read.
find_in_source() { list_source "$@" 2>/dev/null || true; }

# is_in_source REAL_PATH
is_in_source() { is_below_any "$1/" "${sources[@]%/}"; }

# require_outside_source PATH: a copy inside its source would contain all earlier copies.
require_outside_source() {
  local path=$1 advice="Choose a backup directory outside $SOURCE, or create it and add it to exclude."
  if [ -d "$1" ]; then path=$(readlink -f "$1"); fi
  is_in_source "$path" || return 0
  [[ -d $path && -z $(find_in_source -samefile "$path" -print) ]] || fail "$advice"
}

# Enters the source, and sets `files` and `bytes`.
measure_source() {
  enter_source
  read -r files bytes <<<"$(find_in_source \( -type f -o -type l \) -exec ls -dlnq {} + |
    awk '{ bytes += $5 } END { printf "%d %.0f", NR, bytes }')"
  ((files > 0)) || is_empty=true
}

# Prints the number of files and the path of each source, if there are several.
count_each_source() (
  enter_source
  ((${#sources[@]} > 1)) || exit 0
  for source in "${sources[@]}"; do
    members=(".${source%/}")
    echo "$(($(find_in_source \( -type f -o -type l \) -print | wc -l))) $source"
  done
)

# A source with very few files counts as shrunken only if it has lost all of them.
compare_sources() {
  local count source before
  source_counts=$(count_each_source)
  while read -r count source; do
    before=$(read_note "files in $source")
    if [ -n "$before" ] && ((before >= 5 || count == 0)); then compare "files from $source" "$count" "$before"; fi
  done <<<"$source_counts"
  compare_mounts
}

# Prints the mount points that can hold data, on Linux.
list_mounts() {
  local mount type
  [ -r /proc/self/mounts ] || return 0
  while read -r _ mount type _; do
    [[ $type =~ ^(overlay|squashfs|nsfs|proc|sysfs|dev.*|cgroup.*)$ ]] || printf '%b\n' "${mount//\\/\\0}"
  done </proc/self/mounts
}

mounts_in_source() (
  enter_source
  while IFS= read -r mount; do
    if is_in_source "${mount%/*}" && [ -n "$(ls -A "$mount" 2>/dev/null)" ]; then echo "$mount"; fi
  done <<<"$(list_mounts)"
)

# A disk that is no longer mounted leaves an empty directory, which the total may not reveal.
compare_mounts() {
  local mount
  ((MIN_SIZE_PERCENT > 0)) || return 0
  while IFS= read -r mount; do
    if [[ ! -d $mount || -n $(ls -A "$mount" 2>/dev/null) ]] || grep -qxF "$mount" <<<"$(list_mounts)"; then continue; fi
    # The disk may be excluded.
    [ -n "$(enter_source; find_in_source -samefile "$mount" -print)" ] || continue
    shrinkage="lacks $mount, which is no longer mounted"
  done <<<"$(read_note mounts)"
}

compare_parts() { compare_sources; }

note_parts() {
  local count source
  while read -r count source; do
    if [ -n "$source" ]; then write_note "files in $source" "$count"; fi
  done <<<"$source_counts"
  write_note mounts "$(mounts_in_source)"
}

# Sets `outside_links` to the symbolic links that lead to data outside the source, one on each line.
find_outside_links() {
  local link target
  outside_links=$(find_in_source -type l -print | while IFS= read -r link; do
    [ -d "$link" ] || [ -f "$link" ] || continue
    target=$(readlink -f "$link")
    case $target/ in
      (/usr/bin/* | /usr/sbin/* | /usr/lib/* | /usr/libexec/* | /usr/share/* | /proc/* | /run/*) ;;
      (*) is_in_source "$target" || printf '%s\n' "${link#./}" ;;
    esac
  done)
  warn_about "Add the targets of these links to source, or the links to exclude, because their data is not copied" "$outside_links"
}

# judge_differences LINES: differences from the source are expected only if it was being written.
judge_differences() {
  [ -n "$1" ] || return 0
  if [ -z "$(find_in_source -cmin -$((SECONDS / 60 + 1)) -print | head -n 1)" ]; then
    fail "The copy differs from its source: $1"
  fi
  log_count "Changes during the backup" "$1"
}

# require_changed PATHS: another file that is being written does not explain why these differ.
require_changed() {
  local path
  while IFS= read -r path; do
    if [ -f "./$path" ] && ! has_changed "./$path"; then fail "The copy differs from its source: $path"; fi
  done <<<"$(head -n 100 <<<"$1")"
}

# has_changed PATH: a file that was moved with its directory shows that only in the directory.
has_changed() {
  local path=$1
  while [[ $path == */* ]]; do
    [ -z "$(find "$path" -prune -cmin -$((SECONDS / 60 + 1)) 2>&1)" ] || return 0
    path=${path%/*}
  done
  return 1
}
