"""Plans a repair: which work runs, how, and after which other work. Planning blocks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from hashlib import blake2b
from typing import Final, Literal, NamedTuple

from msgspec import json, structs

from app.api.problems import invalid
from app.features.work.past_work import PastWork
from app.features.work.schemas import RepairRequest
from app.features.work.selection import in_dependency_order
from app.features.workflows.resume import ResumePlanner
from app.writes.refused import Refused
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, JobId
from engine.history.queries.history import Queries
from engine.history.queries.run_contexts import contexts_of
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Guarantee, Job
from engine.model.jobs.requirements import judge_repair, previous_time, previous_work, required_work
from engine.model.runs.context import RunContext, Trigger, first_context
from engine.model.runs.execution import Status
from engine.model.runs.inputs import takes_values
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.runs.repair import Action, RepairItem
from engine.model.runs.work import WorkRecord, latest_index
from engine.state.view import View
from engine.timing.schedule import Span

HISTORY_WAIT_S: Final = 10.0
PLAN_BYTES_MAX: Final = 8 << 20
"""The size of a plan with its inputs, events and outputs, which must fit in a log entry."""

Required = dict[str, list[WorkRecord]]


class LeftOut(NamedTuple):
    """Selected work that the repair does not include."""

    work: WorkRecord
    code: Literal["open", "blocked", "needs_force", "cannot_run"]
    reason: str


@dataclass(slots=True)
class RepairPlan:
    """The items of a repair in order, and the work that they need, as of the log entry `index`."""

    index: int
    items: dict[str, RepairItem] = field(default_factory=dict)
    known: dict[str, WorkRecord] = field(default_factory=dict)
    left_out: list[LeftOut] = field(default_factory=list)

    @property
    def digest(self) -> str:
        """A hash of what the plan does."""
        steps = [(item.work, item.action, item.repeats) for item in self.items.values()]
        return blake2b(json.encode(steps), digest_size=8).hexdigest()


class RepairPlanner:
    """Plans one repair. It must see every namespace, because a dependency may be in any."""

    def __init__(
        self, view: View, history: Readable, queries: Queries, request: RepairRequest, actor: str
    ):
        self._view, self._history, self._queries = view, history, queries
        self._request, self._actor = request, str(actor)
        self._repairs = {
            work: repair.id
            for repair in view.repairs()
            for work in filter(repair.will_run, repair.items)
        }
        self._open_runs = view.open_executions()
        self._plan = RepairPlan(view.applied_index)

    def plan(
        self, jobs: Sequence[Job], spans: Mapping[JobId, Sequence[Span]], now_us: Instant
    ) -> RepairPlan:
        """Plan the work in some jobs' time ranges, and the other jobs' work that needs it."""
        plan, jobs = self._plan, in_dependency_order(jobs)
        if not self._history.wait_for(plan.index, HISTORY_WAIT_S):
            raise Refused(
                "CONFLICT", "this node's history is behind; try again, or use another node"
            )
        past = PastWork(
            self._view,
            self._history,
            jobs,
            spans,
            self._open_runs,
            now_us=now_us,
            is_complete=self._request.which != "outstanding",
        )
        selected = [*self._select(past, jobs, spans)]
        if len(selected) > limits.REPAIR_WORK.maximum:
            reason = f"more than {limits.REPAIR_WORK.amount} are selected"
            raise invalid("since", reason, "choose a shorter period or fewer jobs")
        contexts = contexts_of(self._history, {work.run for _, work, _ in selected if work.run})
        for job, work, required in selected:
            self._add(job, work, required, self._context(past, job, work, contexts.get(work.run)))
        self._add_outputs(
            past, [required for job, _, required in selected if job.spec.reads_upstream]
        )
        ordered = enumerate(sorted(plan.items.values(), key=lambda item: item.fire_us))
        plan.items = {item.work: structs.replace(item, position=index) for index, item in ordered}
        if len(json.encode((plan.items, plan.known))) > PLAN_BYTES_MAX:
            reason = "the inputs and dependencies of this work are too large for one repair"
            raise invalid("since", reason, "choose a shorter period or fewer jobs")
        return plan

    def _select(
        self, past: PastWork, jobs: Sequence[Job], spans: Mapping[JobId, Sequence[Span]]
    ) -> Iterator[tuple[Job, WorkRecord, Required]]:
        """Yield the selected work with what it requires, after the work that it depends on."""
        reached = set[str]()
        for job in jobs:
            upstream = {
                name: (other, past.timeline(other))
                for name in job.spec.depends_on
                if (other := self._view.job(name))
            }
            own = past.timeline(job)
            for work in past.of(job):
                required = _required(job, work, own, upstream)
                is_downstream = self._request.downstream and any(
                    other.key in reached for name in upstream for other in required.get(name, ())
                )
                if is_downstream or any(
                    start <= work.fire_us < end for start, end in spans.get(job.id, ())
                ):
                    reached.add(work.key)
                    if self._is_selected(work):
                        yield job, work, required
                        if work.outcome is Outcome.SKIPPED:  # now the next fire time needs it
                            own[latest_index(own, work.fire_us)] = structs.replace(
                                work, outcome=Outcome.MISSED
                            )

    def _is_selected(self, work: WorkRecord) -> bool:
        request = self._request
        if work.cause is Trigger.WORKFLOW or work.reason_code is Reason.OTHER_REGION:
            return False
        if work.is_outstanding or work.outcome is Outcome.OPEN:
            return True
        if work.outcome is Outcome.SUCCEEDED and (request.which != "all" or request.mark_done):
            return False
        return request.which != "outstanding" and work.cause.has_fire_time

    def _context(
        self, past: PastWork, job: Job, work: WorkRecord, earlier: RunContext | None
    ) -> RunContext:
        """Return the context of the new run: that of the earlier one, or a new one for its time."""
        is_repeat = earlier is not None and work.outcome is not Outcome.SUCCEEDED
        if not (earlier and is_repeat and earlier.work == work.key):
            cause, initiator = (
                (Trigger.SCHEDULE, "") if is_repeat else (Trigger.BACKFILL, self._actor)
            )
            earlier = first_context(
                cause, job.id, "", work.fire_us, original_us=work.original_us, initiator=initiator
            )
        if (
            work.run
            and not earlier.previous_us
            and not (spec := past.spec_at(job, work.fire_us)).has_same_fire_times(job.spec)
        ):
            previous_us = self._view.fires_of(spec, job.id).last_before(work.fire_us) or 0
            earlier = structs.replace(earlier, previous_us=previous_us, timezone=spec.timezone)
        return earlier.for_repeat(work.run, self._actor) if is_repeat else earlier

    def _add(self, job: Job, work: WorkRecord, required: Required, context: RunContext) -> None:
        if self._request.mark_done or self._was_released(job, work, required):
            required = {}
        item: RepairItem | LeftOut = self._obstacle(job, work, required, context) or RepairItem(
            work=work.key,
            job_id=job.id,
            fire_us=work.fire_us,
            action=Action.MARK_DONE if self._request.mark_done else _action(job, work),
            context=context,
            repeats=work.run if context.first_run else "",
            needs=tuple(
                (name, tuple(other.key for other in works)) for name, works in required.items()
            ),
        )
        if (
            isinstance(item, RepairItem)
            and item.action in (Action.RESUME, Action.RUN)
            and job.spec.is_workflow
        ):
            item = self._with_checkpoint(job, work, item)
        if isinstance(item, LeftOut):
            self._plan.left_out.append(item)
            return
        self._plan.items[work.key] = item
        self._plan.known |= {other.key: other for works in required.values() for other in works}

    def _was_released(self, job: Job, work: WorkRecord, required: Required) -> bool:
        """Return whether a scheduled run started although its dependencies now seem unmet.

        A manual run stood in for one, or the dependency was added later.
        """
        others = [other for works in required.values() for other in works]
        is_unchanged = all(
            other.decided_index < work.decided_index and other.key not in self._plan.items
            for other in others
        )
        has_started = work.outcome is Outcome.FAILED and not work.is_repeated
        return (
            has_started and is_unchanged and bool(judge_repair(job, work.fire_us, required).unmet)
        )

    def _obstacle(
        self, job: Job, work: WorkRecord, required: Required, context: RunContext
    ) -> LeftOut | None:
        if work.outcome is Outcome.OPEN:
            run = self._view.execution(work.run)
            progress = f"waits for {run.waits_for}" if run and run.waits_for else "is in progress"
            return LeftOut(work, "open", f"run {work.run} {progress}")
        if work.key in self._repairs:
            return LeftOut(work, "open", f"it is part of the repair {self._repairs[work.key]}")
        if self._request.mark_done:
            return None
        if job.spec.runs_elsewhere:
            return LeftOut(work, "cannot_run", "the job runs elsewhere; mark the work as done")
        if violation := self._view.residency_violation(job):
            return LeftOut(work, "cannot_run", violation)
        if context.is_partial and takes_values(job.spec):
            return LeftOut(work, "cannot_run", "its inputs or its event were not recorded")
        expected = {
            name: [
                other.opened()
                if other.key in self._plan.items or other.key in self._repairs
                else other
                for other in works
            ]
            for name, works in required.items()
        }
        if unmet := judge_repair(job, work.fire_us, expected).unmet:
            return LeftOut(work, "blocked", f"{unmet}, and is not part of this repair")
        is_in_doubt = work.status in (Status.UNKNOWN, Status.CANCELLED)
        if is_in_doubt and job.spec.guarantee is Guarantee.AT_MOST_ONCE and not self._request.force:
            return LeftOut(work, "needs_force", "it is at_most_once, and may have had its effect")
        return None

    def _with_checkpoint(
        self, job: Job, work: WorkRecord, item: RepairItem
    ) -> RepairItem | LeftOut:
        """Continue a workflow from its latest run, which may be a repeat that was cancelled."""
        planner = ResumePlanner(self._view, self._history, self._queries)
        with self._history.cursor() as db:
            row = db.execute(
                sql("last_started_run"),
                {"job": job.id, "work": work.key, "run": work.run, "since": work.fire_us},
            ).fetchone()
        if row is None or (run := self._queries.execution(row[0])) is None:
            return structs.replace(item, action=Action.RUN)
        try:
            resume = planner.plan(job, run)
        except InvalidDocument as error:
            return LeftOut(work, "cannot_run", str(error))
        if resume.risks and not self._request.force:
            return LeftOut(work, "needs_force", resume.risks[-1])
        context = contexts_of(self._history, [run["id"]])[run["id"]].for_repeat(
            run["id"], self._actor
        )
        return structs.replace(
            item,
            action=Action.RESUME,
            checkpoint=resume.checkpoint,
            repeats=run["id"],
            context=context,
        )

    def _add_outputs(self, past: PastWork, requirements: list[Required]) -> None:
        known = self._plan.known
        latest = [works[-1] for required in requirements for works in required.values() if works]
        read = [work for work in latest if work.key in known and work.outcome is Outcome.SUCCEEDED]
        outputs = past.outputs([work.run for work in read])
        known |= {
            work.key: structs.replace(work, outputs=outputs.get(work.run, {})) for work in read
        }


def _required(
    job: Job,
    work: WorkRecord,
    own: list[WorkRecord],
    upstream: Mapping[str, tuple[Job, list[WorkRecord]]],
) -> Required:
    """Return the work that a fire time depends on. `own` and `upstream` have the timelines."""
    if job.spec.dependencies is None or not work.cause.has_fire_time:
        return {}
    required, at, previous_us = {}, work.fire_us, previous_time(own, work.fire_us)
    for name, (other, timeline) in upstream.items():
        required[name] = required_work(job, at, previous_us, other, timeline)
        if not other.spec.has_schedule and not required[name][-1].run:  # it may have started late
            following = latest_index(own, at) + 1
            late = [start for start in timeline if start.fire_us > at][:1]
            if late and (following == len(own) or late[0].fire_us < own[following].fire_us):
                required[name] = late
    if job.spec.dependencies.wait_for_previous:
        required[f"{job.namespace}/{job.name}"] = previous_work(own, at)
    return required


def _action(job: Job, work: WorkRecord) -> Action:
    if work.outcome is Outcome.SUCCEEDED:
        return Action.RUN_AGAIN
    if work.status is Status.SKIPPED:
        return Action.RUN
    return Action.RESUME if job.spec.is_workflow else Action.RERUN
