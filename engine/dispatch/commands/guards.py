"""Recognizes where a crontab line may end early on purpose, as in `test -x program && program`.

Such an end is no failure, but has the same exit status as many failing programs. It is therefore
given a status of its own, which leaves the meaning of the line unchanged. Guards are tests of the
shell. Conditions are programs, and count only for a command that is `conditional`.
"""

from __future__ import annotations

import re
from typing import Any, Final

GUARD_STATUS: Final = 199
CONDITION_STATUS: Final = 198
_WORDS: Final = (
    r"""(?:[^;&|\n'"`#(){}\\]|\\.|>&\d|'[^']*'|"[^"\\]*"|`[^`]*`|\$\([^()]*\)|\$\{\w+\})"""
)
_FOLDER: Final = r"(?:/usr)?(?:/s?bin/)?"
_GUARD: Final = re.compile(
    rf"\s*((?:! )?(?:cd|(?:/usr)?(?:/bin/)?test|\[|command -v|which|type) {_WORDS}{{1,500}})&&"
)
_CHECKS: Final = (
    *("findmnt", "grep", "mountpoint", "nc -z", "on_ac_power", "pg_isready", "pgrep", "pidof"),
    *("ping", r"systemctl (?:-q |--quiet )?is-\w+"),
)
_CHECK: Final = rf"\s*((?:! )?{_FOLDER}(?:{'|'.join(_CHECKS)})\b{_WORDS}{{1,500}})&&"
_LOCK: Final = (
    rf"\s*(?:{_FOLDER}(?:nice|ionice)(?: +-\w+(?: +\d+)?)* +)*{_FOLDER}flock"
    r"(?=(?: +-\S+)*? +(?:-[a-z]*[nw]\d*|--nb|--nonblock(?:ing)?|--wait|--timeout)\b)"
    r"(?!.* (?:-E|--conflict-exit-code))"
)
_FINAL_GREP: Final = rf"((?:{_WORDS}{{1,500}}\|){{1,20}})\s*({_FOLDER}[ef]?grep {_WORDS}{{1,500}})"
_SHELLS: Final = ("/sh", "/bash", "/dash", "/ash", "/ksh", "/zsh")


def with_marked_guards(options: dict[str, Any], *, is_conditional: bool = False) -> dict[str, Any]:
    """Return a command's options, with its guards and conditions given their own statuses.

    >>> with_marked_guards({"run": "test -x sync && sync", "shell": "/bin/sh"})["run"]
    '{ test -x sync  || (exit 199); } && sync'
    >>> with_marked_guards({"run": "flock -n lock sync"}, is_conditional=True)["run"]
    'flock -E 198 -n lock sync'
    """
    # In the default shell, any failure counts unless the command says that it is conditional.
    shell = options.get("shell") or ("/bash" if is_conditional else "")
    if not shell.endswith(_SHELLS):
        return options
    marked, rest = "", options["run"]
    while leading := _GUARD.match(rest) or (re.match(_CHECK, rest) if is_conditional else None):
        command = leading[1]
        if command.count("(") != command.count(")"):  # the && is within a substitution
            break
        status = GUARD_STATUS if leading.re is _GUARD else CONDITION_STATUS
        is_test = not command.startswith("cd ")
        marked += f"{{ {command} || (exit {status}); }} &&" if is_test else leading[0]
        rest = rest[leading.end() :]
    if "$?" in rest:  # the line reads a status itself
        return options
    return options | {"run": marked + (_with_marked_end(rest) if is_conditional else rest)}


def _with_marked_end(command: str) -> str:
    """Mark a lock that is taken, or else a final grep that finds nothing."""
    if lock := re.match(_LOCK, command):
        return f"{lock[0]} -E {CONDITION_STATUS}{command[lock.end() :]}"
    if grep := re.fullmatch(_FINAL_GREP, command):
        return f"{grep[1]} {{ {grep[2]} || exit $(($? == 1 ? {CONDITION_STATUS} : $?)); }}"
    return command


def has_condition(options: dict[str, Any]) -> bool:
    """Return whether `conditional` has an effect on a command."""
    return with_marked_guards(options, is_conditional=True) != with_marked_guards(options)
