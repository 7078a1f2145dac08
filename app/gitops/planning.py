"""What a commit would do here: the same checks as of a sync, and nothing is written."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from msgspec import structs

from app.gate.gate import Gate
from app.gate.policies import WARNED
from app.gate.refused import Refused
from app.gitops.faults import describe_ignored, placed
from app.gitops.fetcher import Fetcher, ref_of
from app.gitops.plan import Plan, Thing, known_files, plan_of, version_of
from app.workbench.costs import seen_by_node
from app.workbench.planned_costs import Planned, planned_costs
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant, new_request_id
from engine.guard.caller import Caller
from engine.guard.policy.rules import Violation
from engine.guard.repository import caller_of
from engine.history.readable import Readable
from engine.model.dependencies import circle_through, circle_words
from engine.model.document import job_document
from engine.model.job import Job
from engine.model.kinds import KINDS
from engine.model.kinds.repository import RepositorySpec
from engine.model.resource import Resource
from engine.model.things import JOB
from engine.state.view import View
from engine.timing.effect import SPAN_US

CREATED, UPDATED, REMOVED = "created", "updated", "removed"
_NOT_WRITTEN: Final = frozenset({"id", "version", "created_at", "updated_at", "updated_by"})


class Change(NamedTuple):
    """What becomes of a thing, and of its fires in the next day.

    `fields` are those that differ, and `is_moved` says whether it fires at other times. `cost` says
    what it costs in 30 days, where that is known.
    """

    thing: str
    result: str
    path: str = ""
    fields: tuple[str, ...] = ()
    fires_before: int = 0
    fires_after: int = 0
    is_moved: bool = False
    cost: str = ""


@dataclass(frozen=True, slots=True)
class Preview:
    """What a commit would do.

    `faults` say why it would not be taken, and `warnings` what policies say of it; `asks` is
    whether a person would have to agree to what it removes. `ignored` lists the skipped files.
    """

    commit: str
    changes: Sequence[Change] = ()
    faults: Sequence[str] = ()
    warnings: Sequence[str] = ()
    asks: bool = False
    ignored: Sequence[str] = ()

    def count(self, result: str) -> int:
        """How many things are created, updated or removed."""
        return Counter(change.result for change in self.changes)[result]

    @property
    def fires(self) -> tuple[int, int]:
        """How many fires all that changes has in the next day: before, and after."""
        before = sum(change.fires_before for change in self.changes)
        return before, sum(change.fires_after for change in self.changes)


class Planner:
    """See the module.

    Args:
        view: the present.
        gate: checks what a repository says.
        clock: the cluster's time.
        fetcher: reads repositories.
        history: says what runs used until now.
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
        """What the latest commit of a repository would do, or another branch once it is merged.

        Raises:
            ChronosError: the repository cannot be reached, or has no such branch.
        """
        spec, synced = RepositorySpec.model_construct(None, **one.body), self._view.synced(one.name)
        asked = await self._fetcher.checkout(spec)
        if ref and ref_of(ref) != asked.ref:
            # The merge has to be signed, which nobody can do before.
            asked = structs.replace(asked, ref=ref_of(ref), onto=asked.ref, signers="")
        commit = await self._fetcher.head(asked)
        digests = await asyncio.to_thread(known_files, self._view, synced)
        try:
            commit, found = await self._fetcher.read(structs.replace(asked, digests=digests))
            plan = await asyncio.to_thread(plan_of, self._view, one.name, synced, commit, found)
        except InvalidDocument as error:
            return Preview(commit, faults=[str(problem) for problem in error.problems])
        check = _Check(self._view, self._gate, caller_of(one.name, spec), self._clock.now_us())
        gathered: dict[object, Violation] = {}
        token = WARNED.set(gathered)
        try:
            await check.all_of(plan)
        finally:
            WARNED.reset(token)
        now = self._clock.now_us()
        seen = seen_by_node(self._view, self._history)
        costs = await asyncio.to_thread(planned_costs, seen, [*check.jobs.values()], now)
        words = {key: one["words"] for key, one in zip(check.jobs, costs, strict=True) if one}
        priced = [one._replace(cost=words.get(one.thing, "")) for one in check.changes]
        changes = [*priced, *await asyncio.to_thread(check.removals, plan.deleted)]
        return Preview(
            commit,
            changes=sorted(changes, key=lambda change: change.thing),
            faults=check.faults,
            warnings=[f"{one.title}: {one.message}" for one in gathered.values()],
            asks=plan.needs_approval(synced, spec.removals),
            ignored=describe_ignored(plan.ignored),
        )


