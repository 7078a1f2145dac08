"""The rule that an attempt whose outputs are incomplete has not succeeded."""

from __future__ import annotations

from msgspec import UNSET, structs

from engine.model.runs.execution import AttemptOutcome, AttemptResult


def checked_for_lost_outputs(result: AttemptResult) -> AttemptResult:
    """Return a result, which becomes a failure if it has lost outputs. A failure only warns."""
    if result.report is UNSET or not (reason := result.report.lost_outputs):
        return result
    report = structs.replace(result.report, lost_outputs="")
    if result.outcome is not AttemptOutcome.SUCCESS:
        return structs.replace(result, report=report.with_warnings(reason))
    return structs.replace(
        result,
        outcome=AttemptOutcome.FAILED,
        error=reason,
        report=report,
        is_definite=True,
        retry_after_us=None,  # a retry would repeat work that is known to be done
    )
