"""Finds which of the runs that an administrator chose contain a text. These functions block."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

import duckdb

from app.api.problems import not_found
from app.features.audit.schemas import UnsearchableFile
from app.features.logs.redacted_files import FileVerdict, files_by_run, judge_file
from app.node.context import NodeContext
from engine.core import limits
from engine.core.clock import FOREVER_US
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId, Instant, JobId
from engine.files.store import ContentId
from engine.files.unpacking.unpacker import Unpacker
from engine.history.retention.cold_archive import TABLES, load_cold_rows
from engine.history.retention.expiry import OWNER_ID, bind_condition, protected_runs
from engine.history.retention.policy import LegalHoldScope
from engine.history.run_output import OUTPUT_COLUMNS, PAGE_ROWS, changed_rows
from engine.history.storage.schema import EXECUTIONS, Table
from engine.history.store import History
from engine.logs.rewriting import find_example
from engine.logs.store import LogId
from engine.model.runs.execution import Execution
from engine.model.runs.redaction import Replacer
from engine.model.workflows.workflow import workflow_id

_STEPS: Final = protected_runs("false").replace("$open_runs", "$runs")
"""SQL for the runs in `$runs` and their steps, at any depth."""
_IS_SELECTED: Final = f"""
(id IN ({_STEPS}) OR list_contains($jobs::VARCHAR[], job_id)
    OR list_contains($jobs::VARCHAR[], {OWNER_ID})
    OR list_contains($namespaces::VARCHAR[], namespace))
AND epoch_us(coalesce(started_at, scheduled_time)) >= $since
AND epoch_us(coalesce(started_at, scheduled_time)) < $until
"""
_ENCLOSES_CHOSEN: Final = """id IN (
    SELECT run_id FROM workflow_steps WHERE execution_id IN (SELECT id FROM temp.chosen)
)"""
"""A workflow run quotes the errors and outputs of its steps."""
_CHOSEN: Final = """
SELECT chosen.*, coalesce(logs.attempts, []) FROM temp.chosen LEFT JOIN (
    SELECT id, list(attempt) AS attempts FROM (
        SELECT execution_id AS id, attempt FROM attempt_reports WHERE log_bytes > 0
        UNION SELECT execution_id, attempt FROM attempts WHERE outcome IN ('lost', 'cancelled')
            AND execution_id IN (SELECT id FROM temp.chosen WHERE is_command)
    ) SEMI JOIN temp.chosen USING (id) GROUP BY id
) AS logs USING (id)
"""
"""The fields of `ChosenRun`. An attempt that was cut short may have a log, but reports no size."""
_JOBS: Final = "SELECT job_id, any_value(job), bool_or(is_held) FROM temp.chosen GROUP BY job_id"
_INCIDENTS: Final = """
SELECT execution_id, list(DISTINCT id) FROM incidents
WHERE execution_id IN (SELECT id FROM temp.chosen) GROUP BY execution_id
"""


class Selection(NamedTuple):
    """The runs, jobs and namespace patterns that were named, and the period of the runs' starts."""

    runs: list[ExecutionId]
    jobs: list[JobId]
    namespaces: list[str]
    since_us: Instant
    until_us: Instant


class ChosenRun(NamedTuple):
    """A run. `since_us` precedes its rows, and `logged` are its attempts with a log."""

    id: ExecutionId
    job_id: JobId
    job: str
    fire_us: Instant
    since_us: Instant
    attempts: int
    is_command: bool
    is_held: bool
    logged: list[int]

    @property
    def namespace(self) -> str:
        return self.job.partition("/")[0]


class ChosenJob(NamedTuple):
    """A job with chosen runs. It `is_held` if any of those is."""

    name: str
    is_held: bool


class Match(NamedTuple):
    """A run that contains the text, or has logs or files that were not read and that may."""

    run: ChosenRun
    example: str
    logs: int
    unread_logs: int
    unsearchable: tuple[UnsearchableFile, ...] = ()


@dataclass
class SearchResult:
    """The runs that match, held or not, and those that cannot be searched until they have ended.

    `incidents` has the IDs of the incidents that quote each matching run, and `jobs` the jobs of
    all chosen runs that have ended. `spared_files` has the runs whose files were not searched.
    """

    matches: list[Match] = field(default_factory=list)
    unfinished: list[ChosenRun] = field(default_factory=list)
    incidents: dict[ExecutionId, list[str]] = field(default_factory=dict)
    jobs: dict[JobId, ChosenJob] = field(default_factory=dict)
    spared_files: list[tuple[ChosenRun, set[ContentId]]] = field(default_factory=list)


