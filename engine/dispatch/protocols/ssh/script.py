"""Builds the script that an SSH host's shell reads from standard input.

The script contains the command, its environment and its input. Only the command line itself is
passed as a program argument, because other users on the host can see arguments. Variables are set
in the script because servers reject most variables that a client sends over SSH.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from typing import Final

from engine.core.durations import parse_duration
from engine.dispatch.commands.order import DEFAULT_VARIABLES
from engine.dispatch.commands.output_file import NO_FILE, READ_BYTES
from engine.dispatch.commands.shells import interpreter_of, remote_shell
from engine.model.runs.report import OUTPUT_VARIABLE
from engine.model.targets.shell_command import Line

START: Final = (
    "exec /bin/sh -c '"
    "kill -0 -$$ 2>/dev/null || ! command -v setsid >/dev/null || "
    'exec setsid /bin/sh -c "$0" "$0"; '
    """eval "$0"' 'IFS= read -r chronos && eval "$chronos"'"""
)
"""Bootstrap command that reads the script from standard input and runs it.

It works in every login shell, including csh and fish. It calls setsid because Dropbear does not
start a process group for a command. A truncated script has no final newline and is not run.
"""

_DEFINE_NEWLINE: Final = 'set -- "$(echo; echo x)"; set -- "${1%x}"'
"""Shell code that sets `$1` to a newline, because the script must be a single line."""
TREE_ID: Final = "CHRONOS_TREE_ID"
"""Environment variable with a random value that marks the descendants of a command."""
_PROCESSES: Final = (
    "if [ -r /proc/$$/stat ]; then "
    f'grep -l "{TREE_ID}=$tree" /proc/[0-9]*/environ | cut -d/ -f3; '
    r"cat /proc/[0-9]*/stat | sed -n 's/ (.*) [^Z] \([0-9]* [0-9]*\) .*/ \1/p'; "
    "else ps -A -o pid= -o ppid= -o pgid=; fi"
)
"""Shell code that prints the marked process ids, then each process's id, parent and group."""
_SELECT: Final = (
    "NF == 1 { marked[$1] = 1 } NF == 3 { parent[$1] = $2; group[$1] = $3 } "
    "END { for (pid in parent) { found = 0; up = pid; "
    "for (depth = 0; depth < 999 && (up in parent) && up != top && up != watcher; depth++) "
    "{ if ((up in marked) || group[up] == top) found = 1; up = parent[up] } "
    "if (found && up != watcher && group[pid] != skip) print pid } "
    "exit !(top in parent) }"
)
"""awk program that selects marked processes, group members and all their descendants."""
_MEMBERS: Final = (
    f"members() {{ {{ for pid in $pids; do echo $pid; done; {_PROCESSES}; }} | "
    f"awk -v top=$$ -v watcher=$watcher -v skip=$1 '{_SELECT}'; }}"
)
"""Shell function that lists the command's processes outside process group `$1`.

It fails if the host cannot list processes.
"""
_TERMINATE: Final = (
    f"tree=${TREE_ID} pids=; unset IFS {TREE_ID}; "
    'export LC_ALL=C PATH="/usr/bin:/bin:$PATH"; '
    f"watcher=$(exec /bin/sh -c 'echo $PPID'); {_MEMBERS}; "
    "pids=$(members $$); kill -TERM -$$ $pids; "
    'sleep "$chronos_grace" & timer=$!; pause=0.1; '
    "while kill -0 $timer; do sleep $pause; pause=0.4; "
    'pids=$(members -1) && [ -z "$pids" ] && { kill -KILL $timer; exit; }; done; '
    'rm -f -- "$3" "$chronos_output"; kill -KILL $pids -$$'
)
"""Shell code that sends SIGTERM, then SIGKILL to what is left after `$chronos_grace` seconds."""
_WATCH: Final = (
    "chronos=; trap chronos=terminated TERM; exec 3<&0 4>&2 </dev/null 2>/dev/null; "
    f"{{ read -r _; trap '' TERM; exec </dev/null; {_TERMINATE}; }} "
    "<&3 3<&- 4>&- >/dev/null 2>&1 &"
)
"""Shell code that terminates the command and its descendants when standard input closes.

That happens on cancellation and when the connection is lost. SSH servers do not terminate commands
that have no terminal, and refuse to send signals for root.
"""
_PIPE_INPUT: Final = (
    '{ case $(command -v printf) in /*) print -rn -- "$2";; *) printf %s "$2";; esac; } | '
)
"""Shell code that pipes input to the command, using `print` if `printf` is not built in."""
_SAVE: Final = (
    'set -- "$1" "$2" "$(PATH="$PATH:/usr/bin:/bin" mktemp)"; '
    '[ -n "$3" ] && printf %s "$1" >"$3" || exit 126'
)
"""Shell code that saves a script to the private file `$3` for its shebang interpreter."""
_CREATE_OUTPUT: Final = (
    'chronos_output=$(PATH="$PATH:/usr/bin:/bin" mktemp 2>/dev/null); '
    f'export {OUTPUT_VARIABLE}="${{chronos_output:-{NO_FILE}}}"'
)
_SEND_TRAILER: Final = (
    'set -- "$?" "$2" "$3"; PATH="$PATH:/usr/bin:/bin"; '
    '{{ printf %s {marker}; times; echo --; head -c {size} "$chronos_output"; '
    "printf %s {marker}; }} >&4"
)
"""Template that stores the command's status in `$1`, and sends what `trailer.py` reads."""
_RUN: Final = "(exec {} 3<&- 2>&{} 4>&-)"
"""Template that runs the command. Descriptor 4 is the session's standard error."""
_CLEAN_UP_AND_EXIT: Final = (
    'rm -f -- "$3" "$chronos_output"; '
    'if [ -n "$chronos" ]; then wait "$!"; else kill "$!"; fi; exit "$1"'
)
"""Shell code that cleans up and exits with the command's status.

If the command was terminated, it waits for the last process to end. Otherwise background processes
keep running.
"""


