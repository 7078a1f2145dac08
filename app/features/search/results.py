"""Finds and scores search results among the jobs, runs and anomalies a caller may see.

Results that the caller may not see, or that fail a filter, are removed before ranking.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

import numpy as np

from analytics.anomaly_detection import describe_detector as finding_words
from app.features.search import schemas
from app.features.search.destinations import LibraryEntry
from app.features.search.embeddings import Floats
from app.features.search.filters import SearchQuery
from app.features.search.index import Flags, top_indexes
from app.features.search.jobs import DYNAMIC_FILTERS, JobTable
from app.features.search.library import LibraryIndex
from app.features.search.words import STOP_WORDS, WHOLE, query_words, score, significant_words
from app.features.templates.marketplace import BUILT_IN
from engine.core.clock import from_datetime
from engine.core.failure_text import failure_text
from engine.core.ids import Instant, JobId
from engine.guard.access import Access
from engine.history.queries.history import Queries
from engine.model.jobs.health import Health
from engine.model.jobs.job import Document, Job
from engine.state.view import View

SCORE_MIN: Final = 0.15
"""The minimum score for a search result to be shown."""
JOB_ONLY_FILTERS: Final = frozenset({"namespace", "team", "tag", "target"})
"""Search filters that only jobs, and their runs and anomalies, can match."""
LIBRARY_WEIGHT: Final = 0.8
"""Weight of templates and the manual unless the query asks for them, so that jobs come first."""
LIBRARY_OVERFETCH: Final = 4
"""How many times more entries are ranked than shown, as a manual page has many sections."""
STATE_CHECKS_MAX: Final = 5_000
"""The maximum number of best-matching jobs whose state is checked against the filters."""
FAILING: Final = ("failing", "failed")
"""State filters that are equivalent for jobs. "failed" also asks for their runs."""
RUN_SEARCH_JOBS_MAX: Final = 50
"""The number of best-matching jobs whose runs are searched."""
RUN_JOB_SCORE_SHARE: Final = 0.75
"""The share of the best job's score that another job needs for its runs to be searched."""
INCIDENTAL_RUNS_MAX: Final = 3
"""The number of runs shown for a single word of their error, so that other results stay visible."""
ERROR_SHOWN_MAX: Final = 80
_TERM: Final = re.compile(r"\w+(?:[-./]+\w+)*")
_ERROR_NOUNS: Final = frozenset({"error", "errors", "because"})
FAILED: Final = ("failed", "unknown")
INCIDENTAL_RUN_WEIGHT: Final = 0.8
"""The weight of a run in the results when the query may be asking for its job."""
REQUESTED_RUN_WEIGHT: Final = 1.1
"""The weight of a run in the results when the query asks for runs."""
ACTIONS: Final = {
    "job": {"run", "trigger", "start", "execute", "pause", "disable", "stop", "enable", "resume"},
    "editor": {"edit", "change"},
}
"""The console pages that act on a job, and the leading verbs in a query that open each."""
CONFIRMED: Final = "confirm on the next page"


@dataclass(frozen=True, slots=True)
class SearchResult:
    """A search result, which opens the console page `page` with `params`."""

    kind: schemas.ResultKind
    title: str
    detail: str
    page: str
    params: dict[str, str]
    score: float
    run: Document | None = None

    @property
    def key(self) -> tuple[str, ...]:
        """The page that a search result opens. Of results with the same one, the best is shown."""
        return self.kind, self.title * (self.kind != "manual"), self.page, *self.params.values()

    @property
    def document(self) -> schemas.SearchResult:
        """The search result in the format of API responses."""
        document: schemas.SearchResult = {
            "kind": self.kind,
            "title": self.title,
            "detail": self.detail,
            "page": self.page,
            "params": self.params,
            "score": round(self.score, 3),
        }
        if self.run:
            document["scheduled_time"] = self.run["scheduled_time"]
            document["timezone"] = self.run["timezone"]
        return document


