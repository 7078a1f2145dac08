# Submits a Slurm batch job, and follows it to its end. All that a later attempt of the run needs in
# order to attach to that job is in the run's folder, which the compute nodes share.
set -uo pipefail
runs=$SHARED_DIRECTORY/chronos-runs
run_folder=$runs/$CHRONOS_EXECUTION_ID
final_states=' BOOT_FAIL CANCELLED COMPLETED DEADLINE FAILED NODE_FAIL OUT_OF_MEMORY PREEMPTED TIMEOUT '
retention_days=7
check_interval_max=15
job_id= state= exit_code= reason= last_error= is_stopping=
shown_bytes=0
trap 'is_stopping=1' TERM INT HUP

# In the form of an exception, this message becomes the run's cause instead of an earlier line.
fail() { echo "SlurmError: $1" >&2; exit 1; }
has_ended() { [[ $final_states = *" $state "* ]]; }

# Chronos creates this file if it ends the command because a node or worker is going away. At a
# shutdown, the system's own signal may arrive just before the file.
is_interrupted() {
  sleep 0.5
  [ -e "${CHRONOS_OUTPUT:-}.interrupted" ]
}

# wait_for_slurm ERROR
wait_for_slurm() {
  if [ "$1" != "$last_error" ] && [ -z "$is_stopping" ]; then echo "Waiting for Slurm: $1" >&2; fi
  last_error=$1
  sleep 2
}

# refuse_unusable OPTION
refuse_unusable() {
  case $1 in
    --export=ALL*) ;;
    --export*) fail "the option $1 would hide the run's date and folders from the job; begin its list with ALL" ;;
    -a* | -M* | -W | --array* | --clusters* | --wait | --wrap* | --test-only)
      fail "the option $1 cannot be used, because Chronos must follow this one job; remove it" ;;
  esac
}

read_options() {
  local option
  options=()
  while IFS= read -r option; do
    refuse_unusable "$option"
    case $option in
      '') ;;
      --output* | --error* | --job-name* | --chdir* | --hold)
        fail "the option $option cannot be used, because Chronos sets it; remove it" ;;
      --*) options+=("$option") ;;
      *) fail "$option is not a long option of sbatch; write one per line, such as --partition=gpu" ;;
    esac
  done <<<"$JOB_OPTIONS"
}

