"""Decrypts a run's request for sending, and keeps its sensitive values out of the result."""

from __future__ import annotations

import asyncio
from typing import Final

import msgspec
from msgspec import structs

from engine.dispatch.dispatcher import Request
from engine.dispatch.secrets.redactor import redact_data, redact_result
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Job
from engine.model.runs.change import job_with_change, opened_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.model.runs.masking import aligned, concealed_texts, paths_below, redacted_value
from engine.model.runs.sealed import Masked
from engine.model.workflows.step_output import NestedTooDeeply, parse_output
from engine.state.view import View

SEARCHED_MAX: Final = 200
"""The most sensitive texts that a response is searched for, which bounds the time for that."""


def request_to_send(view: View, run: Execution, job: Job) -> Request:
    """Return the request of a run's attempt, with its real values.

    Raises:
        Undecryptable: this node lacks the key.
    """
    change, texts = run.change, list[str]()
    if change and change.sealed:
        change, texts = opened_change(change, view.sealer(job.id))
    sensitive = tuple(texts[:SEARCHED_MAX])
    return Request(execution=run, job=job_with_change(job, change), sensitive=sensitive)


def protected_result(view: View, request: Request, result: AttemptResult) -> AttemptResult:
    """Redact a result. A step's output is encrypted instead, because later steps need all of it."""
    run, texts = request.execution, request.sensitive
    is_output = request.stores_output and result.outcome is AttemptOutcome.SUCCESS
    parent = view.execution(run.part.run) if run.part and is_output and not result.lease else None
    if run.part is None or parent is None or (workflow := view.sent_by(parent)) is None:
        return redact_result(result, texts)
    output = result.output or result.response
    stored, found = stored_output(view, workflow, run.part.node, output, run.part.item, texts)
    if stored == output and not texts:
        return result
    result = redact_result(result, (*texts, *found[:SEARCHED_MAX]))
    response = HIDDEN if len(found) > SEARCHED_MAX else result.response
    return structs.replace(result, output=stored, response=response)


async def reported_result(view: View, request: Request, result: AttemptResult) -> AttemptResult:
    """Check and redact a result that a worker or a target has reported through the API."""
    if request.checks_response:
        from engine.dispatch.response_check import checked_result  # few jobs need it

        result = await asyncio.to_thread(checked_result, request, result)
    return protected_result(view, request, result)


def stored_output(
    view: View, workflow: Job, step: str, output: str, item: int = -1, sent: tuple[str, ...] = ()
) -> tuple[str, list[str]]:
    """Return the stored form of a step's output, and the sensitive texts in it.

    `item` is the index of a fan-out entry, and `sent` has the sensitive texts of its request.
    """
    paths = paths_below(view.sensitive_paths(workflow), "steps", step, "output")
    paths = paths_below(paths, item) if item >= 0 else paths
    redacted, sealer = redact_data(output, sent), view.sealer(workflow.id)
    if (not paths and redacted == output) or not sealer.is_enabled:
        return output, []
    try:
        value, shown = parse_output(output), parse_output(redacted)
    except NestedTooDeeply:  # no step can read it
        return redacted, []
    masked = Masked(value, aligned(value, redacted_value(shown, paths) if paths else shown))
    if not masked.is_sensitive:
        return output, []
    return msgspec.json.encode(sealer.seal(masked)).decode(), [*concealed_texts(*masked)]
