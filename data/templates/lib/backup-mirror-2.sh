
# Maintains one copy at DESTINATION. A template defines `transfer`, `differences`,
# `delete_extra_files`, `is_mirror_empty`, and `measure_mirror`, which sets `mirror_files` and
# `mirror_bytes`.
copy=${DESTINATION:?}
mirror_files=0 mirror_bytes=0 created_at= is_missing=false

# Options that would defeat the checks. The source is measured without any filter in them.
for option in "${extra_options[@]}"; do
  letters=
  if [[ $option =~ ^-([a-zA-Z]+)$ ]]; then letters=${BASH_REMATCH[1]}; fi
  if [[ $option == --dry-run || $letters == *n* ]]; then
    fail "Remove $option from extra_options, because nothing would be copied."
  elif [[ $option == --del* && $option != --delay* ]]; then
    fail "Remove $option from extra_options, and set delete=true, which first checks the size of the source."
  elif $DELETE && [[ $option =~ ^--(exclude|include|filter|files-from|m(ax|in)-(size|age)|one-file-system|cvs-exclude) || $letters == *[fFxC]* ]]; then
    fail "With delete, the option $option could hide a loss of files. Remove it from extra_options, and use exclude."
  fi
done

# The mounts of another machine cannot be seen, but the last copy vanishes with its disk.
require_earlier_copy() {
  if ((MIN_SIZE_PERCENT > 0)) && is_mirror_empty; then
    local problem="The last copy is missing from $copy. Check that its file system is mounted."
    # Without deletion, the receiver may be meant to take the files away.
    if $DELETE; then is_missing=true; fail "$problem $accept_advice"; else warn "$problem"; fi
  fi
}

make_copy() {
  if [[ $copy == /* ]]; then require_mounted "$copy"; fi
  measure_source
  if [[ $copy == /* ]]; then require_outside_source "$copy"; fi
  find_outside_links
  report files "$files"
  report bytes "$bytes"
  last_size=$(read_note "size of $SOURCE at $copy")
  if [ -n "$last_size" ]; then
    read -r mirror_files mirror_bytes <<<"$last_size"
    if [[ $copy != /* ]] && ((mirror_files > 0)); then require_earlier_copy; fi
  elif $DELETE; then
    measure_mirror
  fi
  compare_with_mirror
  # A source that has shrunk may have truncated files, so the versions that they replace are kept.
  replaced=${shrinkage:+.replaced-$(date -u +%Y%m%dT%H%M%SZ)}
  transfer
}

verify_copy() {
  local lines
  lines=$(differences)
  judge_differences "$lines"
  require_changed "$lines"
}

compare_with_mirror() {
  compare bytes "$bytes" "$mirror_bytes"
  compare files "$files" "$mirror_files"
  compare_sources
}

# A mirror compares its sources earlier, and may only warn.
compare_parts() { :; }

# The source is measured again, because it can lose its files during a long transfer.
compare_sizes() {
  if $DELETE; then
    measure_source
    compare_with_mirror
  else
    # Such a source is often meant to be emptied, and the mirror loses nothing.
    [ -z "$shrinkage" ] || warn "The source $shrinkage. Overwritten files are kept as $replaced."
    shrinkage= is_empty=false
  fi
}

mark_verified() {
  write_note "size of $SOURCE at $copy" "$files $bytes"
  created_at=$(date -u +%Y%m%dT%H%M%SZ)
}

# A run that fails halfway cannot tell how much of the last verified copy is left.
select_last_verified() { if $is_missing; then copy=; else [ -n "$created_at" ]; fi; }

rotate() { if $DELETE; then delete_extra_files; fi; }

# Prints a pattern for the contents of each outside link. If a directory was moved and linked,
# the mirror has the only copy of them.
linked_contents() {
  [ -z "$outside_links" ] || sed 's/[][*?{}\\]/\\&/g; s|.*|/&/**|' <<<"$outside_links"
}
