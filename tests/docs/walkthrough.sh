# The start of every script that follows a page. Its output is appended to the file `transcript`.
set -euo pipefail
PASSWORD="correct horse battery staple"

# last PATTERN: the latest match in the output so far, such as an ID that a reader would copy.
last() { grep -v '^\$ ' transcript | grep -oE "$1" | tail -1; }

# eventually PATTERN COMMAND...: repeats a command until its output matches.
eventually() {
    until { "${@:2}" 2>&1 || true; } > output && grep -qE "$1" output; do sleep 1; done
    cat output
}

# between_runs COMMAND...: starts a manual run. A job that forbids overlap refuses it while a scheduled run is open,
# so this waits for that run to end and tries again, as the error tells a reader to. Any other error fails the script.
between_runs() {
    local code open
    until "$@" 2> errors; do
        code=$?
        cat errors >&2
        open=$(grep -oP 'exe_\w+(?= is still open and the job forbids overlap)' errors) || return $code
        eventually '"completed_at": *"' chronosctl run get "$open" -o json > /dev/null
        grep -q '"trigger": *"schedule"' output || return $code
    done
    cat errors >&2
}

# apply: applies the documents on standard input.
apply() { cat > setup.yaml && chronosctl apply -f setup.yaml; }

# job NAMESPACE/NAME [FIELD...]: creates a job that calls the node, by default successfully.
job() {
    printf '%s\n' "namespace: ${1%/*}" "name: ${1#*/}" 'schedule: "30 2 * * *"' "enabled: true" \
        "webhook: {url: '$CHRONOS_URL/echo?status=${STATUS:-200}'}" "retry_policy: {max_attempts: 1}" \
        "${@:2}" | apply
}

# run NAMESPACE/NAME: runs a job, and waits until the history has the run.
run() {
    between_runs chronosctl job run "$1"
    eventually 'success|failed' chronosctl run list --job "$1"
}
