"""Recognizes the guards that a crontab line begins with, as in `test -x program && program`.

A guard that ends a line is no failure, but has the same exit status as many failing programs. It is
therefore given a status of its own, which leaves the meaning of the line unchanged.
"""

from __future__ import annotations

import re
from typing import Any, Final

GUARD_STATUS: Final = 199
_WORDS: Final = (
    r"""(?:[^;&|\n'"`#(){}\\]|\\.|>&\d|'[^']*'|"[^"\\]*"|`[^`]*`|\$\([^()]*\)|\$\{\w+\})"""
)
_GUARD: Final = re.compile(
    rf"\s*((?:! )?(?:cd|(?:/usr)?(?:/bin/)?test|\[|command -v|which|type) {_WORDS}{{1,500}})&&"
)
_SHELLS: Final = ("/sh", "/bash", "/dash", "/ash", "/ksh", "/zsh")


def with_marked_guards(options: dict[str, Any]) -> dict[str, Any]:
    """Return a command's options, with its leading guards made to fail with `GUARD_STATUS`.

    >>> with_marked_guards({"run": "test -x sync && sync"})
    {'run': '{ test -x sync  || (exit 199); } && sync'}
    """
    marked, rest = "", options["run"]
    while options.get("shell", "/bin/sh").endswith(_SHELLS) and (guard := _GUARD.match(rest)):
        if guard[1].count("(") != guard[1].count(")"):  # the && is within a substitution
            break
        is_test = not guard[1].startswith("cd ")
        marked += f"{{ {guard[1]} || (exit {GUARD_STATUS}); }} &&" if is_test else guard[0]
        rest = rest[guard.end() :]
    return options if "$?" in rest else options | {"run": marked + rest}
