"""Finds the conditions and metrics whose result a redaction has changed.

They never read a secret: a worker redacts before it stores its result, and an expression could
transform a secret so that no later redaction finds it. Which secret each `***` replaced is not
recorded, so they are evaluated again with each secret in that place, and the results are compared.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from msgspec import structs

from engine.dispatch.secrets.redactor import redact_data
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.success_condition import STRING_LITERAL
from engine.model.runs.execution import WholeResponse
from engine.model.runs.redaction_marks import REDACTED
from engine.model.runs.report import AttemptReport
from engine.model.workflows.step_output import output_text, text_output

TRIED_MAX: Final = 20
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


def response_with(secret: str, whole: WholeResponse) -> WholeResponse:
    """Return a response as it was if each `***` in it stands for one secret."""
    output = output_text(whole.output)[0]
    return WholeResponse(
        headers={name: value.replace(HIDDEN, secret) for name, value in whole.headers.items()},
        body=whole.body.replace(HIDDEN, secret),
        output=text_output(output.replace(HIDDEN, secret)) if HIDDEN in output else whole.output,
    )


def possible_originals(redacted: ConditionInput, secrets: list[str]) -> Iterator[ConditionInput]:
    """Yield inputs with which a condition has the result that it may have had before redaction."""
    condition, whole, report = redacted
    if not has_redaction(whole, report):
        return
    for secret in secrets:
        outputs = {
            name: report.outputs[name].replace(HIDDEN, secret) for name in report.redacted_outputs
        }
        # A response's own asterisks are replaced too, so the condition must look for the same.
        yield ConditionInput(
            secret.join(_ASTERISKS.split(condition)),
            response_with(secret, whole),
            structs.replace(report, outputs=report.outputs | outputs),
        )
    # A phrase with several secrets, such as `schema.table`, matches once it is redacted too.
    without_secrets = STRING_LITERAL.sub(lambda text: redact_data(text[0], (*secrets,)), condition)
    if without_secrets != condition:
        yield redacted._replace(condition=without_secrets)
