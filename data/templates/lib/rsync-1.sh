
# Since version 3.2.4, rsync protects paths from the remote shell without an option, which rrsync refuses.
connection=(--rsh="ssh -o BatchMode=yes${SSH_OPTIONS:+ $SSH_OPTIONS}")
if [[ $DESTINATION == *[^[:alnum:]@:/._-]* && $(command rsync --help 2>&1) != *--old-args* ]]; then
  connection+=(--protect-args)
fi

# Status 24 means that a file was deleted from the source meanwhile.
rsync() { command rsync "${connection[@]}" "$@" || { set -- $?; return $(($1 == 24 ? 0 : $1)); }; }

# send OPTIONS...
send() {
  if ((${#members[@]} > 1)); then set -- --relative "$@"; fi
  rsync --archive --hard-links "${extra_options[@]}" "${excluded[@]/#/--exclude=}" "$@" -- "${members[@]#./}" "$DESTINATION/"
}
