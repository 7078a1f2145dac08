"""What a host's shell reads from standard input: a command, with all that it gets.

Nothing of it is an argument of a program, but for the line itself: others on the host see these.
Servers refuse most variables that a client sends by SSH.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from typing import Final

from engine.dispatch.commands.launch import interpreter_of
from engine.model.targets.line import Line

START: Final = (
    "exec /bin/sh -c '"
    "kill -0 -$$ 2>/dev/null || ! command -v setsid >/dev/null || "
    'exec setsid /bin/sh -c "$0" "$0"; '
    """eval "$0"' 'IFS= read -r chronos && eval "$chronos"'"""
)
"""Every login shell understands it, also csh and fish. Dropbear starts no process group for a
command. A script that was cut off has no line end, and is not run."""

_BREAK: Final = 'set -- "$(echo; echo x)"; set -- "${1%x}"'
"""Makes `$1` a line break, which the script has none of."""
TREE_ID: Final = "CHRONOS_TREE_ID"
"""A variable with a random value, which marks the descendants of a command."""
_PROCESSES: Final = (
    "if [ -r /proc/$$/stat ]; then "
    f'grep -l "{TREE_ID}=$tree" /proc/[0-9]*/environ | cut -d/ -f3; '
    r"cat /proc/[0-9]*/stat | sed -n 's/ (.*) [^Z] \([0-9]* [0-9]*\) .*/ \1/p'; "
    "else ps -A -o pid= -o ppid= -o pgid=; fi"
)
"""Prints the marked processes, and then the id, parent and group of every process."""
_SELECT: Final = (
    "NF == 1 { marked[$1] = 1 } NF == 3 { parent[$1] = $2; group[$1] = $3 } "
    "END { for (pid in parent) { found = 0; up = pid; "
    "for (depth = 0; depth < 999 && (up in parent) && up != top && up != watcher; depth++) "
    "{ if ((up in marked) || group[up] == top) found = 1; up = parent[up] } "
    "if (found && up != watcher && group[pid] != skip) print pid } "
    "exit !(top in parent) }"
)
"""For awk: selects marked processes, members of the group, and all their descendants."""
_MEMBERS: Final = (
    f"members() {{ {{ for pid in $pids; do echo $pid; done; {_PROCESSES}; }} | "
    f"awk -v top=$$ -v watcher=$watcher -v skip=$1 '{_SELECT}'; }}"
)
"""Lists the command's processes outside the group `$1`; fails if the host cannot list any."""
_TERMINATE: Final = (
    f"tree=${TREE_ID} pids=; unset IFS {TREE_ID}; "
    'export LC_ALL=C PATH="/usr/bin:/bin:$PATH"; '
    f"watcher=$(exec /bin/sh -c 'echo $PPID'); {_MEMBERS}; "
    "pids=$(members $$); kill -TERM -$$ $pids; "
    "for pause in 0.1 0.9 2; do "
    'sleep $pause; pids=$(members -1) && [ -z "$pids" ] && exit; done; '
    '[ -z "$3" ] || rm -f -- "$3"; kill -KILL $pids -$$'
)
"""Sends SIGTERM, and SIGKILL to whatever is left three seconds later."""
_WATCH: Final = (
    "chronos=; trap chronos=terminated TERM; exec 3<&0 4>&2 </dev/null 2>/dev/null; "
    f"{{ read -r _; trap '' TERM; exec </dev/null; {_TERMINATE}; }} "
    "<&3 3<&- 4>&- >/dev/null 2>&1 &"
)
"""Ends the command and all that it has started once standard input is at its end: when it is asked
to, and when the connection is lost. Servers end nothing themselves where there is no terminal, and
refuse to send signals for root."""
_FEED: Final = (
    '{ case $(command -v printf) in /*) print -rn -- "$2";; *) printf %s "$2";; esac; } | '
)
"""Some shells have no `printf` of their own, but a `print`."""
_SAVE: Final = (
    'set -- "$1" "$2" "$(PATH="$PATH:/usr/bin:/bin" mktemp)"; '
    '[ -n "$3" ] && printf %s "$1" >"$3" || exit 126'
)
"""Writes a script to the private file `$3`, for the interpreter of its shebang line."""
_RUN: Final = "(exec {} 3<&- 2>&{} 4>&-)"
"""Descriptor 4 is the session's standard error."""
_LEAVE: Final = (
    'set -- "$?" "$3"; [ -z "$2" ] || PATH="$PATH:/usr/bin:/bin" rm -f -- "$2"; '
    'if [ -n "$chronos" ]; then wait "$!"; else kill "$!"; fi; exit "$1"'
)
"""A terminated command ends with its last process. Otherwise background processes continue."""


def script_of(command: Line, variables: Mapping[str, str], *, separate_stdout: bool = False) -> str:
    """The script, in one line with its end.

    Args:
        command: with its secrets.
        variables: that name the run.
        separate_stdout: whether standard error stays separate from standard output.
    """
    environment = {**command.env, **variables, TREE_ID: secrets.token_hex(16)}
    exported = " ".join(f"{name}={_quoted(value)}" for name, value in environment.items())
    interpreter = " ".join(map(_quoted, interpreter_of(command)))
    program = f'{interpreter} "$3"' if interpreter else f'{_quoted(command.shell)} -c "$1"'
    run = _RUN.format(program, 4 if separate_stdout else 1)
    steps = [
        _BREAK,
        f"export {exported}",
        *([f"cd -- {_quoted(command.directory)} || exit 126"] if command.directory else []),
        f"set -- {_quoted(command.run)} {_quoted(command.input)}",
        *([_SAVE] if interpreter else []),
        f"{_WATCH} {_FEED if command.input else ''}{run}",
        _LEAVE,
    ]
    return "; ".join(steps) + "\n"


def _quoted(text: str) -> str:
    r"""A text as one word of the script.

    >>> print(_quoted("it's"))
    'it'\''s'
    """
    return "'" + text.replace("'", r"'\''").replace("\n", "'\"$1\"'") + "'"
