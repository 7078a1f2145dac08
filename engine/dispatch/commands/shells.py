"""Chooses the program that runs a command: its shebang's, its `shell`, or a strict Bash."""

from __future__ import annotations

import os
import re
import signal
import subprocess
from functools import cache
from subprocess import DEVNULL
from typing import Final

from engine.model.targets.shell_command import BASH_OPTIONS, POSIX_SHELL, Line

_BASH_PATHS: Final = ("/bin/bash", "/usr/bin/bash", "/usr/local/bin/bash")
# Bash reads ~/.bashrc if it seems to have been started over the network.
_STRICT_BASH: Final = ("--norc", *BASH_OPTIONS)
_STRICT_SUBSTITUTIONS: Final = ("-O", "inherit_errexit")
"""Applies `-e` within `$(...)`. Bash before 4.4, as on macOS, refuses the option."""
_PIPEFAIL: Final = ("-o", "pipefail")
"""BusyBox has this option, but dash only since 0.5.13."""
_FIND_STRICT_SHELL: Final = (
    f"for bash in {' '.join(_BASH_PATHS)}; do [ -x $bash ] || continue; "
    f"$bash --norc {' '.join(_STRICT_SUBSTITUTIONS)} -c : </dev/null 2>/dev/null && "
    f'set -- {" ".join(_STRICT_SUBSTITUTIONS)} "$@"; '
    f'exec $bash {" ".join(_STRICT_BASH)} "$@"; done; '
    f"{POSIX_SHELL} {' '.join(_PIPEFAIL)} -c : </dev/null 2>/dev/null && "
    f'set -- {" ".join(_PIPEFAIL)} "$@"; exec {POSIX_SHELL} -e "$@"'
)
_SHEBANG: Final = re.compile(r"#![ \t]*(/\S+)[ \t]*(.*?)[ \t\r]*\n")
"""Matches a shebang line: an interpreter and, as on Linux, at most one argument."""
_SEVERAL_WORDS: Final = re.compile(r"\S*/((ba|da|k|z)?sh [-+]|env \w)")
"""Matches the shebang lines that could only fail if several words were one argument."""
_CLOSED_PIPE_HINT: Final = (
    "a program wrote to a pipe that its reader had closed, as `| head` does; if that is intended, "
    "begin the command with `set +o pipefail;`"
)


def interpreter_of(command: Line) -> list[str]:
    """Return a script's shebang program and arguments, unless the job sets another shell."""
    shebang = _SHEBANG.match(command.run) if command.shell in ("", POSIX_SHELL) else None
    words = [*filter(None, shebang.groups())] if shebang else []
    line = " ".join(words)
    return line.split() if _SEVERAL_WORDS.match(line) else words


def local_shell(command: Line) -> list[str]:
    """Return the shell and its options for a command on this machine."""
    return [command.shell] if command.shell else [*_strict_shell()]


@cache
def _strict_shell() -> tuple[str, ...]:
    bash = next((path for path in _BASH_PATHS if os.access(path, os.X_OK)), None)
    if bash is None:
        return POSIX_SHELL, "-e", *_if_accepted([POSIX_SHELL], _PIPEFAIL)
    return bash, *_STRICT_BASH, *_if_accepted([bash, "--norc"], _STRICT_SUBSTITUTIONS)


def _if_accepted(shell: list[str], options: tuple[str, ...]) -> tuple[str, ...]:
    """Return some options if a shell of this machine has them, and otherwise none."""
    probe = [*shell, *options, "-c", ":"]
    return () if subprocess.call(probe, stdin=DEVNULL, stderr=DEVNULL, env={}) else options


def remote_shell(command: Line) -> list[str]:
    """Return the same as `local_shell` for an SSH host or an image, which may lack Bash."""
    return [command.shell] if command.shell else [POSIX_SHELL, "-c", _FIND_STRICT_SHELL, "sh"]


def closed_pipe_hint(run: str, status: int | None, output: str) -> str:
    """Return the remedy if a closed pipe seems to have failed a command, or else ""."""
    # Programs that ignore the signal, as Python does, report the error and fail in their own way.
    was_closed = status == 128 + signal.SIGPIPE or "Broken pipe" in output[-500:]
    return _CLOSED_PIPE_HINT if was_closed and "|" in run.replace("||", "") else ""
