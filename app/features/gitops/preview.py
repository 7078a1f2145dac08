"""Previews what a commit would change, running a sync's checks without writing anything."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, NamedTuple

from msgspec import structs

from app.api.merge import changed_values, differing_fields
from app.features.costs.breakdown import node_cost_source
from app.features.costs.planned_costs import PlannedJobChange, planned_costs
from app.features.gitops.errors import describe_ignored
from app.features.gitops.fetcher import Fetcher, ref_of
from app.features.gitops.job_code import CodePacker
from app.features.gitops.plan import CommitDocument, Plan, known_files, plan_sync, version_of
from app.features.gitops.templates import TemplateSync
from app.features.gitops.validation import apply_resources, plan_commit_jobs
from app.features.templates.marketplace import planned_templates
from app.writes.gate import Gate
from app.writes.policies import REQUEST_WARNINGS
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.guard.caller import Caller
from engine.guard.policy.rules import Violation
from engine.guard.repository import repository_caller
from engine.history.readable import Readable
from engine.model.document_keys import JOB
from engine.model.jobs.job import VALUES_TAG, VERSION_TAG, Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.kinds import KINDS
from engine.model.kinds.repository import RepositorySpec
from engine.model.resource import Resource
from engine.state.view import View
from engine.timing.effect import SPAN_US

CREATED: Final = "created"
UPDATED: Final = "updated"
REMOVED: Final = "removed"


class Change(NamedTuple):
    """The planned change to one job or resource, and its effect on the next day's runs.

    `fields` lists the fields that differ, and `values` has their values in a job. `is_moved` says
    whether the job runs at different times. `cost` describes its cost over 30 days, if known.
    """

    resource: str
    result: Literal["created", "updated", "removed"]
    path: str = ""
    fields: tuple[str, ...] = ()
    fires_before: int = 0
    fires_after: int = 0
    is_moved: bool = False
    cost: str = ""
    values: tuple[Document, ...] = ()


@dataclass(frozen=True, slots=True)
class Preview:
    """The changes that syncing a commit would make.

    `errors` are the reasons why the commit would be rejected, and `warnings` do not stop it.
    `needs_approval` is whether a person would have to approve its removals. `ignored` lists the
    skipped files.
    """

    commit: str
    changes: Sequence[Change] = ()
    errors: Sequence[str] = ()
    warnings: Sequence[str] = ()
    needs_approval: bool = False
    ignored: Sequence[str] = ()

    def count(self, result: str) -> int:
        """Return how many resources have the given result: created, updated or removed."""
        return sum(change.result == result for change in self.changes)

    @property
    def fires(self) -> tuple[int, int]:
        """The changed jobs' total number of runs in the next day, before and after the change."""
        before = sum(change.fires_before for change in self.changes)
        return before, sum(change.fires_after for change in self.changes)


class Planner:
    """Previews the effect of syncing a repository's branch.

    Args:
        view: the current state.
        gate: the write service, which validates the repository's documents.
        clock: the cluster's clock.
        fetcher: reads the repositories.
        history: provides the past resource usage of runs, for cost estimates.
    """

    def __init__(
        self,
        view: View,
        gate: Gate,
        clock: Clock,
        fetcher: Fetcher,
        history: Readable,
    ):
        self._view = view
        self._gate = gate
        self._clock = clock
        self._fetcher = fetcher
        self._history = history

    async def plan(self, one: Resource, ref: str = "") -> Preview:
        """Preview the sync of a repository's latest commit, or of merging the branch `ref`.

        Raises:
            ChronosError: the repository cannot be reached, or has no such branch.
        """
        spec, synced = (
            RepositorySpec.model_construct(None, **one.body),
            self._view.sync_state(one.name),
        )
        checkout = await self._fetcher.checkout(spec)
        if ref and ref_of(ref) != checkout.ref:
            # It is the merge commit that must be signed, and that does not exist yet.
            checkout = structs.replace(checkout, ref=ref_of(ref), onto=checkout.ref, signers="")
        commit = await self._fetcher.head(checkout)
        digests = await asyncio.to_thread(known_files, self._view, one.name, synced)
        try:
            commit, entries = await self._fetcher.read(structs.replace(checkout, digests=digests))
            plan = await asyncio.to_thread(plan_sync, self._view, one.name, synced, commit, entries)
        except InvalidDocument as error:
            return Preview(commit, errors=[str(problem) for problem in error.problems])
        actor = repository_caller(one.name, spec)
        check = _PreviewBuilder(self._view, self._gate, actor, self._clock.now_us())
        packer = CodePacker(self._view, self._fetcher.folder, checkout, actor)
        check.errors += map(str, await packer.pack(plan))
        templates = TemplateSync(self._gate, plan, actor, is_catalogue=spec.catalogue)
        await templates.check(packer)
        check.add_templates(templates)
        gathered: dict[object, Violation] = {}
        token = REQUEST_WARNINGS.set(gathered)
        try:
            with planned_templates((new.namespace, new.template) for new in templates.new):
                await check.check_plan(plan)
        finally:
            REQUEST_WARNINGS.reset(token)
        now = self._clock.now_us()
        usage = node_cost_source(self._view, self._history)
        costs = await asyncio.to_thread(planned_costs, usage, [*check.jobs.values()], now)
        cost_texts = {
            key: cost["words"] for key, cost in zip(check.jobs, costs, strict=True) if cost
        }
        priced = [
            change._replace(cost=cost_texts.get(change.resource, "")) for change in check.changes
        ]
        changes = [*priced, *await asyncio.to_thread(check.removals, plan.deleted)]
        return Preview(
            commit,
            changes=sorted(changes, key=lambda change: change.resource),
            errors=check.errors,
            warnings=[
                *(f"{violation.title}: {violation.message}" for violation in gathered.values()),
                *plan.warnings,
            ],
            needs_approval=plan.needs_approval(synced, spec.removals),
            ignored=describe_ignored(plan.ignored),
        )


