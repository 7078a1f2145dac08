# Runs psql, and cancels its statement when the run is stopped. SIGTERM would end psql and leave the
# statement running at the server, so psql ignores that signal and receives SIGINT instead.
cancellable_psql() {
  trap 'while kill -INT "$!" 2>/dev/null; do sleep 0.1 || true; done; exit 143' TERM
  (trap '' TERM; exec psql -Xw -v ON_ERROR_STOP=1 "$@") <&0 &
  wait "$!"
}
