"""Executions on request: triggered, replayed, and cancelled."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Final

from msgspec import structs

from app.gate.level import ClusterLevel
from app.gate.policies import Policies
from app.gate.proposer import Proposer
from app.gate.refused import Refused, known_job, values_not_stored
from engine.core.clock import from_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, requested_execution_id
from engine.model.change import changed
from engine.model.change_document import parse_change
from engine.model.checkpoint import Checkpoint
from engine.model.execution import Execution, Status, Trigger
from engine.model.expression import Faulty
from engine.model.inputs import lacks_values, with_values
from engine.model.job import Job
from engine.model.reader import one_of
from engine.model.resource import key_of
from engine.model.targets.workflow import Approval
from engine.model.trace_context import valid_traceparent
from engine.model.workflow import graph_of
from engine.state.messages.executions import CancelExecution, TriggerJob
from engine.state.messages.workflows import AnswerStep
from engine.state.state import REQUESTS_MAX
from engine.state.view import View

FindExecution = Callable[[str], dict[str, Any] | None]
_ROOM: Final = 1_000
"""So many entries may come while the history is searched."""


class Executions:
    """What people write of executions.

    Args:
        proposer: writes.
        view: where jobs and open executions are known.
        find: a finished execution by id, from this node's history.
        found_upto: waits a moment for an entry of the log; up to which one that history is written.
        policies: say what may run.
        level: the log level that all nodes support.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        find: FindExecution,
        found_upto: Callable[[int], int],
        policies: Policies,
        level: ClusterLevel,
    ):
        self._level = level
        self._proposer = proposer
        self._view = view
        self._find = find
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
        """Run a job now; one whose request has expressions, and a workflow, with `inputs`.

        While a new version is tried, the one before is run unless `version` asks for the new one.
        The trace of the run links to `traceparent`, once all nodes can store it.

        Raises:
            InvalidDocument: the job takes no inputs, or they do not fit.
            Refused: there is no such job, it forbids overlap and runs, or a policy denies it.
        """
        job = known_job(self._view, ref)
        canary = self._view.canary(job.id)
        if version and not (canary.base if canary else job.version) <= version <= job.version:
            message = f"{job.name} does not run by version {version} now"
            raise Refused("CONFLICT", message, (Problem("version", message, "roll back to it"),))
        job = self._view.asked(job, version)
        command = TriggerJob(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, request_id),
            version=self._tried(job),
            traceparent=valid_traceparent(traceparent) if self._view.level() >= 4 else "",
        )
        return await self._start(given(command, job, inputs or {}), actor, request_id)

    async def restart(
        self,
        checkpoint: Checkpoint,
        inputs: Mapping[str, Any],
        *,
        overrides: Mapping[str, Any] | None = None,
        force: bool,
        actor: str,
        request_id: str,
    ) -> Execution:
        """Resume a finished workflow run as a new run.

        Args:
            checkpoint: the finished run, and the work that is not repeated.
            inputs: of the finished run.
            overrides: the inputs that the caller changes.
            force: whether to resume a run that was resumed before.
            actor: who asks.
            request_id: of the intention.

        Raises:
            InvalidDocument: the inputs do not fit.
            Refused: as by `trigger`.
        """
        run = checkpoint.run
        known = self._find(run)
        if known is None:
            raise Refused("NOT_FOUND", f"no run {run} is over")
        job = self._view.asked(known_job(self._view, str(known["job_id"])), known["job_version"])
        command = TriggerJob(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, request_id),
            trigger=Trigger.REPLAY,
            replay_of=run,
            version=self._tried(job),
        )
        if overrides:
            fresh = structs.replace(command, replay_of="")
            self._proposer.check(given(fresh, job, overrides), actor)
            inputs = {**inputs, **overrides}
        if self._level.has_checkpoints or checkpoint.entries or checkpoint.sub_runs:
            command = structs.replace(command, checkpoint=checkpoint, force=force)
        else:
            command = structs.replace(command, kept=checkpoint.steps)
        return await self._start(given(command, job, inputs), actor, request_id)

    async def answer_step(
        self, run: str, node: str, *, is_approved: bool, note: str, actor: str, request_id: str
    ) -> None:
        """Approve a step that waits for a person, or not.

        Raises:
            Refused: no open run has it, or it waits for nobody; or not for this person.
        """
        progress = self._view.flow(run)
        if progress is not None:
            check_approver(self._view, progress.workflow, node, actor)
        command = AnswerStep(run=run, node=node, is_approved=is_approved, note=note)
        await self._proposer.propose(command, actor, request_id)

    async def replay(
        self, execution_id: str, *, actor: str, request_id: str, change: Any = None
    ) -> Execution:
        """Run a finished execution's job again, noted as its replay.

        Args:
            execution_id: of the original.
            actor: who asks.
            request_id: of the intention.
            change: what this replay sends otherwise than the job, as a document; None for nothing.

        Raises:
            InvalidDocument: the change's faults.
            Refused: the execution or its job is not known, overlap is forbidden, or a policy
                denies it.
        """
        open_one = self._view.execution(execution_id)
        known = self._find(execution_id)
        if open_one is None and known is None:
            raise Refused("NOT_FOUND", f"there is no execution {execution_id}")
        ref = open_one.job_id if open_one else str((known or {})["job_id"])
        sent = open_one.job_version if open_one else int((known or {})["job_version"])
        job = self._view.asked(known_job(self._view, ref), sent)
        command = TriggerJob(
            job_id=job.id,
            execution_id=requested_execution_id(job.id, request_id),
            trigger=Trigger.REPLAY,
            replay_of=execution_id,
            version=self._tried(job),
            change=None if change is None else parse_change(change, job),
        )
        trigger = open_one.trigger if open_one else (known or {})["trigger"]
        if lacks_values(changed(job, command.change).spec, trigger):
            raise values_not_stored(job)
        return await self._start(command, actor, request_id)

    async def cancel(self, execution_id: str, *, actor: str, request_id: str) -> None:
        """End an open execution.

        The cluster is asked whatever this node knows: the execution may be news to it, and a
        repeated request gets its first answer.

        Raises:
            Refused: it is not open.
        """
        await self._proposer.propose(CancelExecution(id=execution_id), actor, request_id)

    def _check_residency(self, job: Job) -> None:
        """Refuse a run that the job's data residency does not allow in this cluster."""
        if not (reason := self._view.barred(job)):
            return
        choice = self._view.whereabouts.choice(job)
        regions = " or ".join(choice.regions) if choice else ""
        hint = f"run it in {regions}" if regions else "run it in a region in an allowed country"
        message = f"{job.name} cannot run here: {reason}; {hint}"
        raise Refused("CONFLICT", message, (Problem("region_config", reason, hint),))

    def _tried(self, job: Job) -> int:
        """The version that a command must name; 0 where there is but one."""
        return job.version if self._view.canary(job.id) else 0

    async def _start(self, command: TriggerJob, actor: str, request_id: str) -> Execution:
        """Have it run, unless the same request did before: the history remembers for longer."""
        identity = command.execution_id
        if self._proposer.accepted(request_id) is None:
            self._proposer.check(command, actor)
            job = self._view.asked(known_job(self._view, command.job_id), command.version)
            asked = changed(job, command.change)
            if asked is not job:  # what is sent otherwise is new text
                self._policies.check_jobs([(asked.spec, job.enabled)], job)
            self._policies.check_run(asked)
            self._check_residency(job)

        def make() -> TriggerJob:
            forgotten = self._view.applied_index - REQUESTS_MAX  # the log answers for the rest
            upto = self._found_upto(forgotten + _ROOM)  # first: what ends meanwhile comes later
            found = None if self._view.execution(identity) else self._find(identity)
            if found is not None:
                raise _RanBefore(found)
            if self._view.applied_index - upto >= REQUESTS_MAX:
                upto = 0  # a history that cannot be written is no reason to run nothing
            return structs.replace(command, known_upto=upto)

        try:
            await self._proposer.decide(make, actor, request_id)
        except _RanBefore as before:
            at = from_datetime(datetime.fromisoformat(before.run["scheduled_time"]))
            return _as_asked(command, before.run["job_version"], at)
        execution = self._view.execution(identity)
        if execution is not None:
            return execution
        # It ended between the answer and this look.
        return _as_asked(command, known_job(self._view, command.job_id).version, self._view.now_us)