class _Check:
    """One plan in the making."""

    def __init__(self, view: View, gate: Gate, actor: Caller, now: Instant):
        self._view = view
        self._gate = gate
        self._how: dict[str, Any] = {
            "actor": actor,
            "request_id": new_request_id(),
            "dry_run": True,
        }
        self._now = now
        self.changes: list[Change] = []
        self.jobs: dict[str, Planned] = {}
        self.faults: list[str] = []

    async def all_of(self, plan: Plan) -> None:
        """Try what a commit has, and note what would change."""
        jobs = [thing for thing in plan.wanted.values() if thing.is_job]
        others = [thing for thing in plan.wanted.values() if not thing.is_job]
        if others:
            await self._others(others, [job.name for job in jobs])
        waits = {}
        for thing in jobs:
            before = self._view.job(thing.name)
            after = await self._job(thing, before)
            if after is None:
                continue
            waits[thing.name] = after.spec.depends_on
            if before is None or before.version != after.version:
                change = await asyncio.to_thread(self._job_change, thing, before, after)
                self.changes.append(change)
                self.jobs[thing.key] = Planned(before, after)
        if circle := circle_through(waits, self._waits_of):
            self.faults.append(circle_words(circle))

    def _waits_of(self, name: str) -> Sequence[str]:
        job = self._view.job(name)
        return job.spec.depends_on if job else ()

    async def _others(self, things: Sequence[Thing], jobs: Sequence[str]) -> None:
        told = [(KINDS[thing.document["kind"]], thing.document) for thing in things]
        try:
            results = await self._gate.resources.apply(told, jobs=jobs, **self._how)
        except (InvalidDocument, Refused) as error:
            self._note(error, things)
            return
        for thing, result, (kind, document) in zip(things, results, told, strict=True):
            if result != "unchanged":
                stored = self._view.resource(thing.key)
                fields = _fields(stored.body, kind.read(document).body) if stored else ()
                self.changes.append(Change(thing.key, result, thing.path, fields))

    async def _job(self, thing: Thing, before: Job | None) -> Job | None:
        """As it would be; None where it would be refused."""
        jobs, document = self._gate.jobs, thing.as_job()
        try:
            if before is not None:
                return await jobs.update(before.id, document, **self._how)
            return (await jobs.create([document], **self._how))[0]
        except (InvalidDocument, Refused) as error:
            self._note(error, [thing])
            return None

    def _note(self, error: InvalidDocument | Refused, things: Sequence[Thing]) -> None:
        problems = [str(placed(problem, things)) for problem in error.problems]
        self.faults += problems or [f"{things[0].path}: {error}"]

    def _job_change(self, thing: Thing, before: Job | None, after: Job) -> Change:
        if before is None:
            return Change(thing.key, CREATED, thing.path, fires_after=self._fires(after))
        return Change(
            thing.key,
            UPDATED,
            thing.path,
            _fields(job_document(before), job_document(after)),
            self._fires(before),
            self._fires(after),
            not after.spec.fires_like(before.spec),
        )

    def removals(self, gone: Iterable[str]) -> list[Change]:
        """What becomes of the things that a commit has no more."""
        found = []
        for key in gone:
            kind, _, name = key.partition("/")
            job = self._view.job(name) if kind == JOB else None
            if version_of(self._view, key):
                found.append(Change(key, REMOVED, fires_before=self._fires(job) if job else 0))
        return found

    def _fires(self, job: Job) -> int:
        """How many there are in the next day."""
        if not job.enabled:
            return 0
        return self._view.fires(job).count(self._now, self._now + SPAN_US)


def _fields(before: Mapping[str, Any], after: Mapping[str, Any]) -> tuple[str, ...]:
    """The fields that differ in two versions; what is not shown is a secret."""
    return tuple(differing(before, after)) or ("a secret",)


def differing(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[str]:
    """The fields in which two documents differ.

    >>> list(differing({"a": 1, "b": {"c": 2, "d": 3}}, {"a": 1, "b": {"c": 4, "d": 3}, "e": 5}))
    ['b.c', 'e']
    """
    names: Iterable[str] = dict.fromkeys((*before, *after))
    for name in names:
        old, new = before.get(name), after.get(name)
        if old == new or name in _NOT_WRITTEN:
            continue
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            yield from (f"{name}.{rest}" for rest in differing(old, new))
        else:
            yield name
