"""Determines what legal holds protect, for retention, cold storage, erasure and the API.

A hold stores names. They are resolved to job IDs each time, against every name that a job has ever
had. Job versions are never deleted, so no rename, move or deletion takes a job out of a hold.
"""

from __future__ import annotations

import asyncio
import fnmatch
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import Any, Final, Literal, NamedTuple

import duckdb
import orjson

from engine.core.errors import ChronosError, NotReady, Problem
from engine.core.ids import JobId, redriven_execution_id
from engine.guard.caller import KEY_NAME_PREFIX
from engine.history.readable import Readable, fetch_all
from engine.history.retention.policy import LegalHoldScope
from engine.history.storage.sqlfiles import sql
from engine.model.kinds import ValidatedResource
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.model.workflows.workflow import is_step, step_job_id, workflow_id
from engine.raft.store import Store
from engine.state.messages.cluster import Barrier
from engine.state.rules.audit import HOLD
from engine.state.view import View

WAIT_S: Final = 10.0
"""Seconds to wait for the leader, and for this node's history to catch up."""
_FIELDS: Final = {"namespaces": "namespace", "jobs": "job", "people": "person"}
"""The selector fields of a legal hold, each with the singular noun for its entries."""
_HINTS: Final = {
    "namespaces": "give a name or a pattern such as pay-*",
    "jobs": "give a current or former name, namespace/name, a pattern such as etl/*, or an id",
    "people": "give a user name or key:NAME, as the audit log shows it",
}


class Protection(NamedTuple):
    """What one legal hold protects.

    Attributes:
        runs: number of finished runs that it protects, including steps; None if the state is
            unknown.
        unmatched: its entries that match nothing, such as "job shop/export".
        error: why the state is unknown.
    """

    state: Literal["active", "matches_nothing", "unknown"]
    runs: int | None
    unmatched: tuple[str, ...] = ()
    error: str = ""


class LegalHolds:
    """The legal holds of the cluster, evaluated against this node's history.

    All methods block, so call them in a thread.
    """

    def __init__(self, store: Store, history: Readable):
        self._store = store
        self._history = history

    def held_scope(self) -> LegalHoldScope:
        """Return everything that legal holds currently protect from deletion.

        Raises:
            NotReady: the holds cannot be evaluated, so nothing may be deleted.
        """
        with _evaluation():
            # These only outlive retention. A redaction or a full disk does not count them as held.
            being_read = LegalHoldScope(open_runs=frozenset(self._results_being_read()))
            return self._scope_of(self._confirmed_holds()) | being_read

    def local_scope(self) -> LegalHoldScope:
        """Return what the holds that this node has applied protect, without asking the leader."""
        with _evaluation():
            return self._scope_of(self._store.view.resources(HOLD))

    def _scope_of(self, holds: Sequence[Resource]) -> LegalHoldScope:
        resolver = self._resolver()
        held = LegalHoldScope(open_runs=frozenset(resolver.open_runs))
        for hold in holds:
            held |= resolver.resolve(hold.body).held
        return held

    def _results_being_read(self) -> Iterator[str]:
        """Yield the latest run of each job whose files a dependent reads, however old it is."""
        view = self._store.view
        readers = (
            job for job in view.jobs() if job.spec.depends_on and job.spec.reads_upstream_files
        )
        names = {name for job in readers for name in job.spec.depends_on}
        for job in filter(None, map(view.job, names)):
            work = view.dependency_outcome(job.id, self._store.now_us())
            if work and work.has_result and work.run:
                yield work.run

    def protection(self, holds: Sequence[Resource]) -> list[Protection]:
        """Return what each legal hold protects, or `unknown` if it cannot be evaluated."""
        if not holds:
            return []
        try:
            resolver = self._resolver()
        except NotReady as error:
            return [Protection("unknown", None, error=str(error))] * len(holds)
        return [resolver.protection(hold) for hold in holds]

    def problems(
        self, documents: Sequence[ValidatedResource], jobs: Collection[str]
    ) -> dict[int, Problem]:
        """Validate the legal holds among some documents, returning problems by position.

        Entries that are already stored are not refused again, so that a hold from an earlier
        release can be extended, or applied unchanged.

        Args:
            documents: resources of any kinds that are saved together.
            jobs: `namespace/name` of the jobs that are saved with them.

        Raises:
            NotReady: the holds cannot be evaluated.
        """
        problems = {}
        with _evaluation():
            resolver = self._resolver(documents, jobs)
            for position, document in enumerate(documents):
                if document.kind == HOLD:
                    stored = self._store.view.resource(key_of(HOLD, "", document.name))
                    if problem := resolver.problem(document.body, stored.body if stored else {}):
                        problems[position] = problem
        return problems

    def hold_blocking_erasure(self, names: Collection[str]) -> Resource | None:
        """Return a legal hold that erasing these users and API keys would weaken, if any.

        A hold finds a person's jobs through their audit records. Erasure must therefore also
        preserve their keys, and their records that mention someone else.

        Raises:
            NotReady: the holds cannot be evaluated.
        """
        with _evaluation():
            holds = [hold for hold in self._confirmed_holds() if hold.body.get("people")]
            if not holds:
                return None
            resolver = self._resolver()
            return next((hold for hold in holds if resolver.relies_on(hold, names)), None)

    def _confirmed_holds(self) -> list[Resource]:
        """Return all legal holds, including those saved while this node was down or cut off."""
        barrier = self._store.propose(Barrier(), actor="barrier")
        try:
            asyncio.run(asyncio.wait_for(barrier, WAIT_S))
        except (TimeoutError, ChronosError) as error:
            raise NotReady(
                "the leader did not confirm that this node has all legal holds"
            ) from error
        return self._store.view.resources(HOLD)

    def _resolver(
        self, documents: Sequence[ValidatedResource] = (), jobs: Collection[str] = ()
    ) -> _Resolver:
        view = self._store.view
        resolver = _Resolver(view, self._history, documents, jobs)
        # Wait after reading the open runs, so that any run that has ended since is in the history.
        if not self._history.wait_for(view.applied_index, WAIT_S):
            raise NotReady("this node's history has not caught up with its Raft log")
        return resolver