@dataclass(frozen=True, slots=True)
class SearchScope:
    """The cluster state, history and permissions of the caller who is searching."""

    view: View
    queries: Queries
    access: Access
    now_us: Instant


class Search:
    """The evaluation of one search query for one caller.

    Args:
        query: the parsed query.
        similarities: each embedding's similarity to the query, or None for keyword search only.
        scope: the data that the caller may see.
        limit: the maximum number of results of each kind.
    """

    def __init__(
        self, query: SearchQuery, similarities: Floats | None, scope: SearchScope, limit: int
    ):
        self._query = query
        self._similarities = similarities
        self._scope = scope
        self._health_of = scope.view.health_lookup(scope.now_us)
        self._limit = limit
        self._kind = query.value("kind")
        self._state = query.value("state")
        since = query.value("since")
        self._since_us = from_datetime(datetime.fromisoformat(since)) if since else None
        self._job_scores: dict[JobId, float] = {}
        self._is_bounded = False
        self._error_searches: list[tuple[list[JobId] | None, list[str]]] = []
        """The jobs (None for all) and words to look for in errors, until a search finds runs."""
        self.run_count = 0
        """The number of matching runs, including those beyond the limit. Set by `in_history`."""

    def in_library(self, shelves: LibraryIndex) -> Iterator[SearchResult]:
        """Yield the pages and actions that match a search, plus templates and manual sections.

        Templates and manual sections are included only if the query has keywords.
        """
        query, view, access = self._query, self._scope.view, self._scope.access
        if any(query_filter.key in JOB_ONLY_FILTERS for query_filter in query.filters):
            return
        words = significant_words(query.name)
        if self._state and not words:  # every page would match, and displace the jobs
            return
        counts = {self._kind: 1.0} if self._kind else {"page": 1.0, "action": 1.0}
        if words and not self._kind:
            counts |= {"template": LIBRARY_WEIGHT, "manual": LIBRARY_WEIGHT}
        namespaces = {BUILT_IN, *(versions[0].namespace for versions in view.templates())}
        needs = {entry.needs for entry in shelves.entries}
        permitted = {
            permission
            for permission in needs
            if not permission or access.namespaces_with(permission)
        }
        entries = shelves.entries
        visible = np.array(
            [entry.namespace in namespaces and entry.needs in permitted for entry in entries]
        )
        values = np.array([counts.get(entry.kind, 0.0) for entry in entries], np.float32) * visible
        if words:
            values *= shelves.texts.scores(words, visible, self._similarities)
        for number in top_indexes(values, LIBRARY_OVERFETCH * self._limit):
            yield _library_result(entries[number], float(values[number]))

    def in_jobs(self, table: JobTable) -> Iterator[SearchResult]:
        """Yield the jobs and job actions that match a search; keep the best for `in_history`."""
        query, kind = self._query, self._kind
        words = significant_words(query.search_text)
        if query.filters and STOP_WORDS.issuperset(words):  # "what is failing"
            words = []
        visible = table.in_namespaces(self._scope.access.namespaces_with("job:read"))
        passing = visible & table.matching_filters(query.filters)
        values = passing.astype(np.float32)
        if words:
            values *= table.texts.scores(words, visible, self._similarities)
        if kind in ("", "job", "workflow"):
            yield from self._jobs(table, values, len(words))
            yield from self._jobs_by_name(table, visible)
        if kind in ("", "action"):
            yield from self._actions(table, visible)
        self._choose_jobs_for_history(table, passing, values, words)

    def _choose_jobs_for_history(
        self, table: JobTable, passing: Flags, values: Floats, words: list[str]
    ) -> None:
        """Keep the jobs that a query names in full, or else those that match it best."""
        keys = {query_filter.key for query_filter in self._query.filters}
        has_job_filter = bool(keys - {"kind", *DYNAMIC_FILTERS})
        self._is_bounded = bool(words) or has_job_filter
        best = {
            table.jobs[number].id: (table.jobs[number], float(values[number]))
            for number in top_indexes(values, RUN_SEARCH_JOBS_MAX)
        }
        terms = set(_TERM.findall(self._query.search_text.lower()))
        named = [job for job, _ in best.values() if terms & _names_of(job)]
        words = [word for word in words if word not in STOP_WORDS | _ERROR_NOUNS]
        if named:
            self._job_scores = {job.id: 1.0 for job in named}
            in_names = {
                word for job in named for word in query_words(f"{job.namespace} {job.name}")
            }
            if not (other_words := [word for word in words if word not in in_names]):
                return
            self._error_searches.append((list(self._job_scores), other_words))
        else:
            least = RUN_JOB_SCORE_SHARE * max((value for _, value in best.values()), default=0.0)
            self._job_scores = {key: value for key, (_, value) in best.items() if value >= least}
        if words:  # a job's name may also be a word in the error of another job
            numbers = np.flatnonzero(passing)[:STATE_CHECKS_MAX]
            job_ids = [table.jobs[number].id for number in numbers] if has_job_filter else None
            self._error_searches.append((job_ids, words))

    def in_history(self) -> Iterator[SearchResult]:
        """Yield the matching runs and anomalies of the jobs that `in_jobs` found."""
        if self._kind in ("", "execution"):
            yield from self._runs()
        if self._kind in ("", "finding"):
            yield from self._anomalies()

    def _jobs(self, table: JobTable, values: Floats, word_count: int) -> Iterator[SearchResult]:
        """Yield a search's best jobs in the requested state. Each filter scores like a word."""
        filters = sum(query_filter.key != "kind" for query_filter in self._query.filters)
        share = word_count / (word_count + filters or 1)
        count, least = 0, 0.0
        for number in top_indexes(values, STATE_CHECKS_MAX if word_count else len(values)):
            value, job = float(values[number]), table.jobs[number]
            if count == self._limit or value < least:
                return
            if self._matches_state(job):
                count, least = count + 1, max(least, value / 2)
                yield self._job_result(job, share * value + 1 - share)

    def _matches_state(self, job: Job) -> bool:
        """Return whether a job matches the query's `state` and `since` filters."""
        state, since, view = self._state, self._since_us, self._scope.view
        if not state and not since:
            return True
        last = view.last_run(job.id)
        if since and (last is None or last.scheduled_us < since):
            return False
        if state == "running":
            return view.is_busy(job.id)
        if state in FAILING:
            return self._health_of(job).is_failing
        if state in ("paused", "enabled"):  # whether the schedule is in effect, even if runs fail
            is_paused = not job.enabled or view.pause_at(job, self._scope.now_us) is not None
            return is_paused is (state == "paused")
        return not state or self._health_of(job) == state

    def _jobs_by_name(self, table: JobTable, visible: Flags) -> Iterator[SearchResult]:
        """Yield jobs whose names contain all query words, even words that were read as filters."""
        if self._query.filters and self._query.name:
            words = significant_words(self._query.name)
            values = table.texts.scores(words, visible & table.texts.title_matches(words))
            for number in top_indexes(values, self._limit):
                yield self._job_result(table.jobs[number], float(values[number]))

    def _job_result(self, job: Job, value: float) -> SearchResult:
        spec, health = job.spec, self._health_of(job)
        state = "" if health is Health.HEALTHY else health.label
        detail = " · ".join(filter(None, (spec.namespace, spec.schedule, state)))
        kind: schemas.ResultKind = "workflow" if spec.is_workflow else "job"
        return SearchResult(kind, spec.name, detail, "job", {"id": job.id}, value)

    def _actions(self, table: JobTable, visible: Flags) -> Iterator[SearchResult]:
        """Yield actions for a query such as `run nightly`: a verb followed by a job name."""
        verb, *rest = query_words(self._query.question) or [""]
        rest = [word for word in rest if word not in STOP_WORDS]
        page = next((page for page, verbs in ACTIONS.items() if verb in verbs), "")
        if not page or not rest:
            return
        values = table.texts.scores(rest, visible & table.texts.title_matches(rest))
        for number in top_indexes(values, self._limit):
            job = table.jobs[number]
            title, detail = f"{verb.capitalize()} {job.name}", f"{job.namespace} · {CONFIRMED}"
            yield SearchResult(
                "action", title, detail, page, {"id": job.id}, float(values[number]) + 1
            )

    def _runs(self) -> Iterator[SearchResult]:
        """Yield runs that match an ID or ID prefix, or the matching jobs' runs if requested."""
        words, queries = self._query.search_text, self._scope.queries
        if words.startswith("exe_"):
            # A part of an ID is sought only among the latest failures, because all IDs are too
            # many.
            exact = queries.execution(words)
            rows = (
                [exact]
                if exact
                else queries.executions(status=FAILED, limit=RUN_SEARCH_JOBS_MAX)[0]
            )
            yield from (_run_result(row, 2.0) for row in rows if row["id"].startswith(words))
            return
        is_asked = bool(self._kind) or self._state == "failed"
        share = REQUESTED_RUN_WEIGHT if is_asked else INCIDENTAL_RUN_WEIGHT
        for job_ids, error_words in self._error_searches:
            if with_error := self._runs_with_error(job_ids, error_words, is_asked):
                yield from (_run_result(row, share) for row in with_error)
                return
        # Without a kind, a state or a period, the matching jobs are listed, but not their runs.
        if not is_asked and not self._since_us:
            return
        rows, _, self.run_count = queries.executions(
            job_ids=list(self._job_scores) if self._is_bounded else None,
            status=FAILED if self._state in FAILING or not self._kind else None,
            since_us=self._since_us,
            limit=self._limit,
        )
        for row in rows:
            yield _run_result(row, share * self._job_scores.get(row["job_id"], 1.0))

    def _runs_with_error(
        self, job_ids: list[JobId] | None, words: list[str], is_asked: bool
    ) -> list[Document]:
        """Return the newest failed runs that have all the words in their error or job name."""
        if self._state and self._state not in FAILING:
            return []
        rows, _, count = self._scope.queries.executions(
            job_ids=job_ids,
            status=FAILED,
            since_us=self._since_us,
            words=words,
            limit=self._limit if is_asked or len(words) > 1 else INCIDENTAL_RUNS_MAX,
        )
        found = [row for row in rows if any(word in failure_text(row).lower() for word in words)]
        self.run_count = count - len(rows) + len(found) if found else 0
        return found

    def _anomalies(self) -> Iterator[SearchResult]:
        """Yield anomalies that match by title, or by job if the query asks for anomalies."""
        words = significant_words(self._query.name)
        for finding in self._scope.view.findings():
            title, _ = finding_words(finding.detector, finding.metric)
            job = self._scope.view.job(finding.job_id)
            name = job.name if job else finding.job_name
            value = score(words, title, name) / (WHOLE * len(words)) if words else 0.0
            if self._kind:
                value = max(value, self._job_scores.get(finding.job_id, 0.0))
            if value:
                detail, params = f"{name} · {finding.state.value}", {"finding": finding.id}
                yield SearchResult("finding", title, detail, "anomalies", params, value)


def _library_result(entry: LibraryEntry, value: float) -> SearchResult:
    return SearchResult(entry.kind, entry.title, entry.detail, entry.page, entry.params, value)


def _names_of(job: Job) -> set[str]:
    return {job.name.lower(), f"{job.namespace}/{job.name}".lower()}


def _error_of(row: Document) -> str:
    return " ".join((row.get("cause_line") or failure_text(row)).split())


def _run_result(row: Document, value: float) -> SearchResult:
    detail = f"{row['status']} · {row['scheduled_time'][:19].replace('T', ' ')} UTC"
    if error := _error_of(row):
        detail += f" · {error[:ERROR_SHOWN_MAX]}{'…' * (len(error) > ERROR_SHOWN_MAX)}"
    params = {"id": row["id"]}
    return SearchResult("execution", row["job_name"], detail, "execution", params, value, row)