def search(
    node: NodeContext,
    selection: Selection,
    replacer: Replacer,
    *,
    is_limited: bool,
    read_us: int = FOREVER_US,
) -> SearchResult:
    """Search the rows, logs and files of the selected runs. After `read_us`, logs count as unread.

    Raises:
        Refusal: NOT_FOUND for a run or namespace that has no record.
        LimitExceeded: too many runs match, and the search `is_limited`.
        NotReady: the legal holds cannot be evaluated, or cold storage cannot be read.
    """
    history, result = node.history, SearchResult()
    deadline_us = node.clock.monotonic_us() + read_us
    open_runs = node.view.open_executions()
    held = history.held()  # this waits until the history has the runs that are no longer open
    with history.cursor() as db, closing(Unpacker()) as unpacker:
        selection = selection._replace(namespaces=_namespaces(db, selection.namespaces))
        _choose(history, db, selection, held)
        known = db.execute(
            "SELECT id FROM temp.chosen WHERE id IN (SELECT unnest(?::VARCHAR[]))", [selection.runs]
        ).fetchall()
        open_ids = [run.id for run in open_runs]
        for unknown in sorted({*selection.runs} - {run for (run,) in known} - {*open_ids}):
            raise not_found("run", unknown, "give the ID of a run that started in the period")
        # A workflow that is still running keeps the output of its steps, and records it again.
        steps = {run for (run,) in db.execute(_STEPS, {"runs": open_ids}).fetchall()}
        examples = _search_rows(history, db, replacer, is_limited)
        changed = 0
        db.execute(_CHOSEN)
        while rows := db.fetchmany(PAGE_ROWS):
            files = files_by_run(node, [row[0] for row in rows])
            for run in map(ChosenRun._make, rows):
                if replacer.spares_files and run.id in files:
                    result.spared_files.append((run, {*files.pop(run.id)}))
                if run.id in steps:
                    result.unfinished.append(run)
                    continue
                match = Match(run, examples.get(run.id, ""), 0, len(run.logged))
                if node.clock.monotonic_us() < deadline_us:
                    match = _search_logs(node, run, replacer, match.example)
                    match = _search_files(node, match, files.get(run.id, {}), replacer, unpacker)
                if match.example or match.unread_logs or match.unsearchable:
                    result.matches.append(match)
                    changed += not run.is_held
            if is_limited:
                limits.REDACTED_RUNS.check(changed, "runs")
        result.incidents = dict(db.execute(_INCIDENTS).fetchall())
        for job_id, name, is_held in db.execute(_JOBS).fetchall():
            job = node.view.current_or_deleted_job(job_id)
            result.jobs[job_id] = ChosenJob(f"{job.namespace}/{job.name}" if job else name, is_held)
    result.unfinished += _selected_open_runs(node, open_runs, selection, held)
    return result


def _search_files(
    node: NodeContext,
    match: Match,
    files: Mapping[ContentId, str],
    replacer: Replacer,
    unpacker: Unpacker,
) -> Match:
    """Add a run's unsearchable files to its match, and an example if only a file changes."""
    example, unsearchable = match.example, list[UnsearchableFile]()
    for content, name in files.items():
        try:
            node.hooks.fetch_content(content)  # it may be only in cold storage
            verdict = judge_file(node.dispatch.contents.path(content), replacer, unpacker)
        except NotReady as error:
            problem = f"{error}; whoever has it deletes it if it has the text"
            verdict = FileVerdict(is_deleted=False, problem=problem)
        shown = replacer.replace(name)
        if verdict.is_deleted:
            example = example or f"the file {shown} is deleted"
        if verdict.problem:
            unsearchable.append(
                {
                    "run": match.run.id,
                    "job": match.run.job,
                    "name": shown,
                    "reason": verdict.problem,
                    "deleted": verdict.is_deleted,
                }
            )
    return match._replace(example=example, unsearchable=tuple(unsearchable))


def _selected_open_runs(
    node: NodeContext, runs: Iterable[Execution], selection: Selection, held: LegalHoldScope
) -> Iterator[ChosenRun]:
    for run in runs:
        job = node.view.job(workflow_id(run.job_id))
        is_named = job and (job.id in selection.jobs or job.namespace in selection.namespaces)
        has_started = run.started_us and selection.since_us <= run.started_us < selection.until_us
        if run.id in selection.runs or (is_named and has_started):
            name = f"{job.namespace}/{job.name}" if job else ""
            # A legal hold can name the run, its job by ID or by name, or its namespace.
            is_held = run.id in held.runs or bool({workflow_id(run.job_id), name} & held.jobs)
            yield ChosenRun(
                id=run.id,
                job_id=run.job_id,
                job=name,
                fire_us=run.scheduled_us,
                since_us=run.started_us,
                attempts=run.attempt,
                is_command=False,
                is_held=is_held or bool(job and job.namespace in held.namespaces),
                logged=[],
            )


