"""State machine rules that track external runs by the heartbeat pings that they send.

    start ──► log … ──► success | fail

A success or fail ping without a start also counts as a run. A run belongs to the job's next fire
time if the proposer found that close enough. Otherwise it is an unscheduled run.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from msgspec import UNSET, UnsetType, structs

from engine.core.durations import format_duration
from engine.core.ids import Instant, execution_id
from engine.model.jobs.job import Job
from engine.model.runs.attempt_trace import attempt_trace_json
from engine.model.runs.context import first_context
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    AttemptOutcome,
    AttemptResult,
    Execution,
    Status,
    Trigger,
)
from engine.model.runs.reason import Reason
from engine.model.runs.report import AttemptReport
from engine.model.targets.heartbeat import UNREPORTED, heartbeat_of
from engine.state.messages import Accepted, Event
from engine.state.messages.executions import AttemptBegun, AttemptEnded
from engine.state.messages.pings import Ping, RecordPings, RunReported, Signal
from engine.state.rules.endings import claimable, end_execution, supersede
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.runs import new_run
from engine.state.state import State

RUN_OUTPUT_MAX: Final = 10_000
"""Maximum number of characters of a run's output to store.

The end is retained, because that is where the cause of a failure appears.
"""
_STATUS: Final = {
    AttemptOutcome.SUCCESS: Status.SUCCESS,
    AttemptOutcome.FAILED: Status.FAILED,
    AttemptOutcome.TIMEOUT: Status.FAILED,
}


@decides(RecordPings)
def record(state: State, command: RecordPings, context: Context) -> Decision:
    """Record heartbeat pings.

    Never refused. Pings are ignored if their job was deleted or now runs in the cluster.
    """
    accepted = 0
    for ping in command.pings:
        job = state.jobs.get(ping.job_id)
        if job is not None and (job.spec.runs_elsewhere or ping.signal is Signal.OVERDUE):
            accepted += 1
            at = min(ping.at_us, context.at)
            ignores_repeats = context.rules.ignores_repeated_start_pings
            if not (ignores_repeats and _is_repeated_start(state, job, ping, at)):
                yield from _apply_ping(state, job, ping, at)
    return Accepted(value=accepted)


def _apply_ping(state: State, job: Job, ping: Ping, at: Instant) -> Generator[Event]:
    run = _find_run(state, job, ping)
    if ping.signal is Signal.LOG:
        if run is not None:
            output = append_output(run.said, ping.text)
            run = structs.replace(run, said=output, report=_report(run, ping))
            yield RunReported(execution=run, text=ping.text)
    elif ping.signal is Signal.OVERDUE:
        if run is not None:
            yield from _end(job, run, ping, at)
    elif ping.signal is Signal.START:
        if run is not None and not ping.run:
            lost = structs.replace(ping, signal=Signal.OVERDUE, text="", report=UNSET)
            yield from _end(job, run, lost, at, f"another run began, and {UNREPORTED}")
        if run is None or not ping.run:  # otherwise it is a duplicate ping
            yield from _begin(state, job, ping, at, started=True)
    else:
        run = run or (yield from _begin(state, job, ping, at, started=False))
        yield from _end(job, run, ping, at)


def _is_repeated_start(state: State, job: Job, ping: Ping, at: Instant) -> bool:
    """Return whether a start ping repeats that of the open run, as a client's retry does.

    It starts a new run only if it is closer to the next fire time than to the open run's start.
    """
    run = _find_run(state, job, ping) if ping.signal is Signal.START else None
    if run is None:
        return False
    if ping.fire is None:
        return True
    due_us = ping.skip.first_us if ping.skip else ping.fire.fire_us
    return state.next_us.get(job.id) != due_us or at - run.attempt_started_us < due_us - at


def _find_run(state: State, job: Job, ping: Ping) -> Execution | None:
    """Return the open run that a ping refers to: the one with its run name, or the latest."""
    if ping.signal is Signal.OVERDUE:
        return state.executions.get(ping.execution_id)
    runs = [state.executions[key] for key in state.open_by_job.get(job.id, ())]
    runs = [run for run in runs if run.is_reported and run.run == ping.run]
    return runs[-1] if runs else None


def _begin(
    state: State, job: Job, ping: Ping, at: Instant, *, started: bool
) -> Generator[Event, None, Execution]:
    """Start an external run. If only its end was reported, its start time is unknown."""
    yield from supersede(state, ping.skip)
    fire = ping.fire
    claims = fire is not None and claimable(state, job.id, fire.generation, fire.fire_us)
    identity, due, following = ping.execution_id, at, None
    if fire is not None and claims:
        due, following = ping.due_us or fire.fire_us, fire.next_us
        identity = execution_id(job.id, fire.generation, due)
    cause = Trigger.SCHEDULE if claims else Trigger.EVENT
    run = new_run(
        state,
        job,
        identity,
        first_context(cause, job.id, identity, due, initiator=ping.sent_by),
        stores_context=bool(ping.sent_by),
        due_us=0,
        status=Status.RUNNING,
        started_us=at if started else 0,
        attempt_started_us=at,
        epoch=EXTERNAL_EPOCH,
        node=ping.source,
        run=ping.run,
        report=ping.report if started else UNSET,
    )
    yield AttemptBegun(execution=run, claimed=bool(claims), next_us=following)
    return run


def _end(job: Job, run: Execution, ping: Ping, at: Instant, error: str = "") -> Generator[Event]:
    if run.attempt_started_us > at:  # the time has been set back since the run started
        run = structs.replace(run, started_us=min(run.started_us, at), attempt_started_us=at)
    outcome, outcome_error = _evaluate_outcome(job, run, ping, at)
    error = error or outcome_error
    result = AttemptResult(
        execution_id=run.id,
        attempt=run.attempt,
        outcome=outcome,
        started_us=run.started_us,
        finished_us=at,
        error=error,
        response=append_output(run.said, ping.text),
        trace=attempt_trace_json(run, (), at - run.attempt_started_us, error),
        report=_report(run, ping),
    )
    if outcome is AttemptOutcome.FAILED and ping.signal is not Signal.FAIL:
        result = structs.replace(result, is_definite=True)  # it ended too soon to have worked
    yield AttemptEnded(execution=run, job=job, result=result)
    code = Reason.UNREPORTED if ping.signal is Signal.OVERDUE else None
    yield end_execution(job, run, _STATUS[outcome], "", at, result, code=code)


def _report(run: Execution, ping: Ping) -> AttemptReport | UnsetType:
    """Return the metrics and warnings of a run's pings so far. The latest value counts."""
    if not (run.report and ping.report):
        return run.report or ping.report
    return run.report.with_warnings(*ping.report.warnings).with_metrics(ping.report.outputs.items())


