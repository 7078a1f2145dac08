"""Turns the results of the demo's pipeline into runs. Their times and usage are made up."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import Final, NamedTuple

from msgspec import UNSET, structs

from app.features.demo.sales_results import StepResult
from engine.core.clock import SECOND_US
from engine.core.ids import Instant, imported_execution_id, step_execution_id
from engine.dispatch.commands import Ran, order_of
from engine.dispatch.dispatcher import Request
from engine.dispatch.protocols.command import result_of_run
from engine.history.storage.run_rows import imported_by
from engine.logs.cause_search import find_cause
from engine.logs.reader import LogReader
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptResult, Execution, Part, Status, Trigger
from engine.model.runs.report import AttemptReport, LogSummary
from engine.model.workflows.workflow import step_job
from engine.state.messages.imports import RecordedRun

GAP_US: Final = 40_000
"""The time before each run starts, and between the last step and the end of its workflow."""


class Usage(NamedTuple):
    """What a step usually takes."""

    seconds: float
    cpu_share: float
    memory_mb: int


USAGE: Final = {
    "orders": Usage(31, 0.05, 190),
    "hourly": Usage(2, 0.9, 210),
    "chart": Usage(3, 0.9, 230),
}
FIRST_VERSION_USAGE: Final = USAGE | {"hourly": Usage(27, 0.98, 210)}


def night_runs(
    workflow: Job, label: str, fire_us: Instant, results: Sequence[StepResult]
) -> list[RecordedRun]:
    """Return the runs of one night's steps, followed by that of their workflow."""
    identity = imported_execution_id(label, workflow.namespace, workflow.name, fire_us)
    run = Execution(
        id=identity,
        job_id=workflow.id,
        job_version=workflow.version,
        trigger=Trigger.SCHEDULE,
        scheduled_us=fire_us,
        status=Status.RUNNING,
        started_us=fire_us + GAP_US,
        attempt_started_us=fire_us + GAP_US,
        node=imported_by(label),
    )
    steps, at_us = list[RecordedRun](), run.started_us
    for result in results:
        steps.append(_step_run(workflow, run, result, at_us + GAP_US))
        at_us = steps[-1].result.finished_us
    last = steps[-1].result
    cause_line = last.report.cause_line if last.report else ""
    ending = AttemptResult(
        execution_id=identity,
        attempt=1,
        outcome=last.outcome,
        started_us=run.started_us,
        finished_us=at_us + GAP_US,
        error=last.error and f"{results[-1].step}: {last.error}",
        reached=False,
        report=AttemptReport(cause_line=cause_line) if cause_line else UNSET,
    )
    return [*steps, RecordedRun(run, ending)]


def _step_run(workflow: Job, parent: Execution, result: StepResult, at_us: Instant) -> RecordedRun:
    job = step_job(workflow, result.step)
    assert job is not None
    run = structs.replace(
        parent,
        id=step_execution_id(parent.id, 1, result.step, -1),
        job_id=job.id,
        trigger=Trigger.WORKFLOW,
        planned_us=at_us,
        started_us=at_us,
        attempt_started_us=at_us,
        part=Part(parent.id, result.step),
        root=parent.id,
    )
    usage = (FIRST_VERSION_USAGE if workflow.version == 1 else USAGE)[result.step]
    random = Random(f"{run.scheduled_us}/{result.step}")  # noqa: S311  # not a secret
    took_us = round(usage.seconds * random.uniform(0.92, 1.08) * SECOND_US)
    ran = Ran(
        began=True,
        exit_status=int(result.has_failed),
        output=result.log,
        written=len(result.log.encode()),
        cpu_us=round(took_us * usage.cpu_share),
        memory_bytes=round(usage.memory_mb * random.uniform(0.97, 1.03) * 1e6),
        report=_with_log(result, at_us),
    )
    request = Request(execution=run, job=job)
    order = order_of(request)
    return RecordedRun(run, result_of_run(request, order, order.command, ran, at_us, took_us))


def _with_log(result: StepResult, at_us: Instant) -> AttemptReport:
    """Return a step's report with the size of its log, and the line that explains a failure."""
    if not result.log:
        return result.report
    report = structs.replace(result.report, log=LogSummary(size_bytes=len(result.log.encode())))
    if result.has_failed and (block := find_cause(LogReader.of_text(result.log, at_us))):
        return structs.replace(report, cause_line=block.text, cause_line_number=block.number)
    return report
