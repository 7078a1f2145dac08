"""Warns about a command that works in the user's shell, but would not be found by a job."""

from __future__ import annotations

import os
import re
import shlex
import shutil
from collections.abc import Iterator, Mapping
from typing import Final

JOB_PATH: Final = "/usr/bin:/bin"
"""A copy of the PATH that commands get, because its module is slow to import."""
_SHELL_WORDS: Final = frozenset(
    {
        *("cd", "exec", "exit", "export", "set", "source", "eval", "command", "umask", "ulimit"),
        *("if", "for", "while", "until", "case", "trap", "read", "wait", "unset", "time", "."),
    }
)
_PLAIN_WORD: Final = re.compile(r"[\w./+-]+")
_BRING: Final = "to bring this folder along, add --code ."


def command_warnings(
    line: str, directory: str, env: Mapping[str, str], *, is_here: bool
) -> Iterator[str]:
    """Yield the warnings for a command without code. `is_here` if it runs on this machine."""
    try:
        words = shlex.split(line)
    except ValueError:
        return
    program = words[0] if words and _PLAIN_WORD.fullmatch(words[0]) else ""
    if program in _SHELL_WORDS:
        return
    # The program or its first argument, as in `python etl.py`, may be relative to this folder.
    relative = (word for word in words[:2] if not word.startswith(("/", "-")))
    if not directory and any(
        word.startswith(("./", "../")) or os.path.isfile(word) for word in relative
    ):
        yield f"the command starts in its user's home; set another with --directory, or {_BRING}"
    if not is_here:
        return
    if directory and not os.path.isdir(directory):
        yield f"the directory {directory} does not exist"
    elif program.startswith("/") or (directory and "/" in program):
        if not os.access(path := os.path.join(directory, program), os.X_OK):
            yield f"{os.path.normpath(path)} does not exist, or is not executable"
    elif program and "/" not in program:
        yield from _search_warnings(program, env.get("PATH", JOB_PATH))


def _search_warnings(program: str, path: str) -> Iterator[str]:
    found, own = shutil.which(program, path=path), shutil.which(program)
    if found is None:
        remedy = f"write {own}, or {_BRING}" if own else "write its full path"
        yield f"{program} will not be found, because a job's PATH is {path}; {remedy}"
    elif own and os.path.realpath(os.path.dirname(own)) != os.path.realpath(os.path.dirname(found)):
        yield f"the job runs {found}, but your shell runs {own}; write that path, or {_BRING}"