def _evaluate_outcome(
    job: Job, run: Execution, ping: Ping, at: Instant
) -> tuple[AttemptOutcome, str]:
    """Return the outcome of an external run and its error message."""
    heartbeat, took_us = heartbeat_of(job.spec), at - run.started_us
    if ping.signal is Signal.OVERDUE:
        until = f"within {heartbeat.longest}" if heartbeat else "before the job was moved here"
        return AttemptOutcome.TIMEOUT, f"{UNREPORTED} {until}"
    if ping.signal is Signal.FAIL:
        status = f"exit status {ping.exit_status}" if ping.exit_status else "it reported a failure"
        return AttemptOutcome.FAILED, status
    if heartbeat and run.started_us and took_us < heartbeat.shortest_us:
        took = format_duration(took_us // 1_000 * 1_000)
        return (
            AttemptOutcome.FAILED,
            f"it took {took}, and never takes less than {heartbeat.shortest}",
        )
    return AttemptOutcome.SUCCESS, ""


def append_output(before: str, text: str) -> str:
    """Append text to a run's output, retaining only the last `RUN_OUTPUT_MAX` characters."""
    return "\n".join(filter(None, [before, text]))[-RUN_OUTPUT_MAX:]


@evolves(RunReported)
def reported(state: State, event: RunReported) -> None:
    """Store a run with the output that it has reported so far."""
    state.executions[event.execution.id] = event.execution
