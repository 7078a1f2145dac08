
# Maintains one copy at DESTINATION. A template defines `transfer`, `differences`,
# `delete_extra_files`, `is_mirror_empty`, and `measure_mirror`, which sets `mirror_files` and
# `mirror_bytes`.
copy=${DESTINATION:?}
mirror_files=0 mirror_bytes=0
if [[ $copy == /* ]]; then require_mounted "$copy"; fi

# The mounts of another machine cannot be seen, but the last copy vanishes with its disk.
require_earlier_copy() {
  if ((MIN_SIZE_PERCENT > 0)) && is_mirror_empty; then
    local problem="The last copy is missing from $copy. Check that its file system is mounted."
    # Without deletion, the receiver may be meant to take the files away.
    if $DELETE; then fail "$problem $accept_advice"; else warn "$problem"; fi
  fi
}

make_copy() {
  measure_source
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
}

compare_with_mirror() {
  compare bytes "$bytes" "$mirror_bytes"
  compare files "$files" "$mirror_files"
}

# The source is measured again, because it can lose its files during a long transfer.
compare_sizes() {
  if $DELETE; then
    measure_source
    compare_with_mirror
  elif [ -n "$shrinkage" ]; then
    # Such a source is often meant to be emptied, so the run only warns, and only once.
    warn "The source $shrinkage. Overwritten files are kept as $replaced."
    shrinkage=
    mark_verified
  fi
}

mark_verified() { write_note "size of $SOURCE at $copy" "$files $bytes"; }
rotate() { if $DELETE; then delete_extra_files; fi; }

# Prints a pattern for the contents of each outside link. If a directory was moved and linked,
# the mirror has the only copy of them.
linked_contents() {
  [ -z "$outside_links" ] || sed 's/[][*?{}\\]/\\&/g; s|.*|/&/**|' <<<"$outside_links"
}
