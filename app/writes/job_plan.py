"""Plans and writes job documents by name, for `apply`, a Git sync, and their previews."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Final, Literal, NamedTuple

from app.writes.gate import Gate
from app.writes.policies import PolicyViolationError, merge_violations
from app.writes.refused import Refused
from app.writes.renames import (
    check_id_is_unused,
    former_name,
    job_for,
    jobs_by_former_name,
    refuse_former_name,
    refuse_undeclared_rename,
)
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import sub_request_id
from engine.model.jobs.dependencies import (
    FIELD,
    cycle_message,
    find_dependency_cycle,
    sort_by_dependencies,
)
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_references import jobs_used_by
from engine.state.view import View

ApplyResult = Literal["created", "updated", "unchanged"]

CONCURRENT_UPDATES_MAX: Final = 50
"""How many updates wait for the Raft log at the same time."""
CREATE_BATCH_SIZE: Final = 5_000


class PlannedJob(NamedTuple):
    """A valid document, the stored job that it defines if there is one, and the resulting job."""

    document: Document
    before: Job | None
    after: Job

    @property
    def name(self) -> str:
        return f"{self.after.namespace}/{self.after.name}"

    @property
    def result(self) -> ApplyResult:
        if self.before is None:
            return "created"
        return "unchanged" if self.after.version == self.before.version else "updated"

    @property
    def repeats_secret(self) -> bool:
        """Whether the document changes nothing but who has entered the job's secrets."""
        if self.before is None or self.result != "unchanged":
            return False
        return self.after.secret_holders != self.before.secret_holders


@dataclass(slots=True)
class JobPlan:
    """What each document would do, or why it is refused. Both are by the document's index."""

    jobs: dict[int, PlannedJob] = field(default_factory=dict)
    refusals: dict[int, InvalidDocument | Refused] = field(default_factory=dict)

    @contextmanager
    def noting_refusal(self, index: int) -> Iterator[None]:
        """Record why a document is refused, so that the others are still planned."""
        try:
            yield
        except (InvalidDocument, Refused) as error:
            self.refusals[index] = error

    def accepted_jobs(self, path_of: Callable[[int], str]) -> list[PlannedJob]:
        """Return the jobs if no document is refused. `path_of` names a document in an error.

        Raises:
            InvalidDocument: lists every problem, with fields such as `jobs[3].schedule`.
            Refused: the caller lacks a permission, or a policy denies a job.
        """
        problems: list[Problem] = []
        violations: list[PolicyViolationError] = []
        for index, error in sorted(self.refusals.items()):
            path = path_of(index)
            located = [replace(each, field=f"{path}.{each.field}") for each in error.problems]
            if isinstance(error, InvalidDocument):
                problems += located
            elif isinstance(error, PolicyViolationError):
                violations.append(error.with_problems(located))
            else:
                raise error
        InvalidDocument.raise_if_any(problems)
        if violations:
            raise merge_violations(violations)
        return [*self.jobs.values()]


async def plan_jobs(
    gate: Gate, documents: Sequence[Document], actor: str, *, dry_run: bool, is_whole: bool = True
) -> JobPlan:
    """Validate job documents, without writing anything.

    Args:
        gate: the write service.
        documents: the jobs, each with another name.
        actor: the caller.
        dry_run: whether the plan is only shown, so that a lagging node need not catch up.
        is_whole: whether the documents are all that their source has. Only then can a new job
            be recognized as a stored one under another name.
    """
    stored = [job_for(gate.view, document) for document in documents]
    if None in stored and not dry_run:  # another node may just have created them
        await gate.proposer.barrier()
        stored = [job_for(gate.view, document) for document in documents]
    claims = Counter(job.id for job in stored if job)
    renamed = jobs_by_former_name(gate.view, claims) if None in stored else {}
    plan = JobPlan()

    def plan_new_jobs() -> None:
        for index, (document, before) in enumerate(zip(documents, stored, strict=True)):
            if before is not None:
                continue
            with plan.noting_refusal(index):
                check_id_is_unused(gate.view, document)
                after = gate.jobs.preview_new(document, actor=actor, request_id=f"dry:{index}")
                refuse_former_name(document, after.spec, renamed, actor)
                if is_whole:
                    refuse_undeclared_rename(gate.view, document, after.spec, claims)
                plan.jobs[index] = PlannedJob(document, None, after)

    await asyncio.to_thread(plan_new_jobs)  # once, because a thread switch costs as much as a job
    for index, (document, before) in enumerate(zip(documents, stored, strict=True)):
        if before is None:
            continue
        with plan.noting_refusal(index):
            if claims[before.id] > 1 and before.name != document.get("name"):
                raise _reused_name(document)
            after = await gate.jobs.update(
                before.id, document, actor=actor, request_id=f"dry:{index}", dry_run=True
            )
            plan.jobs[index] = PlannedJob(document, before, after)
    plan.jobs = dict(sorted(plan.jobs.items()))
    _refuse_cycle(gate.view, plan)
    return plan


def _reused_name(document: Document) -> InvalidDocument:
    reason = f"{former_name(document)} is also meant by another document"
    hint = "apply the rename first, and then reuse the name"
    return InvalidDocument([Problem("renamed_from", reason, hint)])