def build_ssh_script(
    command: Line, variables: Mapping[str, str], marker: str, *, merges_streams: bool = False
) -> str:
    """Build the shell script for an SSH command, as one line that ends with a newline.

    Args:
        command: the command, with its secrets already resolved.
        variables: environment variables that identify the run.
        marker: encloses the trailer on standard error.
        merges_streams: whether the command's standard error goes to its standard output.
    """
    environment = {**DEFAULT_VARIABLES, **command.env, **variables, TREE_ID: secrets.token_hex(16)}
    exported = " ".join(f"{name}={_quoted(value)}" for name, value in environment.items())
    interpreter = " ".join(map(_quoted, interpreter_of(command)))
    shell = " ".join(map(_quoted, remote_shell(command)))
    program = f'{interpreter} "$3"' if interpreter else f'{shell} -c "$1"'
    run = _RUN.format(program, 1 if merges_streams else 4)
    steps = [
        _DEFINE_NEWLINE,
        *([f"cd -- {_quoted(command.directory)} || exit 126"] if command.directory else []),
        _CREATE_OUTPUT,
        f"export {exported}",
        f"chronos_grace={parse_duration(command.grace_period) / 1e6:g}",
        f"set -- {_quoted(command.script)} {_quoted(command.input)}",
        *([_SAVE] if interpreter else []),
        f"{_WATCH} {_PIPE_INPUT if command.input else ''}{run}",
        _SEND_TRAILER.format(marker=_quoted(marker), size=READ_BYTES),
        _CLEAN_UP_AND_EXIT,
    ]
    return "; ".join(steps) + "\n"


def _quoted(text: str) -> str:
    r"""Quote text as a single shell word for the SSH script.

    >>> print(_quoted("it's"))
    'it'\''s'
    """
    return "'" + text.replace("'", r"'\''").replace("\n", "'\"$1\"'") + "'"
