"""What a host's shell reads from standard input: a command, with all that it gets.

Nothing of it is an argument of a program, but for the line itself: others on the host see these.
Servers refuse most variables that a client sends by SSH.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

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
_WATCH: Final = (
    "trap : TERM; exec 3<&0 4>&2 </dev/null 2>/dev/null; "
    "{ read -r _; trap '' TERM; exec </dev/null; "
    "kill -TERM -$$; sleep 3; kill -KILL -$$; } <&3 3<&- 4>&- >/dev/null 2>&1 &"
)
"""Ends the command and all that it has started once standard input is at its end: when it is asked
to, and when the connection is lost. Servers end nothing themselves where there is no terminal, and
refuse to send signals for root."""
_FEED: Final = (
    '{ case $(command -v printf) in /*) print -rn -- "$2";; *) printf %s "$2";; esac; } | '
)
"""Some shells have no `printf` of their own, but a `print`."""
_RUN: Final = '(exec {} -c "$1" 3<&- 2>&{} 4>&-)'
"""Descriptor 4 is the session's standard error."""
_LEAVE: Final = 'set -- "$?"; kill "$!"; exit "$1"'
"""What still runs in the background goes on."""


def script_of(command: Line, variables: Mapping[str, str], *, separate_stdout: bool = False) -> str:
    """The script, in one line with its end.

    Args:
        command: with its secrets.
        variables: that name the run.
        separate_stdout: whether standard error stays separate from standard output.
    """
    environment = {**command.env, **variables}
    exported = " ".join(f"{name}={_quoted(value)}" for name, value in environment.items())
    run = _RUN.format(_quoted(command.shell), 4 if separate_stdout else 1)
    steps = [
        _BREAK,
        f"export {exported}",
        *([f"cd -- {_quoted(command.directory)} || exit 126"] if command.directory else []),
        f"set -- {_quoted(command.run)} {_quoted(command.input)}",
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
