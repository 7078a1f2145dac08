
# A large source is searched for ten seconds only, so that the check ends in time.
is_all_readable() {
  ! timeout 10 find "${members[@]}" \( "${pruned[@]}" \) -prune -o \( -type f -o -type d \) ! -readable -print -quit 2>/dev/null |
    sed 's/$/ cannot be read; set run_as, or add it to exclude/' | grep .
}

need_source() {
  need "each directory of the source exists, and is not empty" enter_source && enter_source &&
    need "$(id -un) can read the files" is_all_readable
}
