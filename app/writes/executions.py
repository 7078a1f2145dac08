"""Triggers, replays and cancels runs on request."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from datetime import datetime
from functools import partial
from typing import Any, Final

from msgspec import UNSET, structs

from app.writes.followed_jobs import check_has_line
from app.writes.policies import REQUEST_WARNINGS, Policies, PolicyViolationError, add_warning
from app.writes.proposer import Proposer
from app.writes.refused import Refused, known_job, needs_upstream_outputs, values_not_stored
from app.writes.run_previews import deviation_of
from app.writes.step_approvals import check_approver, check_mark
from app.writes.unkept_files import why_mark_loses_files
from engine.core.clock import from_datetime, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, JobId, requested_execution_id
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import Work
from engine.model.jobs.job import Job
from engine.model.pause_document import describe_pause
from engine.model.runs.change import job_with_change, opened_change
from engine.model.runs.change_document import parse_change
from engine.model.runs.context import Deviation, RunContext, first_context
from engine.model.runs.execution import Change, Execution, Status, Trigger
from engine.model.runs.inputs import takes_values, unread_inputs
from engine.model.runs.outcome import Outcome
from engine.model.runs.sealed import Masked, is_sealed
from engine.model.runs.trace_context import valid_traceparent
from engine.model.runs.work import WorkRecord
from engine.model.validation.texts import map_texts
from engine.model.workflows.checkpoint import Checkpoint, StepMark
from engine.model.workflows.workflow import is_step
from engine.scheduler.preparation import request_of
from engine.scheduler.run_values import completed_context, masked_input
from engine.state.messages.executions import CancelExecution, MarkRunDone, TriggerJob
from engine.state.messages.workflows import AnswerStep, MarkStep
from engine.state.state import REQUESTS_MAX
from engine.state.view import View

FindExecution = Callable[[str], dict[str, Any] | None]
FindContexts = Callable[[Collection[str]], Mapping[str, RunContext]]
FindWork = Callable[[JobId, RunContext], WorkRecord | None]
_SEARCH_MARGIN: Final = 1_000
"""Number of Raft log entries that may be added while the history is being searched."""


class Executions:
    """Write operations on runs.

    Args:
        proposer: proposes the commands.
        view: the state with the jobs and unfinished runs.
        find: returns a finished run by ID from this node's history.
        find_contexts: returns the contexts of finished runs from that history.
        find_work: returns the outcome of a job's work from that history.
        found_upto: waits briefly for a log entry, and returns the index up to which that history is
            written.
        policies: decide what may run.
        level: the log format level that all nodes support.
        now_us: returns the time that a proposal would get.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        find: FindExecution,
        find_contexts: FindContexts,
        find_work: FindWork,
        found_upto: Callable[[int], int],
        policies: Policies,
        now_us: Callable[[], Instant],
    ):
        self._now_us = now_us
        self._proposer = proposer
        self._view = view
        self._find = find
        self._find_contexts = find_contexts
        self._find_work = find_work
        self._found_upto = found_upto
        self._policies = policies

    async def trigger(
        self,
        ref: str,
        *,
        actor: str,
        request_id: str,
        inputs: Mapping[str, Any] | None = None,
        version: int = 0,
        traceparent: str | None = None,
    ) -> Execution:
        """Run a job now. `inputs` are for a workflow, or for expressions in the job's request.

        During a canary rollout, the previous version runs unless `version` selects the new one. The
        run's trace links to `traceparent`, once all nodes can store it.

        Raises:
            InvalidDocument: an input is invalid, or the job does not read it.
            Refused: the job does not exist, is already running and forbids overlap, or is denied by
                a policy.
        """
        job = known_job(self._view, ref)
        canary = self._view.canary(job.id)
        if version and not (canary.base if canary else job.version) <= version <= job.version:
            message = f"version {version} of {job.name} is not active, so it cannot be run"
            raise Refused(
                "CONFLICT",
                message,
                (Problem("version", message, "roll back to that version first"),),
            )
        job = self._view.requested_version(job, version)
        command = TriggerJob(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, request_id),
            version=self._canary_version(job),
            traceparent=valid_traceparent(traceparent),
            inputs=await self._stored_inputs(job, inputs or {}),
        )
        return await self._start(command, actor, request_id)

    async def restart(
        self,
        checkpoint: Checkpoint,
        *,
        overrides: Mapping[str, Any] | None = None,
        planned_at: tuple[Instant, int] | None = None,
        force: bool,
        actor: str,
        request_id: str,
    ) -> Execution:
        """Resume a finished workflow run as a new run.

        Args:
            checkpoint: the finished run, and the work that is not repeated.
            overrides: the inputs that change. One that is UNSET gets its default again.
            planned_at: the `repair_position` before the history was read for the checkpoint.
            force: whether to resume a run that was resumed before.
            actor: the caller.
            request_id: the idempotency ID of the request.

        Raises:
            InvalidDocument: the inputs are invalid.
            Refused: for the same reasons as in `trigger`.
        """
        job, command = await self._repeat(checkpoint.run, request_id)
        for node, mark in checkpoint.marks.items():
            if not mark.is_inherited:
                marking = MarkStep(job_id=job.id, run=checkpoint.run, node=node, mark=mark)
                self._proposer.check(marking, actor)
                check_mark(self._view, job, node, actor)
        command = await self._with_overrides(job, command, overrides or {})
        command = structs.replace(
            command, planned_at=planned_at, checkpoint=checkpoint, force=force
        )
        return await self._start(command, actor, request_id)

    async def check_restart(self, run: str, overrides: Mapping[str, Any], *, actor: str) -> None:
        """Check the caller's permissions and inputs as `restart` does, without starting a run."""
        job, command = await self._repeat(run, "preview")
        command = await self._with_overrides(job, command, overrides)
        self._proposer.check(command, actor)
        await asyncio.to_thread(self._request, job, command)

    async def _with_overrides(
        self, job: Job, command: TriggerJob, overrides: Mapping[str, Any]
    ) -> TriggerJob:
        assert command.repeats is not None
        given = {name: value for name, value in overrides.items() if value is not UNSET}
        earlier = command.repeats.inputs
        kept = {name: earlier[name] for name in earlier if overrides.get(name) is not UNSET}
        context = structs.replace(command.repeats, inputs=kept)
        inputs = await self._stored_inputs(job, given)
        return structs.replace(command, repeats=context, inputs=inputs)

    async def answer_step(
        self, run: str, node: str, *, is_approved: bool, note: str, actor: str, request_id: str
    ) -> None:
        """Approve or reject a workflow step that is waiting for approval.

        Raises:
            Refused: no unfinished run has the step, the step is not waiting for approval, or the
                caller is not one of its approvers.
        """
        progress = self._view.flow(run)
        if progress is not None:
            check_approver(self._view, progress.workflow, node, actor)
        command = AnswerStep(run=run, node=node, is_approved=is_approved, note=note)
        await self._proposer.propose(command, actor, request_id)

    async def mark_step(
        self, workflow: Job, run: str, node: str, mark: StepMark, *, actor: str, request_id: str
    ) -> None:
        """Mark a step as done or skipped in an open run of this version of a workflow.

        Raises:
            Refused: the step is not open or failed, or marking it would bypass an approval.
        """
        check_mark(self._view, workflow, node, actor)
        command = MarkStep(job_id=workflow.id, run=run, node=node, mark=mark)
        await self._proposer.propose(command, actor, request_id)

    async def replay(
        self,
        execution_id: str,
        *,
        actor: str,
        request_id: str,
        change: Any = None,
        run_anyway: bool = True,
    ) -> Execution:
        """Run a job again with the fire time, inputs and events of an earlier run.

        Args:
            execution_id: the ID of the original run.
            actor: the caller.
            request_id: the idempotency ID of the request.
            change: a document with changes to the job's request for this replay only, or None.
            run_anyway: whether to repeat work that is done or being done.

        Raises:
            InvalidDocument: the change is invalid.
            Refused: the run or its job is unknown, the job forbids overlap, or a policy denies the
                run.
        """
        _, command = await self._repeat(execution_id, request_id, change)
        command = structs.replace(command, only_if_undone=not run_anyway)
        return await self._start(command, actor, request_id)

    async def preview(self, job: Job) -> Job:
        """Return a job with the request that a manual run without inputs would send."""
        command = TriggerJob(job_id=job.id, execution_id=requested_execution_id(job.id, "preview"))
        return job_with_change(job, await asyncio.to_thread(self._request, job, command))

    async def preview_replay(self, execution_id: str, change: Any) -> tuple[Job, Change | None]:
        """Return the job version that `replay` would run, and how its request would differ."""
        job, command = await self._repeat(execution_id, "preview", change)
        return job, await asyncio.to_thread(self._request, job, command)

    async def mark_done(self, execution_id: str, *, note: str, actor: str, request_id: str) -> str:
        """Declare the work of an unsuccessful run to be done, and return the ID of that record.

        Raises:
            Refused: the run is unknown, has not ended, or its work is done or being repeated.
        """
        job, repeat = await self._repeat(execution_id, request_id)
        finished = await asyncio.to_thread(self._find, execution_id)
        if finished is None or finished["status"] == Status.SUCCESS:
            message = f"run {execution_id} has {'succeeded' if finished else 'not ended'}"
            raise Refused("CONFLICT", f"{message}, so it cannot be marked as done")
        if (fires := finished["fires"]) > 1:
            message = (
                f"{execution_id} stands for {fires:,} fire times; use chronosctl repair --mark-done"
            )
            raise Refused("CONFLICT", message)
        if self._proposer.earlier_result(request_id) is None and await asyncio.to_thread(
            self._is_done, repeat
        ):
            raise Refused("CONFLICT", f"run {execution_id} is already done")
        if reason := why_mark_loses_files(self._view, job, execution_id):
            raise Refused("CONFLICT", f"run {execution_id} cannot be marked as done: {reason}")
        assert repeat.repeats is not None
        command = MarkRunDone(
            job_id=job.id,
            run=execution_id,
            ended_us=from_datetime(datetime.fromisoformat(finished["completed_at"])),
            repeats=repeat.repeats,
            execution_id=repeat.execution_id,
            note=note,
        )
        await self._proposer.propose(command, actor, request_id)
        return command.execution_id

    async def _stored_inputs(self, job: Job, inputs: Mapping[str, Any]) -> dict[str, Any]:
        """Encrypt the sensitive ones of a caller's inputs, before they reach the Raft log."""
        if inputs:
            from engine.model.jobs.inputs_document import check_value_limits  # few runs have any

            check_value_limits(inputs, "inputs")
        sealer, stored = self._view.sealer(job.id), {}
        for name, value in inputs.items():
            self._check_not_redacted(job, name, value)
            given = masked_input(self._view, job, name, Masked(value, value))
            if sealer.cipher and sealer.is_enabled and (given.is_sensitive or is_sealed(value)):
                await sealer.cipher.ready()
            stored[name] = sealer.seal(given)
        return stored

    def _check_not_redacted(self, job: Job, name: str, value: Any) -> None:
        """Refuse an input that has `***` where a run shows it in place of a sensitive value."""
        filled = map_texts(value, lambda _, text: text.replace(HIDDEN, "value"), "")
        shown = masked_input(self._view, job, name, Masked(filled, filled)).shown
        if filled != value and shown == value:
            hint = "give the real value, or rerun the run that had it"
            raise InvalidDocument([Problem(f"inputs.{name}", f"is redacted ({HIDDEN})", hint)])

    async def _repeat(
        self, run: str, request_id: str, change: Any = None
    ) -> tuple[Job, TriggerJob]:
        """Return the command that repeats a run, and the job version that it runs."""
        job_id, version, context = await asyncio.to_thread(self._original, run)
        job = self._view.requested_version(known_job(self._view, job_id), version)
        if is_step(job.id):
            raise Refused(
                "NOT_FOUND", f"{job.name} is a step, not a job; resume its workflow's run"
            )
        return job, TriggerJob(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, request_id),
            trigger=Trigger.REPLAY,
            replay_of=run,
            repeats=context,
            version=self._canary_version(job),
            change=None if change is None else parse_change(change, job),
        )

    def _original(self, run: str) -> tuple[JobId, int, RunContext]:
        """Return the job, version and context of an open or finished run."""
        if active := self._view.execution(run):
            context, progress = active.full_context, self._view.flow(run)
            if not active.context:  # it may have started below level 5
                inputs = progress.inputs if progress else {}
                context = structs.replace(context, inputs=inputs, is_partial=bool(active.change))
            return active.job_id, active.job_version, context
        finished, contexts = self._find(run), self._find_contexts([run])
        if finished is None or run not in contexts:
            raise Refused("NOT_FOUND", f"there is no execution {run}")
        return finished["job_id"], finished["job_version"], contexts[run]

    def _context(self, job: Job, command: TriggerJob) -> RunContext:
        if command.repeats:
            return command.repeats
        upstream = self._view.upstream_outputs(job) if job.spec.reads_upstream else {}
        return first_context(
            command.trigger, job.id, command.execution_id, self._now_us(), upstream=upstream
        )

    def _is_done(self, command: TriggerJob) -> bool:
        work = self._find_work(command.job_id, command.repeats) if command.repeats else None
        return work is not None and work.outcome is Outcome.SUCCEEDED

    def _compared_with_work(self, job: Job, command: TriggerJob) -> TriggerJob:
        """Add how a run relates to its job's earlier work, and warn about what may surprise."""
        warn = partial(add_warning, "job", (job.namespace, job.name), "id")
        if job.spec.is_workflow and (pause := self._view.pause_at(job, self._now_us())):
            warn(f"its steps wait until the workflow is resumed: {describe_pause(pause)}")
        if command.repeats:
            if (was_done := self._is_done(command)) and command.only_if_undone:
                reason = f"the work of run {command.replay_of} is already done"
                raise Refused(
                    "CONFLICT",
                    reason,
                    (Problem("run_anyway", reason, "set run_anyway to do it again"),),
                )
            if was_done:
                warn("this work had already succeeded, and is done a second time")
            if was_done and self._view.waited_for_by(job.id):
                warn(
                    "the work that depends on it will be out of date; to redo that, use "
                    f"chronosctl repair {job.namespace}/{job.name} --downstream"
                )
            return structs.replace(command, was_done=was_done)
        # The run repeats nothing, so it is a manual one. The user may take it for a repair.
        manual = self._context(job, command).with_inputs(command.inputs)
        latest_us = self._view.fires(job).last_before(manual.fire_us + 1) or 0
        deviation = deviation_of(self._view, job, manual, latest_us) if latest_us else None
        if job.spec.covers and job.spec.has_schedule:
            day = job.dates.date_of(manual.fire_us)
            if deviation is Deviation.INPUTS:
                warn(f"it runs for {day} with other inputs, so that period keeps its result")
            else:
                warn(
                    f"it replaces the result of {day}, but does not count as that period's "
                    "scheduled work; for that, use "
                    f"chronosctl job run {job.namespace}/{job.name} --date {day}"
                )
        if deviation and (loss := self._view.loss(job.id)):
            warn(
                f"the {loss.outcome} run of {rfc3339(loss.fire_us)} stays outstanding; "
                f"to make up for it, use chronosctl repair {job.namespace}/{job.name}"
            )
        return structs.replace(command, deviation=deviation, latest_us=latest_us)

    def _request(self, job: Job, command: TriggerJob) -> Change | None:
        """Evaluate a run's request as the leader will, so that wrong inputs are refused at once.

        Raises:
            InvalidDocument: an input is unknown, missing or of the wrong type.
            Refused: the run repeats one whose values were not recorded.
        """
        _check_input_names(job, command.inputs)
        run, spec = command.execution_id, job_with_change(job, command.change).spec
        context = self._context(job, command)
        if spec.reads_upstream and not context.upstream:
            raise needs_upstream_outputs(job)
        if context.is_partial and (context.events or not spec.is_workflow) and takes_values(spec):
            raise values_not_stored(job)
        if HIDDEN in str(command.change) and any(map(is_sealed, context.inputs.values())):
            hint = "write ${{ inputs.NAME }} in its place"
            raise InvalidDocument([Problem("change", f"has a redacted value ({HIDDEN})", hint)])
        try:
            with Work(job.namespace):
                context = context.with_inputs(command.inputs)
                context = completed_context(self._view, job, run, context)
                return request_of(self._view, job, run, context, command.change)
        except ExpressionError as error:
            lacks_outputs = spec.reads_upstream and "run.upstream" in str(error)
            hint = "to read those of a day, use chronosctl job run --date" if lacks_outputs else ""
            raise InvalidDocument([Problem("inputs", str(error), hint)]) from None

    async def cancel(self, execution_id: str, *, actor: str, request_id: str) -> None:
        """Cancel a run that has not finished.

        The command is always sent to the cluster, because this node may not know the run yet, and a
        repeated request must get its original response.

        Raises:
            Refused: the run has already finished, or does not exist.
        """
        await self._proposer.propose(CancelExecution(id=execution_id), actor, request_id)

    def _check_policies(self, job: Job, change: Change | None) -> None:
        """Refuse a run that a policy denies, without quoting its sensitive values."""
        change, sensitive = opened_change(change, self._view.sealer(job.id))
        requested = job_with_change(job, change)
        try:
            if requested is not job:  # a changed request must pass the policies again
                self._policies.check_jobs([(requested.spec, job.enabled)], job)
            self._policies.check_run(requested)
        except PolicyViolationError as error:
            if sensitive:
                error.violations = tuple(found._replace(value=HIDDEN) for found in error.violations)
            raise
        finally:
            if sensitive and (warnings := REQUEST_WARNINGS.get()):
                warnings |= {key: found._replace(value=HIDDEN) for key, found in warnings.items()}

    def _check_residency(self, job: Job) -> None:
        """Refuse a run that the job's data residency does not allow in this cluster."""
        if not (reason := self._view.residency_violation(job)):
            return
        hint = f"run it in {self._view.residency_hint(job)}"
        message = f"{job.name} cannot run here: {reason}; {hint}"
        raise Refused("CONFLICT", message, (Problem("region_config", reason, hint),))

    def _canary_version(self, job: Job) -> int:
        """Return the job version that a command must name during a canary rollout, or else 0."""
        return job.version if self._view.canary(job.id) else 0

    async def _start(self, command: TriggerJob, actor: str, request_id: str) -> Execution:
        """Start a run, unless the same request already started it.

        The history is checked too, because it remembers requests for longer than the Raft state
        does.
        """
        identity = command.execution_id
        if self._proposer.earlier_result(request_id) is None:
            self._proposer.check(command, actor)
            job = self._view.requested_version(
                known_job(self._view, command.job_id), command.version
            )
            check_has_line(self._view, job, "id")
            if job.spec.declared_inputs and self._view.cipher:  # a default may be sensitive
                await self._view.cipher.ensure_key()
            change = await asyncio.to_thread(self._request, job, command)
            if command.inputs and not command.repeats:
                _check_inputs_are_read(job, command.inputs)
            self._check_policies(job, change)
            self._check_residency(job)
            command = await asyncio.to_thread(self._compared_with_work, job, command)

        def make() -> TriggerJob:
            forgotten = self._view.applied_index - REQUESTS_MAX  # the state covers later requests
            upto = self._found_upto(forgotten + _SEARCH_MARGIN)  # first, so that no run is missed
            earlier = None if self._view.execution(identity) else self._find(identity)
            if earlier is not None:
                raise _AlreadyRan(earlier)
            if self._view.applied_index - upto >= REQUESTS_MAX:
                upto = 0  # runs must still start if the history cannot be written
            return structs.replace(command, known_upto=upto)

        try:
            await self._proposer.decide(make, actor, request_id)
        except _AlreadyRan as before:
            scheduled_us = from_datetime(datetime.fromisoformat(before.run["scheduled_time"]))
            return _as_requested(command, before.run["job_version"], scheduled_us)
        execution = self._view.execution(identity)
        if execution is not None:
            return execution
        # The run finished between the response and this lookup.
        return _as_requested(
            command,
            known_job(self._view, command.job_id).version,
            command.repeats.fire_us if command.repeats else self._view.now_us,
        )