def given(command: TriggerJob, job: Job, inputs: Mapping[str, Any]) -> TriggerJob:
    """The command with what the run is given.

    Raises:
        InvalidDocument: the job takes no such inputs.
    """
    if job.spec.is_workflow:
        taken = graph_of(job).workflow.inputs
        unknown = [name for name in inputs if name not in taken]
        if unknown:
            raise InvalidDocument(
                [
                    Problem(f"inputs.{name}"[:100], "is no input of it", one_of(name, [*taken]))
                    for name in unknown
                ]
            )
        return structs.replace(command, inputs=dict(inputs))
    if not inputs:
        return command
    try:
        change = with_values(job.spec, {"inputs": inputs})
    except Faulty as error:
        raise InvalidDocument([Problem("inputs", str(error))]) from None
    if change is None:
        reason = "are not read by this job"
        hint = "write ${{ inputs.NAME }} where its request takes one"
        raise InvalidDocument([Problem("inputs", reason, hint)])
    return structs.replace(command, change=change)


def check_approver(view: View, workflow: Job, node: str, actor: str) -> None:
    """Let pass whom a step asks: anybody who may approve, where it names nobody.

    Raises:
        Refused: FORBIDDEN.
    """
    step = graph_of(workflow).nodes.get(node)
    if step is None or step.type != "approval":
        return
    approvers = Approval.model_validate(step.config).approvers
    teams = (view.resource(key_of("team", "", name)) for name in approvers)
    people = {member for team in teams if team for member in team.body.get("members", ())}
    if approvers and actor not in people.union(approvers):
        named = ", ".join(approvers)
        raise Refused("FORBIDDEN", f"{node} is approved by {named}, and not by {actor}")


class _RanBefore(Exception):
    """The history has the run that a request asks for."""

    def __init__(self, run: dict[str, Any]):
        super().__init__()
        self.run = run


def _as_asked(command: TriggerJob, version: int, at: Instant) -> Execution:
    """An execution that is over as it was when it was asked for."""
    return Execution(
        id=command.execution_id,
        job_id=command.job_id,
        job_version=version,
        trigger=command.trigger,
        scheduled_us=at,
        status=Status.PENDING,
        replay_of=command.replay_of,
        change=command.change,
    )
