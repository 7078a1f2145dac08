
# The contract of every backup: copy, verify, and only then delete. A run that makes no verified
# copy fails. A template defines:
#   clear_leftovers       removes what an interrupted run of this job left behind
#   make_copy             sets `copy` to the new copy's location, and reports its metrics
#   verify_copy           fails if the copy cannot be trusted
#   compare_sizes         calls `compare` with the sizes of the copy and of the last verified one
#   mark_verified         takes the mark "unverified" off the copy, and updates `copy`
#   rotate                deletes what the copy replaces
#   select_last_verified  sets `copy` and `created_at`, or empties `copy`; fails if it cannot tell
#   restore_command       prints the command that restores `copy` beside the original
set -e
is_complete=true is_empty=false shrinkage= rows=
if ${ACCEPT_CHANGE:-false}; then MIN_SIZE_PERCENT=0; fi
advise_for() { accept_advice="If that is intended, run: chronosctl job run $1 -i accept_change=true"; }
advise_for "$CHRONOS_JOB"

# A template defines this too if only an administrator can restore everything.
admin_restore_command() { :; }

# A template with several sources defines these too, because the total hides the loss of a small one.
compare_parts() { :; }
note_parts() { :; }

# compare UNIT NEW OLD
compare() {
  if (($2 * 100 < $3 * MIN_SIZE_PERCENT)); then shrinkage="has $(($2)) $1 instead of $(($3))"; fi
}

# A schema can outweigh its rows, so they are compared too, unless there are too few to judge.
compare_contents() {
  local was_empty old_rows
  read -r was_empty old_rows <<<"$(read_note contents)"
  if [ -n "$rows" ] && ((${old_rows:-0} >= 100)); then compare rows "$rows" "$old_rows"; fi
  if $is_empty && [ "$was_empty" != true ] && ((MIN_SIZE_PERCENT > 0)); then shrinkage="has no data"; fi
}

# report_commands NAME
report_commands() {
  local own admin
  own=$(restore_command) admin=$(admin_restore_command)
  if [ -n "$own" ]; then report "$1" "$own"; fi
  if [[ -n $admin && $admin != "$own" ]]; then report "$1_admin" "$admin"; fi
}

report_copy() {
  report backup_copy "$copy"
  report backup_verified "$1"
  report_commands backup_restore
}

# However a run ends, it reports the last verified copy that exists.
finish() {
  clear_leftovers || true
  select_last_verified 2>/dev/null || return 0
  report backup_last_copy "${copy:-none}"
  [ -n "$copy" ] || return 0
  report backup_last_created_at "$created_at"
  report_commands backup_last_restore
}
trap 'finish || true' EXIT

copy_step() {
  clear_leftovers
  make_copy
  report_copy false
  $is_complete || fail "Some files could not be copied. $copy is kept as an unverified copy."
}

verify_step() {
  local status
  # In a condition, the shell would ignore every failure but the last.
  set +e; (set -e; verify_copy); status=$?; set -e
  ((status == 0)) || fail "The copy could not be verified, so the older ones stay." \
    "It is kept as $copy.${verify_advice:+ $verify_advice}"

  compare_sizes
  compare_parts
  compare_contents
  [ -z "$shrinkage" ] || fail "The new copy $shrinkage, so the older ones stay. $accept_advice"
  mark_verified
  note_parts
  write_note contents "$is_empty $rows"
  report_copy true
  echo "Created $copy"
}

back_up() {
  copy_step
  verify_step
  rotate
}
