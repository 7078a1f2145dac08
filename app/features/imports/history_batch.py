"""Parses a batch of past runs, and reports the job that each name in it was matched to."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from app.client.source_names import SourceName
from app.features.imports.history_jobs import JobMatch, JobResolver
from app.features.imports.history_schemas import HistoryJob, RefusedRow
from app.features.imports.writes import WAIT_S, candidate_ids, owner_of
from engine.core.errors import InvalidDocument, NotReady
from engine.core.ids import Instant, imported_job_id
from engine.guard.namespace_set import NamespaceSet
from engine.history.queries.imported import StoredImport, runs_of_other_imports
from engine.history.readable import fetch_all
from engine.model.runs.finished_run import FinishedRun, parse_finished
from engine.state.messages.imports import ImportedJob

if TYPE_CHECKING:
    from engine.history.store import History


class ValidRow(NamedTuple):
    """A run that can be imported, with its position in the batch.

    `alias` is the same run as it is identified with, or without, the namespace of its job.
    """

    position: int
    source: SourceName
    run: FinishedRun
    owner: ImportedJob
    alias: FinishedRun | None


class HistoryBatch:
    """The valid and the refused rows of one request.

    `writable` has the namespaces into which the caller may import runs.
    """

    def __init__(
        self,
        label: str,
        resolver: JobResolver,
        writable: NamespaceSet,
        documents: Sequence[Any],
        now: Instant,
    ):
        self._label, self._resolver, self._writable = label, resolver, writable
        self._matches: dict[SourceName, JobMatch] = {}
        self._counts = Counter[SourceName]()
        self.rows: list[ValidRow] = []
        self.refusals: list[RefusedRow] = []
        for position, document in enumerate(documents):
            try:
                self.rows.append(self._parse(position, document, now))
            except InvalidDocument as error:
                self.refusals += [
                    {"row": position, "field": p.field, "reason": p.reason, "hint": p.hint}
                    for p in error.problems
                ]

    def _parse(self, position: int, document: Any, now: Instant) -> ValidRow:
        source = SourceName("", "")
        if isinstance(document, Mapping):
            source = SourceName.of(document)
            document = {name: value for name, value in document.items() if name != "job_group"}
        found = self._matches.get(source) or self._resolver.resolve(source)
        namespace, name = source.qualified[:2]
        if (found.job or found.problem) and "/" in name:
            # The name is only needed to identify the run, so it does not have to be a valid one.
            document |= {"namespace": namespace, "job_name": name.replace("/", "-")}
        run = parse_finished(document, now)
        self._matches[source] = found
        self._counts[source] += 1
        if found.problem:
            raise InvalidDocument([found.problem])
        if found.job and source.is_id:
            run = replace(run, namespace=found.job.namespace, name=found.job.name)
        elif not namespace:
            run = replace(run, namespace=self._resolver.namespace or run.namespace)
        stored = replace(run, namespace=self._resolver.namespace or run.namespace)
        owner = owner_of(self._label, stored, found.job)
        alias = None
        if (
            found.job
            and owner.namespace != "default"
            and run.namespace in ("default", owner.namespace)
        ):
            other = "default" if run.namespace == owner.namespace else owner.namespace
            alias = self._identified(replace(run, namespace=other), owner)
        return ValidRow(position, source, self._identified(run, owner), owner, alias)

    def _identified(self, run: FinishedRun, owner: ImportedJob) -> FinishedRun:
        """Return a run whose ID cannot reveal, or collide with, the runs of another team."""
        if run.namespace in self._writable:
            return run
        return replace(run, namespace=owner.namespace, name=f"{run.namespace}/{run.name}")

    def use_stored_identities(self, history: History) -> None:
        """Identify each run as an earlier import did, which may have named its namespace or not."""
        aliases = {
            run_id: index
            for index, row in enumerate(self.rows)
            if row.alias
            for run_id in candidate_ids(self._label, row.alias)
        }
        for run_id, job_id in _stored_jobs(history, aliases):
            row = self.rows[aliases[run_id]]
            if row.alias and job_id == row.owner.id:
                self.rows[aliases[run_id]] = row._replace(run=row.alias)

    def stored_under_other_labels(self, history: History, through: int) -> set[int]:
        """Return the indexes of the rows that other imports, up to a log entry, have stored.

        Raises:
            NotReady: this node's history lacks that entry.
        """
        if not history.wait_for(through, WAIT_S):
            raise NotReady("this node's run history has not caught up yet; retry after a moment")
        by_times = defaultdict[tuple[Instant, Instant], list[StoredImport]](list)
        with history.cursor() as db:
            ends_us = {row.run.completed_us for row in self.rows}
            for stored in runs_of_other_imports(db, self._label, ends_us):
                by_times[stored.scheduled_us, stored.completed_us].append(stored)
        return {
            index
            for index, row in enumerate(self.rows)
            for stored in by_times[row.run.due_us or row.run.scheduled_us, row.run.completed_us]
            if self._has_same_job(row, stored) and not _has_other_run_id(row, stored)
        }

    def _has_same_job(self, row: ValidRow, stored: StoredImport) -> bool:
        """Compare the jobs. One that does not exist here has another ID under each label."""
        name = row.owner.namespace, row.owner.name
        is_unknown = row.owner.id == imported_job_id(self._label, *name)
        job_id = imported_job_id(stored.label, *name) if is_unknown else row.owner.id
        return stored.job_id == job_id

    def report(self, history: History, duplicates: Sequence[ValidRow]) -> list[HistoryJob]:
        """Return each job name with its job, and how many duplicates are stored under another."""
        rows = {
            run_id: row
            for row in duplicates
            if self._matches[row.source].job
            for run_id in candidate_ids(self._label, row.run)
        }
        stored = _stored_jobs(history, rows)
        elsewhere = Counter(
            rows[run_id].source for run_id, job_id in stored if job_id != rows[run_id].owner.id
        )
        return [
            {
                "source": str(source),
                "job": f"{job.namespace}/{job.name}" if job else None,
                "match": match,
                "rows": self._counts[source],
                "stored_elsewhere": elsewhere[source],
            }
            for source, (job, match, _) in self._matches.items()
        ]


def _has_other_run_id(row: ValidRow, stored: StoredImport) -> bool:
    """Return whether both runs came with an ID, and these differ. Only a hash of it is stored."""
    runs = (row.run, row.alias) if row.alias else (row.run,)
    is_candidate = any(stored.id in candidate_ids(stored.label, run) for run in runs)
    return bool(row.run.run_id) and not is_candidate


def _stored_jobs(history: History, run_ids: Collection[str]) -> list[tuple[str, str]]:
    """Return the ID of each of these runs that is in the history, with the ID of its job."""
    if not run_ids:
        return []
    query = "SELECT id, job_id FROM executions WHERE id IN (SELECT unnest(?))"
    return fetch_all(history, query, [list(run_ids)])
