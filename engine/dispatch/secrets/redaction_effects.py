"""Finds the conditions and metrics whose result a redaction has changed.

They never read a secret: a worker redacts before it stores its result, and an expression could
transform a secret so that no later redaction finds it. Which secret each `***` replaced is not
recorded, so they are evaluated again with the secrets in those places, to compare the results.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import cycle, product
from typing import Final, NamedTuple

from msgspec import structs

from engine.model.credentials.redaction import HIDDEN
from engine.model.runs.execution import WholeResponse
from engine.model.runs.redaction_marks import REDACTED
from engine.model.runs.report import AttemptReport
from engine.model.workflows.step_output import output_text, text_output

TRIED_MAX: Final = 20
SEQUENCES_MAX: Final = 125
_ONE_LINE: Final = re.compile(r".{4,200}")
_ASTERISKS: Final = re.compile(r"\*\*\*|(?:\\+\*|\[\*\]){3}")
"""Matches three asterisks in an expression, also as a regular expression writes them."""


class ConditionInput(NamedTuple):
    """A success condition, and what it reads."""

    condition: str
    whole: WholeResponse
    report: AttemptReport


def secrets_to_try(secrets: Iterable[str]) -> list[str]:
    """Return the secrets that a condition or a pattern could match: no documents or key files."""
    return [*dict.fromkeys(filter(_ONE_LINE.fullmatch, map(str.strip, secrets)))][:TRIED_MAX]


def has_redaction(whole: WholeResponse, report: AttemptReport) -> bool:
    """Return whether a secret was replaced in anything that a condition reads."""
    return whole.is_redacted or REDACTED in whole.output or bool(report.redacted_outputs)


def restored(text: str, secrets: Sequence[str]) -> str:
    """Return a text in which the secrets take turns to replace each `***`.

    >>> restored("***:*** is down, says ***", ["db", "5432"])
    'db:5432 is down, says db'
    """
    turns = cycle(secrets)
    return re.sub(re.escape(HIDDEN), lambda _: next(turns), text)


def response_with(secrets: Sequence[str], whole: WholeResponse) -> WholeResponse:
    """Return a response as it may have been before its redaction."""
    output = output_text(whole.output)[0]
    return WholeResponse(
        headers={name: restored(value, secrets) for name, value in whole.headers.items()},
        body=restored(whole.body, secrets),
        output=text_output(restored(output, secrets)) if HIDDEN in output else whole.output,
    )


def possible_originals(redacted: ConditionInput, secrets: list[str]) -> Iterator[ConditionInput]:
    """Yield inputs with which a condition has the result that it may have had before redaction."""
    condition, whole, report = redacted
    if not has_redaction(whole, report):
        return
    # A response's own asterisks are replaced too, so the condition must look for the same.
    around_asterisks = _ASTERISKS.split(condition)
    marks = max(whole.body.count(HIDDEN), whole.output.count(HIDDEN))
    for turns in _sequences(secrets, 1 if len(around_asterisks) > 1 else marks):
        outputs = {name: restored(report.outputs[name], turns) for name in report.redacted_outputs}
        yield ConditionInput(
            turns[0].join(around_asterisks),
            response_with(turns, whole),
            structs.replace(report, outputs=report.outputs | outputs),
        )
    for number in filter(str.isdecimal, secrets):  # in JSON, the redaction has made it a string
        body, output = (
            text.replace(f'"{HIDDEN}"', number)
            for text in (whole.body, output_text(whole.output)[0])
        )
        output = text_output(output) if REDACTED in whole.output else whole.output
        yield redacted._replace(whole=structs.replace(whole, body=body, output=output))


def _sequences(secrets: list[str], marks: int) -> Iterator[tuple[str, ...]]:
    """Return the orders in which secrets may follow each other, as in `user@host:port`."""
    lengths = (n for n in (3, 2) if n <= marks and len(secrets) ** n <= SEQUENCES_MAX)
    return product(secrets, repeat=next(lengths, 1))