class _PreviewBuilder:
    """Builds one sync preview by dry-running a commit's documents."""

    def __init__(self, view: View, gate: Gate, actor: Caller, now: Instant):
        self._view = view
        self._gate = gate
        self._actor = actor
        self._now = now
        self.changes: list[Change] = []
        self.jobs: dict[str, PlannedJobChange] = {}
        self.errors: list[str] = []

    def add_templates(self, templates: TemplateSync) -> None:
        """Record the versions that a sync would publish or withdraw."""
        self.errors += map(str, templates.problems)
        self.changes += [Change(new.source.key, CREATED, new.source.path) for new in templates.new]
        self.changes += [
            Change(f"template/{each.namespace}/{each.category}/{each.name} {each.version}", REMOVED)
            for each in templates.removed()
        ]

    async def check_plan(self, plan: Plan) -> None:
        """Dry-run all documents in a sync plan, and record what would change."""
        await self._check_resources(plan)
        jobs, problems = await plan_commit_jobs(self._gate, plan, self._actor, dry_run=True)
        self.errors += map(str, problems)
        sources = plan.wanted_jobs
        for index, job in jobs.jobs.items():
            if job.result != "unchanged":
                source = sources[index]
                change = await asyncio.to_thread(self._job_change, source, job.before, job.after)
                self.changes.append(change)
                self.jobs[source.key] = PlannedJobChange(job.before, job.after)

    async def _check_resources(self, plan: Plan) -> None:
        try:
            results = await apply_resources(self._gate, plan, self._actor, dry_run=True)
        except InvalidDocument as error:
            self.errors += map(str, error.problems)
            return
        for source, result in zip(plan.wanted_resources, results, strict=True):
            if result == "unchanged":
                continue
            if stored := self._view.resource(source.key):
                body = KINDS[stored.kind].read(source.document).body
                change = Change(source.key, UPDATED, source.path, _fields(stored.body, body))
            else:
                change = Change(source.key, CREATED, source.path)
            self.changes.append(change)

    def _job_change(self, source: CommitDocument, before: Job | None, after: Job) -> Change:
        if before is None:
            return Change(source.key, CREATED, source.path, fires_after=self._fires(after))
        documents = job_document(before), job_document(after)
        fields = _fields(*documents)
        old, new = (job.spec.tags.get(VERSION_TAG) for job in (before, after))
        names = {f"tags.{VERSION_TAG}": f"version ({old} to {new})", f"tags.{VALUES_TAG}": "values"}
        return Change(
            source.key,
            UPDATED,
            source.path,
            tuple(names.get(name, name) for name in fields) if old and new else fields,
            self._fires(before),
            self._fires(after),
            not after.spec.has_same_fire_times(before.spec),
            values=tuple(changed_values(*documents)),
        )

    def removals(self, keys: Iterable[str]) -> list[Change]:
        """Return a removal change for each existing resource that the commit no longer defines."""
        changes, updated = [], {before.id for before, _ in self.jobs.values() if before}
        for key in keys:
            kind, _, name = key.partition("/")
            job = self._view.job(name) if kind == JOB else None
            is_renamed = job is not None and job.id in updated
            if version_of(self._view, key) and not is_renamed:
                changes.append(Change(key, REMOVED, fires_before=self._fires(job) if job else 0))
        return changes

    def _fires(self, job: Job) -> int:
        """Return the number of times that a job fires in the next day."""
        if not job.enabled:
            return 0
        return self._view.fires(job).count(self._now, self._now + SPAN_US)


def _fields(before: Mapping[str, Any], after: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the fields that differ between two versions. If none is visible, it is a secret."""
    return tuple(differing_fields(before, after)) or ("a secret",)
