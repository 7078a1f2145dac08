
# Maintains one copy at DESTINATION. A template defines `transfer`, `differences`,
# `delete_extra_files`, and `measure_mirror`, which sets `mirror_files` and `mirror_bytes`.
copy=${DESTINATION:?}
mirror_files=0 mirror_bytes=0

make_copy() {
  measure_source
  find_outside_links
  report files "$files"
  report bytes "$bytes"
  if $DELETE; then measure_mirror; fi
  compare_with_mirror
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
  if $DELETE; then measure_source; compare_with_mirror; fi
}

mark_verified() { :; }
rotate() { if $DELETE; then delete_extra_files; fi; }

# Prints a pattern for the contents of each outside link. If a directory was moved and linked,
# the mirror has the only copy of them.
linked_contents() {
  [ -z "$outside_links" ] || sed 's/[][*?{}\\]/\\&/g; s|.*|/&/**|' <<<"$outside_links"
}