def _namespaces(db: duckdb.DuckDBPyConnection, patterns: list[str]) -> list[str]:
    """Return the namespaces that match any of some patterns, each of which must match one."""
    known = "SELECT namespace FROM job_versions UNION SELECT namespace FROM executions"
    names = [name for (name,) in db.execute(known).fetchall()] if patterns else []
    for pattern in patterns:
        if pattern != "*" and not any(fnmatchcase(name, pattern) for name in names):
            raise not_found("namespace", pattern, "give a name, or a pattern such as pay-*")
    return [name for name in names if any(fnmatchcase(name, pattern) for pattern in patterns)]


def _choose(
    history: History, db: duckdb.DuckDBPyConnection, selection: Selection, held: LegalHoldScope
) -> None:
    """Create the temporary table `chosen`, with the selected runs that have finished."""
    values = held.values | selection._asdict()
    values |= {"since": selection.since_us, "until": selection.until_us, "open_runs": [*held.runs]}

    def execute(statement: str, source: str, condition: str) -> int:
        query = f"""
            {statement} SELECT id, job_id, namespace || '/' || job_name AS job,
                epoch_us(scheduled_time) AS fire_us,
                epoch_us(least(started_at, recorded_at)) AS since_us, attempts,
                method = 'RUN' AS is_command,
                {held.condition} OR id IN ({protected_runs(held.condition)}) AS is_held
            FROM {source} WHERE {condition}
        """  # noqa: S608  # trusted SQL
        return int(db.execute(*bind_condition(query, values)).fetchall()[0][0])

    def add(source: str, condition: str) -> int:
        is_new = "id NOT IN (SELECT id FROM temp.chosen)"
        return execute("INSERT INTO temp.chosen", source, f"{condition} AND {is_new}")

    execute("CREATE TEMP TABLE chosen AS", "executions", _IS_SELECTED)
    local_since_us = history.cold_storage.local_since_us
    for source in _cold_rows(history, db, EXECUTIONS, selection.since_us, local_since_us):
        add(source, _IS_SELECTED)
    while add("executions", _ENCLOSES_CHOSEN):
        pass


def _cold_rows(
    history: History,
    db: duckdb.DuckDBPyConnection,
    table: Table,
    since_us: Instant,
    until_us: Instant = FOREVER_US,
) -> Iterator[str]:
    """Load each day of a period from cold storage in turn, and yield the name of its copy."""
    cold = history.cold_storage
    for day in [day for day in cold.days().values() if since_us < day.end_us <= until_us]:
        with cold.local_copies([day], 0, FOREVER_US, table, patience_s=None) as paths:
            if paths:
                load_cold_rows(db, table, paths)
                yield "temp.cold"
                db.execute("DROP TABLE temp.cold")


def _search_rows(
    history: History, db: duckdb.DuckDBPyConnection, replacer: Replacer, is_limited: bool
) -> dict[ExecutionId, str]:
    """Return an example for each chosen run that has the text in a row."""
    examples: dict[ExecutionId, str] = {}
    since_us, held_count = db.execute(
        "SELECT coalesce(min(since_us), ?), count(*) FILTER (is_held) FROM temp.chosen",
        [FOREVER_US],
    ).fetchall()[0]

    def search_in(table: Table, source: str) -> None:
        for row in changed_rows(db, table, source, replacer):
            examples.setdefault(row.run, row.example or replacer.replacement)
            if is_limited:
                limits.REDACTED_RUNS.check(len(examples) - held_count, "runs")

    for table in OUTPUT_COLUMNS:
        search_in(table, table.name)
    for table in TABLES:
        for source in _cold_rows(history, db, table, since_us):
            search_in(table, source)
    return examples


def _search_logs(node: NodeContext, run: ChosenRun, replacer: Replacer, example: str) -> Match:
    store, logs, unread = node.dispatch.logs, 0, {*run.logged}
    for attempt in range(1, run.attempts + 1) if store.is_in_use else ():
        if reader := store.open(LogId(run.id, attempt)):
            with reader:
                found = find_example(reader, replacer)
            if found:
                example, logs = found, logs + 1
            if found or reader.is_finished:
                unread.discard(attempt)
    return Match(run, example, logs, len(unread))