def _check_input_names(job: Job, inputs: Mapping[str, Any]) -> None:
    """Check that a job takes some inputs. One that declares none takes any that it may read."""
    if inputs and (job.spec.inputs or job.spec.is_workflow):
        from engine.model.jobs.inputs_document import check_input_names  # few runs have inputs

        check_input_names(job.spec, inputs)
    elif inputs and not takes_values(job.spec):
        hint = "use ${{ inputs.NAME }} in the job's request to read an input"
        raise InvalidDocument([Problem("inputs", "are not read by this job", hint)])


def _check_inputs_are_read(job: Job, inputs: Mapping[str, Any]) -> None:
    """Refuse the inputs that nothing in a job reads.

    A declared one, such as a ticket number, may only be meant for the run's record. That does not
    hold for a date, with which the caller expects the work of that day.
    """
    recorded = {
        declared.name
        for declared in job.spec.declared_inputs
        if "date" not in (declared.name, declared.type)
    }
    hint = (
        "leave it out; to run the job for another day, use "
        f"chronosctl job run {job.namespace}/{job.name} --date DAY"
    )
    InvalidDocument.raise_if_any(
        [
            Problem(f"inputs.{name}"[:100], "is not read by this job", hint)
            for name in unread_inputs(job.spec, inputs)
            if name not in recorded
        ]
    )


class _AlreadyRan(Exception):
    """Raised when the history already contains the run that a request would start."""

    def __init__(self, run: dict[str, Any]):
        super().__init__()
        self.run = run


def _as_requested(command: TriggerJob, version: int, scheduled_us: Instant) -> Execution:
    """Reconstruct a run that has already finished as it was when it was requested."""
    return Execution(
        id=command.execution_id,
        job_id=command.job_id,
        job_version=version,
        trigger=command.trigger,
        scheduled_us=scheduled_us,
        status=Status.PENDING,
        replay_of=command.replay_of,
        change=command.change,
    )
