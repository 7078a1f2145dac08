"""Makes the failures count that a shell with `-e` passes over.

Those are a failure before `&&`, and one in the `$(...)` of an `export`. Only plain statements are
completed. Their lines keep their numbers, and they behave as before after `set +e`.
"""

from __future__ import annotations

import re
from typing import Final

from engine.dispatch.commands.shell_outline import outline_of

_STATEMENT: Final = re.compile(r"(?:(?:&&|\|\|?)\s*|[<>]&|&>|[^;&\n])+")
_START: Final = r"\s*(?:(?:then|do|else|\{)\s+)*"
_NOT_PLAIN: Final = re.compile(
    r"\|\||[(){}]|(?:&&|\|)\s*(?:if|for|while|until|case|select|$)(?!\S)"
)
_TESTS: Final = (
    *(r"\[\[?", "!", "test", "true", "false", r"\$\w+|_+", "command -v", "hash", "type", "which"),
    *("[efz]?grep", "cmp", "diff", "ls", "stat", "findmnt", "mountpoint", "id", "getent"),
    r"(?:\S*/)?(?:is|has|should|needs)[_-]\S+",
    *("pgrep", "pidof", "pkill", "kill", "nc", "ping", "pg_isready", r"systemctl [^&]*is-\w+"),
)
_GUARD: Final = re.compile(
    rf"(?:^|&&|\|)\s*(?:sudo )?(?:\S*bin/)?(?:{'|'.join(_TESTS)})\s.*&&", re.S
)
_DECISION: Final = re.compile(r"&&\s*(?:(?:exit|return|break|continue)(?:\s+\S+)?|\w+=[\w-]*)\s*$")
"""Matches the end of a list that only acts on whether its commands have succeeded."""
_EXPORT: Final = re.compile(r"(?:^|(?<=&&))\s*(export|readonly) +((\w+)=[^\s&|<>]*)(?=\s*(?:&&|$))")
_PASS_STATUS_ON: Final = "; (exit $?)"


def with_hidden_failures_exposed(script: str) -> str:
    r"""Return a script in which `-e` also applies to lists with `&&` and to exports.

    >>> with_hidden_failures_exposed("cd /data && ./extract\n[ -f x ] && rm x\n./publish")
    'cd /data && ./extract; (exit $?)\n[ -f x ] && rm x\n./publish'
    >>> with_hidden_failures_exposed("export KEY=$(cat key); ./publish")
    'KEY=$(cat key) && export KEY; (exit $?); ./publish'
    """
    has_candidates = any(word in script for word in ("&&", "export", "readonly"))
    if not has_candidates or "PIPESTATUS" in script or (outline := outline_of(script)) is None:
        return script
    found = map(_commands_span, _STATEMENT.finditer(outline))
    spans = [(start, end) for start, end in found if start < end]
    parts, copied = [], 0
    for (start, end), following in zip(spans, [*spans[1:], None], strict=False):
        shape = outline[start:end]
        is_in_background = outline[end : end + 80].lstrip(" \t").startswith("&")
        is_status_read = following is not None and "$?" in script[slice(*following)]
        if is_in_background or is_status_read or not _must_succeed(shape):
            continue
        statement = _with_separate_exports(script[start:end], shape)
        if following and ("&&" in shape or statement != script[start:end]):
            statement += _PASS_STATUS_ON
        parts += script[copied:start], statement
        copied = end
    return "".join(parts) + script[copied:]


def _commands_span(statement: re.Match[str]) -> tuple[int, int]:
    """Return where a statement's commands are, without leading keywords and trailing spaces."""
    keywords = re.match(_START, statement[0])
    assert keywords is not None
    return statement.start() + keywords.end(), statement.start() + len(statement[0].rstrip())


def _must_succeed(shape: str) -> bool:
    """Return whether a statement is a plain list of commands, none of which is a condition."""
    is_condition = shape.startswith(("if ", "elif ", "while ", "until "))
    patterns = (_NOT_PLAIN, _GUARD, _DECISION)
    return not (is_condition or any(pattern.search(shape) for pattern in patterns))


def _with_separate_exports(statement: str, shape: str) -> str:
    """Assign before exporting, because only a plain assignment has its substitution's status."""
    for export in reversed([*_EXPORT.finditer(shape)]):
        assignment = statement[slice(*export.span(2))]
        if "$(" in assignment or "`" in assignment:
            separate = f"{assignment} && {export[1]} {export[3]}"
            statement = statement[: export.start(1)] + separate + statement[export.end() :]
    return statement