@contextmanager
def _evaluation() -> Iterator[None]:
    try:
        yield
    except (ChronosError, duckdb.Error) as error:
        raise NotReady(f"legal holds cannot be evaluated: {error}") from error


class _Resolution(NamedTuple):
    """What a legal hold protects, and its (field, entry) pairs that match nothing."""

    held: LegalHoldScope
    unmatched: list[tuple[str, str]]

    @property
    def matches_nothing(self) -> bool:
        return self.held.entries <= set(self.unmatched)


class _Resolver:
    """Resolves legal holds to jobs and runs at one point in time.

    The arguments are those of `LegalHolds.problems`.
    """

    def __init__(
        self,
        view: View,
        history: Readable,
        documents: Sequence[ValidatedResource],
        jobs: Collection[str],
    ):
        self._view = view
        self._history = history
        self._documents = documents
        self._new_jobs = jobs
        self._batches = view.event_batches()  # first, because a batch becomes a run
        self._unfinished = view.open_executions()
        flows = set(view.flows())
        self.open_runs = {
            run.id: [run.job_id, *(outer.job_id for outer, _ in view.enclosing_runs(run))]
            for run in self._unfinished
            if run.part or run.id in flows
        }
        """Unfinished workflow runs and steps, each with its job and its enclosing runs' jobs."""

    def resolve(self, body: Mapping[str, Any]) -> _Resolution:
        """Resolve the entries of a legal hold to namespaces, jobs and runs.

        Raises:
            NotReady: a newer release wrote the hold, so it may select more than this release can
                determine.
        """
        if unknown := sorted(body.keys() - {"reason", *_FIELDS}):
            raise NotReady(f"a legal hold has the unknown field {unknown[0]}; upgrade this node")
        entries = [(field, entry) for field in _FIELDS for entry in body.get(field, ())]
        # Literal entries also match rows that only cold storage still has.
        namespaces, jobs = set(body.get("namespaces", ())), set(body.get("jobs", ()))
        unmatched = []
        for field, entry in dict.fromkeys(entries):
            if field == "namespaces":
                matches = _matching_names(entry, self._namespaces)
                namespaces.update(matches)
                jobs.update(*(self._namespaces[name] for name in matches))
            elif field == "jobs":
                matches = self._jobs_named(entry)
                jobs.update(matches)
            else:
                targets = self._targets_of(self._actors(entry))
                matches = targets | (self._new_actors & {entry})
                jobs.update(target for target in targets if target in self._ids)
            if not matches:
                unmatched.append((field, entry))
        runs = (
            run
            for run, lineage in self.open_runs.items()
            if any(job in jobs or workflow_id(job) in jobs for job in lineage)
        )
        held = LegalHoldScope(
            entries=frozenset(entries),
            namespaces=frozenset(namespaces),
            jobs=frozenset(jobs),
            runs=frozenset(runs),
        )
        return _Resolution(held, unmatched)

    def protection(self, hold: Resource) -> Protection:
        """Return what a stored legal hold protects."""
        try:
            resolved = self.resolve(hold.body)
            with self._history.cursor() as db:
                runs = resolved.held.count_runs(db)
        except (ChronosError, duckdb.Error) as error:
            return Protection("unknown", None, error=str(error))
        unmatched = tuple(f"{_FIELDS[field]} {entry}" for field, entry in resolved.unmatched)
        return Protection(
            "matches_nothing" if resolved.matches_nothing else "active", runs, unmatched
        )

    def problem(self, body: Mapping[str, Any], stored: Mapping[str, Any]) -> Problem | None:
        """Return why a legal hold cannot replace the stored one, or None if it can."""
        if body == stored:
            return None
        resolved = self.resolve(body)
        refused = [
            (field, entry)
            for field, entry in resolved.unmatched
            if resolved.matches_nothing or entry not in stored.get(field, ())
        ]
        if not refused:
            return None
        entries = ", ".join(f"the {_FIELDS[field]} {entry!r}" for field, entry in refused)
        field = refused[0][0]
        return Problem(field, f"nothing matches {entries}", _HINTS[field])

    def relies_on(self, hold: Resource, names: Collection[str]) -> bool:
        """Return whether a legal hold needs audit records that erasing these names would change."""
        from engine.history.audit.redaction import is_about  # rarely used

        actors = [actor for person in hold.body["people"] for actor in self._actors(person)]
        return any(name in actors for name in names) or any(
            is_about(name, target, orjson.loads(detail), orjson.loads(changes))
            for name in names
            for target, detail, changes in self._rows(
                "hold_records", actors=actors, name=orjson.dumps(name).decode()[1:-1]
            )
        )

    def _jobs_named(self, entry: str) -> set[JobId]:
        """Return the jobs that a hold entry matches.

        As in `selects`, a name without a namespace matches in every namespace.
        """
        if entry in self._ids:
            return {entry}
        names = _matching_names(entry if "/" in entry else f"*/{entry}", self._names)
        return {job for name in names for job in self._names[name]}

    def _targets_of(self, actors: list[str]) -> set[str]:
        """Return what these callers acted on, and the jobs of the runs among that."""
        targets = {target for _, target in self._rows("hold_actors", actors=actors)}
        names = set(actors)
        targets.update(batch.job_id for batch in self._batches if names & {*batch.sent_by})
        for run in self._unfinished:
            context = run.full_context
            callers = {context.initiator, context.requested_by, *context.sent_by}
            if run.id in targets or names & callers:
                targets.add(run.job_id)
        # Before runs had contexts, only a run's ID tied it to the redrive that started it.
        redrives = [target for target in targets if target.startswith("rdr_")]
        for repeat, original, job_id in self._rows("hold_repeats") if redrives else ():
            if any(redriven_execution_id(redrive, original) == repeat for redrive in redrives):
                targets.add(job_id)
        return targets

    def _actors(self, person: str) -> list[str]:
        """Return a person's name and every API key that they own or once owned."""
        from engine.history.audit.erasure import keys_of  # rarely used

        owned = (key.name for key in self._view.resources("key") if key.body.get("owner") == person)
        return [
            person,
            *(KEY_NAME_PREFIX + key for key in {*owned, *keys_of(self._history, person)}),
        ]

    @cached_property
    def _new_actors(self) -> set[str]:
        prefixes = {"user": "", "key": KEY_NAME_PREFIX}
        return {prefixes[new.kind] + new.name for new in self._documents if new.kind in prefixes}

    @cached_property
    def _ids(self) -> dict[JobId, set[str]]:
        """Every job and step ID, with each `namespace/name` that it has had."""
        ids: dict[JobId, set[str]] = defaultdict(set)
        for job_id, namespace, name in self._rows("hold_jobs"):
            ids[job_id].add(f"{namespace}/{name}")
        for job in self._view.jobs():
            ids[job.id].add(f"{job.namespace}/{job.name}")
            for step in job.spec.steps:
                ids.setdefault(step_job_id(job.id, step), set())
        for step in filter(is_step, ids):
            workflow = workflow_id(step)
            ids[step] |= {name + step.removeprefix(workflow) for name in ids.get(workflow, ())}
        return dict(ids) | {name: {name} for name in self._new_jobs}  # new jobs have no ID yet

    @cached_property
    def _names(self) -> dict[str, set[JobId]]:
        """Every `namespace/name`, with the jobs that have had it."""
        names: dict[str, set[JobId]] = defaultdict(set)
        for job_id, known_as in self._ids.items():
            for name in known_as:
                names[name].add(job_id)
        return dict(names)

    @cached_property
    def _namespaces(self) -> dict[str, set[JobId]]:
        """Every namespace that is declared or has history, with the jobs that have been in it."""
        names = [
            *(name for (name,) in self._rows("hold_namespaces") if name),
            *(declared.name for declared in self._view.resources(NAMESPACE)),
            *(new.name for new in self._documents if new.kind == NAMESPACE),
        ]
        namespaces: dict[str, set[JobId]] = {name: set() for name in names}
        for name, jobs in self._names.items():
            namespaces.setdefault(name.partition("/")[0], set()).update(jobs)
        return namespaces

    def _rows(self, query: str, **values: Any) -> list[tuple[Any, ...]]:
        return fetch_all(self._history, sql(query), values)


def _matching_names(pattern: str, names: Collection[str]) -> set[str]:
    """Return the names that equal a glob pattern or match it."""
    matches = fnmatch.filter(names, pattern) if set(pattern) & set("*?[") else []
    return {*matches, pattern} if pattern in names else set(matches)
