# The command of the torture's jobs. Usage: sh command.sh LOG TICKS [EXIT_STATUS | flaky]
#
# It logs its start, a tick every quarter of a second, and its end. The ticks come from a child that
# ignores SIGTERM, so the log shows how long the process tree lived, even if it was killed.
log=$1
record() { echo "$(date +%s.%N) $CHRONOS_EXECUTION_ID $CHRONOS_ATTEMPT $1" >> "$log"; }

record start
(
    trap '' TERM
    for _ in $(seq "$2"); do
        sleep 0.25
        record tick
    done
) &
wait
status=${3:-0}
if [ "$status" = flaky ]; then
    status=$(($(echo "$CHRONOS_EXECUTION_ID $CHRONOS_ATTEMPT" | cksum | cut -d' ' -f1) % 4 == 0))
fi
record "exit-$status"
exit "$status"
