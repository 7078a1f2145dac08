"""Puts a secret back in place of `***`, to find the results that depend on its redaction.

Conditions and metrics read a response that is already redacted, often on another machine. Which
secret each `***` stands for is not known, so these responses only show that a result is in doubt.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from engine.model.credentials.redaction import HIDDEN
from engine.model.runs.execution import WholeResponse
from engine.model.workflows.step_output import output_text, text_output

TRIED_MAX: Final = 20
_WORD: Final = re.compile(r"""[^\s"\\]{4,200}""")
_ASKS_FOR_ASTERISKS: Final = re.compile(r"\*\*\*|\\\*|\[\*\]")


def stand_ins(secrets: Iterable[str]) -> list[str]:
    """Return the secrets that a condition or a pattern could match: no documents or key files."""
    return [*dict.fromkeys(filter(_WORD.fullmatch, map(str.strip, secrets)))][:TRIED_MAX]


def asks_for_asterisks(expression: str) -> bool:
    """Return whether a condition or a pattern is about a response's own asterisks."""
    return _ASKS_FOR_ASTERISKS.search(expression) is not None


def response_with(secret: str, whole: WholeResponse) -> WholeResponse:
    """Return a response as it was if each `***` in it stands for one secret."""
    output = output_text(whole.output)[0]
    return WholeResponse(
        headers={name: value.replace(HIDDEN, secret) for name, value in whole.headers.items()},
        body=whole.body.replace(HIDDEN, secret),
        output=text_output(output.replace(HIDDEN, secret)) if HIDDEN in output else whole.output,
    )
