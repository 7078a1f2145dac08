"""Handles expressions in container arguments, where a value must stay a single argument."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping
from typing import Any, Final

from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import EXPRESSION
from engine.model.validation.texts import texts_in

_ARGUMENT_FIELDS: Final = ("entrypoint", "command", "args")
"""The fields that together make up the arguments of a container, in order."""
_SHELLS: Final = frozenset({"sh", "ash", "bash", "dash", "ksh", "zsh", "pwsh", "powershell"})
_SCRIPT_FLAG: Final = re.compile(r"-[a-z]*c[a-z]*", re.IGNORECASE)
"""Matches a shell option that introduces a script, such as `-c`, `-ec` or `-Command`."""
_TAKES_ARGUMENT: Final = re.compile(r"[-+][a-z]*o", re.IGNORECASE)
"""Matches a shell option that takes an argument, such as the `-eo` of `-eo pipefail`."""


def split_line(line: str) -> list[str]:
    """Split a command line into arguments without splitting its expressions.

    >>> split_line("greet --name ${{ inputs['first name'] }} 'a b'")
    ['greet', '--name', "${{ inputs['first name'] }}", 'a b']

    Raises:
        ExpressionError: the quotation marks outside its expressions are unbalanced.
    """
    expressions = (match[0] for match in EXPRESSION.finditer(line))
    try:
        words = shlex.split(EXPRESSION.sub("\0", line))  # no valid line contains NUL
    except ValueError:
        reason = "a quotation mark in a command line is closed only inside an expression"
        raise ExpressionError(reason) from None
    return [re.sub("\0", lambda _: next(expressions), word) for word in words]


def shell_scripts(options: Any, field: str = "") -> Iterator[tuple[str, str]]:
    """Yield the field path and text of each argument that a shell would run as a script.

    Nested options are searched at any depth.

    >>> list(shell_scripts({"command": ["/bin/sh", "-ec"], "args": ["echo $0", "a"]}))
    [('args.0', 'echo $0')]
    """
    prefix = field and f"{field}."
    if isinstance(options, Mapping):
        yield from _script_of(
            [
                argument
                for name in _ARGUMENT_FIELDS
                for argument in texts_in(options.get(name), prefix + name)
            ]
        )
    if isinstance(options, Mapping | list):
        for key, child in options.items() if isinstance(options, Mapping) else enumerate(options):
            yield from shell_scripts(child, f"{prefix}{key}")


def _script_of(arguments: list[tuple[str, str]]) -> Iterator[tuple[str, str]]:
    in_shell, expects_script, previous = False, False, ""
    for field, word in arguments:
        if not in_shell:
            in_shell = word.rpartition("/")[2] in _SHELLS
        elif word.startswith(("-", "+")):
            expects_script = expects_script or bool(_SCRIPT_FLAG.fullmatch(word))
        elif not _TAKES_ARGUMENT.fullmatch(previous):
            if expects_script:
                yield field, word
            in_shell = expects_script = False
        previous = word
