"""Reads what a message reports about a run."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import structlog

from app.features.changes.comparison import find_changes
from app.features.executions.queries import load_execution
from app.features.logs.new_lines import find_new_lines
from app.features.notifications.excerpts import (
    HISTORY_WAIT_S,
    one_line,
    output_tail,
    recorded_output,
    shown_command,
    shown_url,
    visible_lines,
)
from app.node.services import Services
from engine.core.ids import ExecutionId
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.workflow_steps import run_of
from engine.model.credentials.literal_secrets import literal_secrets
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.coverage import dates_of_run
from engine.model.jobs.job import TEMPLATE_TAG
from engine.model.runs.cause import LOG_METHODS
from engine.model.runs.context import RunContext
from engine.model.runs.sealed import shown_inputs
from engine.model.workflows.workflow import is_step
from engine.timing.periods import Dates

COMPARISON_S: Final = 5.0
"""How long the search for new log lines, and that for changes, may each delay a message."""
CHANGES_MAX: Final = 2
INPUT_MAX: Final = 200
log = structlog.get_logger(__name__)


class RunFacts(NamedTuple):
    """The redacted facts about a run. Webhooks receive them under these names.

    Attributes:
        host: the SSH server, worker or node that ran it.
        date: the local date of the work, which a repair keeps. A step has its workflow's.
        entry: its index in the fan-out of the workflow's `step`.
        output: the end of its output or response.
        new_lines: the last of the log lines that recent successful runs did not have.
        changes: for a failure, its likeliest changes since the last success, each as a sentence.
        unchanged: what is as it was then.
        excerpt: all the output that the run stores, which only an email has room for.
    """

    job: str = ""
    host: str = ""
    user: str = ""
    command: str = ""
    url: str = ""
    date: str = ""
    timezone: str = ""
    inputs: dict[str, Any] = {}  # noqa: RUF012  # never changed
    step: str = ""
    entry: int | None = None
    output: str = ""
    new_lines: str = ""
    changes: tuple[str, ...] = ()
    unchanged: tuple[str, ...] = ()
    excerpt: str = ""


async def read_run_facts(services: Services, run_id: ExecutionId) -> RunFacts:
    """Return the facts about an open or finished run. It blocks, so give it its own event loop."""
    services.history.wait_for(services.view.applied_index, HISTORY_WAIT_S)
    run = await load_execution(services, run_id)
    if run is None:
        return RunFacts()
    open_run = services.view.execution(run_id)
    part = open_run.part if open_run else run_of(services.history, run_id)
    context = _context(services, part.run if part and is_step(run["job_id"]) else run_id)
    # The expressions of a skipped run were never evaluated.
    request = (run["status"] != "skipped" and run["request"]) or {"url": "", "method": ""}
    inputs = shown_inputs(context.inputs)
    has_unredacted_values = inputs and not services.view.sealer(run["job_id"]).is_enabled
    if has_unredacted_values:
        # Without a cipher, sensitive values are stored without a redacted copy.
        inputs, request = {}, {"url": "", "method": request["method"]}
    options, target = request.get("options") or {}, urlsplit(shown_url(request["url"]))
    server = target.netloc or target.path.partition("/")[0]  # or the name of its connection
    has_url = (target.netloc or options) and target.scheme not in ("command", "ssh")
    new_lines = []
    if run["status"] == "failed" and request["method"] in LOG_METHODS:
        with suppress(TimeoutError):
            found = await asyncio.wait_for(find_new_lines(services, run_id), COMPARISON_S)
            new_lines = found["lines"] if found["state"] == "complete" else []
    is_compared = run["status"] in ("failed", "unknown") and not has_unredacted_values
    changes, unchanged = await _changes(services, run_id) if is_compared else ((), ())
    zone = context.timezone or run["timezone"] or "UTC"
    job = services.view.job(run["job_id"])
    dates = dates_of_run(job, context) if job else Dates(context.covers, zone)
    return RunFacts(
        job=f"{run['namespace']}/{run['job_name']}",
        host=server if target.scheme == "ssh" else run["node_id"],
        user=options.get("user", ""),
        # The script of a template begins with its libraries, which say nothing about the run.
        command=""
        if job and TEMPLATE_TAG in job.spec.tags
        else shown_command(options.get("run", "")),
        url=target.geturl() if has_url else "",
        date=str(dates.date_of(context.fire_us, context.original_us)) if context.fire_us else "",
        timezone=zone,
        inputs={name: _input(name, value) for name, value in inputs.items()},
        step=part.node if part else "",
        entry=part.item if part and part.item >= 0 else None,
        output=output_tail(recorded_output(run["attempts_detail"])),
        excerpt=visible_lines(recorded_output(run["attempts_detail"])),
        new_lines=output_tail("\n".join(line["text"] for line in new_lines)),
        changes=changes,
        unchanged=unchanged,
    )


async def _changes(
    services: Services, run_id: ExecutionId
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the likeliest changes and what is unchanged, unless that takes too long."""
    try:
        found = await asyncio.wait_for(find_changes(services, run_id), COMPARISON_S)
    except Exception:  # the message must keep its other facts
        log.warning("a run's changes were left out of its message", run=run_id, exc_info=True)
        return ("The comparison is missing here. Open the run to see it.",), ()
    changes = (
        change
        for change in found["changes"]
        # The message has the run's own status and new lines already.
        if change["aspect"] != "response"
        and all(line["execution_id"] != run_id for line in change["lines"])
    )
    sentences = (f"{change['text']} ({change['aspect']})" for change in changes)
    return tuple(map(one_line, sentences))[:CHANGES_MAX], tuple(found["unchanged"])


def _context(services: Services, run_id: ExecutionId) -> RunContext:
    if run := services.view.execution(run_id):
        return run.full_context
    return contexts_of(services.history, [run_id]).get(run_id, RunContext())


def _input(name: str, value: Any) -> Any:
    if any(literal_secrets({name: value})):
        return HIDDEN
    return value if len(str(value)) <= INPUT_MAX else f"{str(value)[:INPUT_MAX]}…"