# If the command starts a batch script, its #SBATCH lines apply, as they would with sbatch.
read_batch_script() {
  local first second script word interpreter
  directives=
  read -r first second _ <<<"$JOB_COMMAND"
  [ "${first##*/}" != sbatch ] ||
    fail "Chronos calls sbatch itself; write only the script's path, and its #SBATCH lines apply"
  case $first in bash | sh) script=$second ;; *) script=$first ;; esac
  [[ $script = /* ]] || script=${CHRONOS_CODE:-$SHARED_DIRECTORY}/$script
  [ -f "$script" ] || return 0
  directives=$(LC_ALL=C sed -n '/^[[:space:]]*[^#[:space:]]/q; /^#SBATCH/p' "$script")
  while read -r word; do refuse_unusable "$word"; done < <(sed 's/[[:space:]]#.*//' <<<"$directives" | tr -s ' \t' '\n')
  interpreter=$(LC_ALL=C sed -n '1{s/\r$//; s/^#![[:space:]]*//p; q;}' "$script")
  if [[ $first = bash || $first = sh || -z $directives$interpreter ]]; then return; fi
  # sbatch does not need a script to be executable, and obeys its first line, such as #!/bin/bash -e.
  if [ -x "$script" ]; then
    [[ $first = */* ]] || JOB_COMMAND=./$JOB_COMMAND
  else
    JOB_COMMAND="${interpreter:-bash} $JOB_COMMAND"
  fi
}

# A job whose failure was reported makes way for a new one. Any other is the run's current job.
choose_folder() {
  local number=1
  while [ -e "$run_folder/$number/failure-reported" ]; do number=$((number + 1)); done
  folder=$run_folder/$number
  job_name=chronos-$CHRONOS_EXECUTION_ID-$number
  mkdir -p "$runs" && mkdir -p -m 700 "$run_folder" "$folder" ||
    fail "$run_folder cannot be created; choose a shared directory that $(id -un) can write to"
}

remove_old_runs() {
  local marker
  find "$runs" -mindepth 2 -maxdepth 2 -name ended -mtime +$retention_days -print0 2>/dev/null |
    while IFS= read -r -d '' marker; do rm -rf "${marker%/ended}"; done
  rm -f "$run_folder/ended"
}

# record NAME TEXT
record() { printf '%s\n' "$2" >"$folder/$1.new" && mv "$folder/$1.new" "$folder/$1"; }

# Finds a job whose ID is not in the run's folder. If that was never recorded, the job is still
# held, so Slurm cannot have forgotten it.
find_job() {
  local found
  found=$(squeue --noheader --all --states=all --user="$(id -un)" --name="$job_name" --format=%A 2>&1) ||
    { wait_for_slurm "$found"; return 1; }
  job_id=$(grep -m1 -xE '[0-9]+' <<<"$found" || true)
}

# The shared directory may have been edited since the job was submitted.
use_folder_of_job() {
  local output
  output=$(scontrol show job "$job_id" 2>/dev/null | sed -n 's/^ *StdOut=//p')
  if [[ $output = */"$CHRONOS_EXECUTION_ID"/*/output && -d ${output%/output} ]]; then
    folder=${output%/output}
    run_folder=${folder%/*}
  fi
}

# Prints a checksum of the command, its options and its code.
definition() {
  {
    printf '%s\n' "$JOB_COMMAND" "$JOB_OPTIONS"
    if [ -d "${CHRONOS_CODE:-}" ]; then (cd "$CHRONOS_CODE" && find . -type f -exec cksum {} + | LC_ALL=C sort); fi
  } | cksum
}

attach() {
  echo "Attached to Slurm job $job_id"
  if [ -e "$folder/definition" ] && [ "$(<"$folder/definition")" != "$(definition)" ]; then
    warn "The job was edited after Slurm job $job_id was submitted. This run's results are those of the earlier version."
  fi
}

# Chronos deletes an attempt's own folders when it ends, and compute nodes may not see them.
# share VARIABLE NAME
share() {
  local original=${!1:-} name
  [ -d "$original" ] || return 0
  rm -rf "${folder:?}/$2" && cp -R --preserve=mode,timestamps "$original" "$folder/$2" || return 1
  for name in $(compgen -e); do export "$name=${!name//"$original"/"$folder/$2"}"; done
}

# Prints each path below the current folder, after what a change would alter.
list_paths() {
  find . -mindepth 1 -type d -printf 'folder %p\0' -o -printf '%m:%s:%T@ %p\0' | LC_ALL=C sort -z
}

# Repeats in the attempt's working folder what the job has done to its copy. The other files stay,
# because they may have been edited since the job was submitted.
return_changes() (
  [ -d "${CHRONOS_CODE:-}" ] && [ -e "$folder/paths-before" ] || exit 0
  cd "$folder/code" && list_paths >"$folder/paths-after" || exit
  compare() { LC_ALL=C comm -z "$1" "$folder/paths-before" "$folder/paths-after" | cut -zd' ' -f2-; }
  compare -23 | (cd "$CHRONOS_CODE" && xargs -0r rm -rf --) &&
    compare -13 | tar --null --no-recursion -cf - -T - | tar -xpf - --no-same-owner -C "$CHRONOS_CODE"
)

# Prints the ID of a new job. It is held, so that it cannot run before that ID is recorded.
submit() (
  share CHRONOS_CODE code && share CHRONOS_UPSTREAM upstream && share CHRONOS_FILES files || exit
  export CHRONOS_OUTPUT=$folder/values
  cd "${CHRONOS_CODE:-$SHARED_DIRECTORY}" || exit # this becomes the job's SLURM_SUBMIT_DIR
  if [ -d "${CHRONOS_CODE:-}" ]; then list_paths >"$folder/paths-before" || exit; fi
  sbatch --no-requeue "${options[@]}" --parsable --hold --job-name="$job_name" \
    --chdir="$PWD" --open-mode=append \
    --output="${folder//%/%%}/output" --error="${folder//%/%%}/output" \
    "$folder/script"
)

# Slurm sends the signals of --signal=B:... only to this script, so it passes them on. An exit code
# after SIGTERM is not recorded, because a cancelled job may still exit with 0.
write_script() {
  cat >"$folder/script" <<END
#!/bin/bash
$directives
(trap - INT QUIT; exec bash -c $(printf %q "$JOB_COMMAND")) &
pid=\$! signal= is_terminated=
for name in USR1 USR2 INT HUP; do trap "signal=1; kill -\$name \$pid" \$name; done
trap 'signal=1 is_terminated=1; kill -TERM \$pid 2>/dev/null' TERM
while wait \$pid; code=\$?; [ -n "\$signal" ]; do signal=; done
[ -n "\$is_terminated" ] || echo \$code >$(printf %q "$folder/exit-code")
exit \$code
END
}

submit_or_attach() {
  local submitted
  if [ -e "$folder/job-id" ]; then
    job_id=$(<"$folder/job-id")
    attach
    return
  fi
  until find_job; do [ -z "$is_stopping" ] || exit 1; done
  if [ -n "$job_id" ]; then
    use_folder_of_job
    if [ -e "$folder/job-id" ]; then attach; return; fi
  else
    [ -z "$is_stopping" ] || exit 1
    write_script && record definition "$(definition)" || fail "the batch script cannot be written to $folder"
    if submitted=$(submit 2>"$folder/sbatch-errors"); then
      job_id=${submitted##*$'\n'}
      job_id=${job_id%%;*}
      cat "$folder/sbatch-errors" >&2
    else # the controller may have accepted the job although its response was lost
      until find_job; do [ -z "$is_stopping" ] || exit 1; done
    fi
  fi
  if [ -z "$job_id" ]; then
    touch "$run_folder/ended"
    fail "the job was not submitted: $(paste -sd' ' "$folder/sbatch-errors")"
  fi
  if ! record job-id "$job_id"; then
    scancel "$job_id"
    fail "the ID of Slurm job $job_id cannot be written to $folder, so the job was cancelled"
  fi
  echo "Submitted Slurm job $job_id"
}

# The controller forgets a job some minutes after its end. Accounting, if there is any, does not.
read_forgotten_state() {
  local line
  line=$(sacct --noheader --parsable2 --allocations --jobs="$job_id" --name="$job_name" \
    --format=State,ExitCode 2>/dev/null | tail -n1)
  state=${line%%[ |]*} exit_code=${line##*|} reason=
  if has_ended; then return; fi
  if [ ! -s "$folder/exit-code" ]; then
    show_output
    fail "Slurm no longer knows job $job_id, and the job left no exit code; its result is unknown"
  fi
  state=FAILED exit_code=$(<"$folder/exit-code"):0
  if [ "$exit_code" = 0:0 ]; then state=COMPLETED; fi
}

read_state() {
  local description
  if [ -e "$folder/result" ]; then
    read -r state exit_code <"$folder/result"
    return
  fi
  if description=$(scontrol --oneliner show job "$job_id" 2>&1); then
    # After the controller has lost its state, the ID may belong to another job.
    if [[ $description != *"JobName=$job_name "* ]]; then read_forgotten_state; return; fi
    [[ $description =~ \ JobState=([A-Z_]+)\ Reason=([^ ]*) ]] &&
      state=${BASH_REMATCH[1]} reason=${BASH_REMATCH[2]}
    [[ $description =~ \ ExitCode=([0-9]+:[0-9]+) ]] && exit_code=${BASH_REMATCH[1]}
    last_error=
  elif [[ $description = *"Invalid job id"* ]]; then
    read_forgotten_state
  else
    wait_for_slurm "$description"
  fi
}

# A later hold is the decision of a user, so the job is released only once.
release_once() {
  local error
  [ "$state" = PENDING ] && [ ! -e "$folder/released" ] || return 0
  if error=$(scontrol release "$job_id" 2>&1); then
    touch "$folder/released"
    reason=None
  else
    wait_for_slurm "$error"
  fi
}

show_output() {
  local size
  size=$(wc -c 2>/dev/null <"$folder/output") || return 0
  if ((size > shown_bytes)); then
    tail -c +$((shown_bytes + 1)) "$folder/output" | head -c $((size - shown_bytes))
    shown_bytes=$size
  fi
}

# Checks become less frequent as the job goes on, to spare the controller.
follow() {
  local next_check=0 interval shown_reason=None
  while [ -z "$is_stopping" ]; do
    if ((SECONDS >= next_check)); then
      read_state
      if has_ended; then return; fi
      release_once
      if [ "$state" = PENDING ] && [ "$reason" != "$shown_reason" ] && [ "$reason" != None ]; then
        echo "Slurm job $job_id is pending: $reason"
        shown_reason=$reason
      fi
      interval=$((SECONDS / 10 < check_interval_max ? SECONDS / 10 : check_interval_max))
      next_check=$((SECONDS + interval))
    fi
    show_output
    sleep 1 &
    wait $! # unlike sleep itself, this returns as soon as a signal arrives
  done
}

# It goes on until Slurm confirms the end, or the command's grace period is over.
cancel() {
  local is_accepted=
  echo "Cancelling Slurm job $job_id" >&2
  until has_ended; do
    if [ -z "$is_accepted" ] && scancel "$job_id"; then is_accepted=1; fi
    sleep 0.5
    read_state
  done
}

collect_results() {
  show_output
  if [ -n "$(tail -c1 "$folder/output" 2>/dev/null)" ]; then echo; fi
  if [ -s "$folder/values" ]; then { cat "$folder/values"; echo; } >>"${CHRONOS_OUTPUT:-/dev/null}"; fi
  report slurm_state "$state"
  if [ -d "$folder/files" ] && [ -d "${CHRONOS_FILES:-}" ]; then
    cp -R "$folder/files/." "$CHRONOS_FILES" || fail "the files of Slurm job $job_id cannot be copied"
  fi
  # The copy of the code stays, in case this attempt is lost and the next one must return its files.
  return_changes || fail "the working folder of Slurm job $job_id cannot be copied"
  rm -rf "$folder/upstream"
  touch "$run_folder/ended"
}

report_result() {
  local code=${exit_code%:*} signal=${exit_code#*:}
  if [ "$state" = COMPLETED ]; then
    echo "Slurm job $job_id ended as COMPLETED"
    exit 0
  fi
  touch "$folder/failure-reported"
  if [ "$state" = FAILED ] && ((code > 0)); then # the cause is in the job's own output
    echo "Slurm job $job_id ended with exit code $code"
    exit "$code"
  fi
  if [ "$state" = FAILED ] && ((signal > 0)); then state="FAILED, by signal $signal"; fi
  fail "job $job_id ended as $state"
}

read_options
read_batch_script
for program in sbatch scancel scontrol squeue; do
  command -v $program >/dev/null || fail "$program is not installed, or not in the job's PATH"
done
choose_folder
remove_old_runs
submit_or_attach
report slurm_job_id:text "$job_id"
follow
if ! has_ended; then
  if is_interrupted; then
    echo "Slurm job $job_id keeps running, and the next attempt attaches to it" >&2
    exit 1
  fi
  cancel
fi
record result "$state $exit_code"
collect_results
report_result