def _refuse_cycle(view: View, plan: JobPlan) -> None:
    """Refuse one job of a dependency cycle that the plan would form."""

    def stored_dependencies(name: str) -> Sequence[str]:
        job = view.job(name)
        return job.spec.depends_on if job else ()

    waits = {job.name: job.after.spec.depends_on for job in plan.jobs.values()}
    if cycle := find_dependency_cycle(waits, stored_dependencies):
        indexes = {job.name: index for index, job in plan.jobs.items()}
        index = next(indexes[name] for name in cycle if name in indexes)
        problem = Problem(FIELD, cycle_message(cycle), "remove one of these dependencies")
        plan.refusals[index] = InvalidDocument([problem])
        del plan.jobs[index]


class JobWriter:
    """Writes the jobs of a plan. A repeated request with the same ID writes nothing again.

    Args:
        gate: the write service.
        actor: the caller.
        request_id: the request's idempotency ID.
        comment: for the versions of updated jobs.
        on_written: called as soon as a job is as planned, because a later one may still fail.
    """

    def __init__(
        self,
        gate: Gate,
        actor: str,
        request_id: str,
        comment: str = "",
        on_written: Callable[[PlannedJob], None] = lambda _: None,
    ):
        self._gate = gate
        self._actor = actor
        self._request_id = request_id
        self._comment = comment
        self._on_written = on_written
        self._created_ids: dict[str, str] = {}

    async def write(self, jobs: Sequence[PlannedJob]) -> list[tuple[str, ApplyResult]]:
        """Rename jobs, create the new ones, and update the others. Return each ID and result."""
        proposer = self._gate.proposer
        await proposer.claim(self._actor, self._request_id)
        is_repeat = proposer.is_closed(self._request_id)  # any differences are then later edits
        new, edits = [], []
        for job in _used_first(jobs):
            if job.before is None:
                new.append(job)
            elif is_repeat or (job.result == "unchanged" and not job.repeats_secret):
                self._on_written(job)
            elif self._can_be_renamed(job):  # a new job may depend on the new name
                await self._update(job)
            else:
                edits.append(job)
        for first in range(0, len(new), CREATE_BATCH_SIZE):
            await self._create(new[first : first + CREATE_BATCH_SIZE], first)
        for batch in _independent_batches(edits):
            results = await asyncio.gather(*map(self._update, batch), return_exceptions=True)
            if error := next(filter(None, results), None):
                raise error
        await proposer.close(self._actor, self._request_id)
        return [*map(self._outcome, jobs)]

    def _can_be_renamed(self, job: PlannedJob) -> bool:
        is_renamed = job.before is not None and job.before.name != job.after.name
        return is_renamed and all(map(self._gate.view.job, jobs_used_by(job.after.spec)))

    async def _update(self, job: PlannedJob) -> None:
        assert job.before is not None
        # Only a write under the job's own ID counts as an update in the result.
        part = f"secret-{job.before.id}" if job.repeats_secret else job.before.id
        await self._gate.jobs.update(
            job.before.id,
            job.document,
            actor=self._actor,
            request_id=sub_request_id(self._request_id, part),
            if_version=job.before.version,
            comment=self._comment,
        )
        self._on_written(job)

    async def _create(self, jobs: Sequence[PlannedJob], offset: int) -> None:
        created = await self._gate.jobs.create(
            [job.document for job in jobs],
            actor=self._actor,
            request_id=sub_request_id(self._request_id, f"new{offset or ''}"),
        )
        self._created_ids |= {f"{job.namespace}/{job.name}": job.id for job in created}
        for job in jobs:
            if job.name not in self._created_ids:  # a repeat finds the jobs that it created before
                message = f"the job that this request created as {job.name} has since been renamed"
                raise Refused("CONFLICT", message)
            self._on_written(job)

    def _outcome(self, job: PlannedJob) -> tuple[str, ApplyResult]:
        """Return a job's ID, and what this request or an earlier try of it did to the job."""
        if job.before is None:
            return self._created_ids[job.name], "created"
        job_id, earlier_result = job.before.id, self._gate.proposer.earlier_result
        created = earlier_result(sub_request_id(self._request_id, "new"))
        if created and job_id in created.value:
            return job_id, "created"
        was_updated = earlier_result(sub_request_id(self._request_id, job_id))
        return job_id, "updated" if was_updated else "unchanged"


def _used_first(jobs: Sequence[PlannedJob]) -> list[PlannedJob]:
    """Sort jobs after those that they use, so that no write meets a cycle that another removes."""
    by_name = {job.name: job for job in jobs}
    uses = {job.name: jobs_used_by(job.after.spec) - {job.name} for job in jobs}
    order, _ = sort_by_dependencies(uses)
    return [by_name[name] for name in order]


def _independent_batches(jobs: Sequence[PlannedJob]) -> Iterator[list[PlannedJob]]:
    """Split sorted jobs into batches that can be written at the same time."""
    batch: list[PlannedJob] = []
    batch_uses: frozenset[str] = frozenset()
    for job in jobs:
        # Jobs that use the same ones cannot be upstream of each other, even through others.
        uses = jobs_used_by(job.after.spec)
        if batch and (uses != batch_uses or len(batch) == CONCURRENT_UPDATES_MAX):
            yield batch
            batch = []
        batch.append(job)
        batch_uses = uses
    yield batch
