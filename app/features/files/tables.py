"""Hands stored tables to the SQL sandbox, which is the only place where a node reads them."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, date, datetime
from functools import partial
from typing import Final

from msgspec import structs

from app.api.job_lookup import find_job
from app.api.problems import Refusal
from app.features.files.results import files_named
from app.features.files.table_fetching import fetch_table, name_dates
from app.node.context import NodeContext
from app.node.run_content import content_of
from app.node.services import Services
from engine.core import limits
from engine.core.english import counted
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.ids import ExecutionId
from engine.files.names import printable
from engine.history.queries.current_results import Result, current_results
from engine.history.queries.run_files import RunFile, files_of, runs_with_files
from engine.history.readable import fetch_all
from engine.history.sandbox.interface import QueryContext, SqlQueryResult
from engine.history.sandbox.protocol import LABEL_TYPES, FileSeries, TableFile
from engine.model.jobs.job import Job
from engine.model.runs.tables import partitions_of, table_format
from engine.model.workflows.workflow import is_step
from engine.timing.periods import Covers

HISTORY_WAIT_S: Final = 8.0
NAMES_SHOWN: Final = 10
_NAMESPACES: Final = """
SELECT id, namespace FROM executions WHERE id IN (SELECT unnest(string_split($ids, ',')))
"""
_NO_TABLE: Final = (
    "is not a table, because its name does not end in .parquet, .csv, .tsv or .csv.gz"
)


def preview_table(services: Services, found: RunFile, rows: int) -> SqlQueryResult:
    """Return the first rows of a stored table. This blocks.

    Raises:
        InvalidDocument: the file is no table, cannot be read, or is gone.
    """
    if table_format(found.path) is None:
        raise InvalidDocument([Problem("name", f"{found.path} {_NO_TABLE}", "download it instead")])
    files = _table_files(services.context, [(found, {})])
    context = QueryContext(
        find_files=lambda job, name: FileSeries(job=job, name=name, files=files),
        fetch_file=partial(fetch_table, services.context),
    )
    try:
        return services.sandbox.query("FROM run_file('run', 'file')", rows, context=context)
    except InvalidDocument as error:
        reason = error.problems[0].reason
        raise InvalidDocument([Problem("name", reason, "download it instead")]) from error


def find_series(services: Services, ref: str, name: str) -> FileSeries:
    """Return the files that `run_file(ref, name)` reads for a caller. This blocks."""
    try:
        job, path = find_job(services, ref), name
        if is_step(job.id):
            workflow, _, step = job.id.partition(".")
            job, path = find_job(services, workflow), f"{step}/{name}"
        results, foreign = _results_of(services, job)
        matches = _matching_tables(services, job, results, path, foreign)
    except (Refusal, InvalidDocument) as error:
        return FileSeries(job=ref, name=name, problem=_in_words(error))
    has_times = job.spec.covers in (None, Covers.PREVIOUS_HOUR)
    labelled = [(found, _labels(result, found, has_times=has_times)) for result, found in matches]
    files = _table_files(services.context, labelled)
    files += _foreign_files(foreign, files, has_times=has_times)
    first = min(result.date for result, _ in matches)
    if job.spec.is_workflow and "/" in path:  # the step may have had another name
        earlier = [result for result in results if result.date < first]
        namesakes = files_named(services.history, earlier, path.partition("/")[2])
        first = min((result.date for result, _ in namesakes), default=first)
    missing = {each.date for each in results if each.date >= first}
    missing -= {result.date for result, _ in matches}
    return FileSeries(
        job=ref, name=name, files=files, notice=_gaps(job.name, name, sorted(missing))
    )


def _gaps(ref: str, name: str, dates: Sequence[date]) -> str:
    """Return a sentence on the dates without rows, or "" if there are none."""
    if not dates:
        return ""
    others = f" and {counted(len(dates) - 1, 'earlier date')}" if len(dates) > 1 else ""
    return f"{ref} has no successful run with {printable(name)} for {dates[-1]}{others}"


def _in_words(error: Refusal | InvalidDocument) -> str:
    hints = [problem.hint for problem in error.problems if problem.hint]
    reason = error.problems[0].reason if isinstance(error, InvalidDocument) else str(error)
    return "; ".join([reason, *hints[:1]])


def _results_of(services: Services, job: Job) -> tuple[list[Result], list[Result]]:
    """Return a job's results that the caller may read, and the others that have files."""
    if job.namespace not in services.team:
        raise _problem(f"reading the files of {job.name} needs execution:read in {job.namespace}")
    if not services.history.wait_for(services.view.applied_index, HISTORY_WAIT_S):
        raise NotReady("the node's history is behind, so run_file would miss the latest runs")
    # The caller's own history lacks the runs from before the job came from another namespace.
    results = current_results(services.context.history, job, limits.SQL_FILE_RUNS.maximum + 1)
    limits.SQL_FILE_RUNS.check(len(results), "sql")
    hidden = hidden_among(services, results)
    with_files = runs_with_files(services.context.history, hidden)
    return (
        [each for each in results if each.execution_id not in hidden],
        [each for each in results if each.succeeded and each.execution_id in with_files],
    )


def hidden_among(services: Services, results: Sequence[Result]) -> set[ExecutionId]:
    """Return the runs of some results that are in a namespace which the caller may not read."""
    if services.team.is_everywhere:
        return set()
    ids = ",".join(result.execution_id for result in results)
    rows = fetch_all(services.context.history, _NAMESPACES, {"ids": ids})
    return {run for run, namespace in rows if namespace not in services.team}


def _foreign_files(
    foreign: Sequence[Result], files: Sequence[TableFile], *, has_times: bool
) -> list[TableFile]:
    """Return files that fail any query which needs the days of unreadable results.

    They have the partitions of the readable `files`, because their own must not be revealed.
    """
    if not foreign:
        return []
    partitions = {
        tuple(pair for pair in file.labels.items() if pair[0] not in LABEL_TYPES) for file in files
    }
    problem = _moved_problem(foreign)
    return [
        TableFile(
            path="",
            name=files[0].name,
            labels=_time_labels(result, has_times=has_times) | dict(partition),
            problem=problem,
        )
        for result in foreign
        for partition in sorted(partitions)
    ]


def _moved_problem(foreign: Sequence[Result]) -> str:
    dates = name_dates(str(result.date) for result in foreign)
    return (
        f"the results of {dates} were written before the job moved from a namespace that you may "
        "not read; run those days again, or ask for access"
    )


def _matching_tables(
    services: Services, job: Job, results: Sequence[Result], name: str, foreign: Sequence[Result]
) -> list[tuple[Result, RunFile]]:
    history, results = services.history, [result for result in results if result.succeeded]
    matches = [pair for pair in files_named(history, results, name) if table_format(pair[1].path)]
    if foreign and not matches:
        raise _problem(_moved_problem(foreign))
    if not matches:
        latest = files_of(history, {"": results[0].execution_id}) if results else []
        tables = [found.path for found in latest if table_format(found.path)][:NAMES_SHOWN]
        hint = f"the latest one has {', '.join(tables)}" if tables else ""
        raise _problem(f"no successful run of {job.name} has a Parquet or CSV file {name}", hint)
    _check_one_step(matches, name)
    return matches


def _check_one_step(matches: Sequence[tuple[Result, RunFile]], name: str) -> None:
    """Refuse a name without a step if several steps of one run have it, as it would mix tables."""
    if "/" in name:
        return
    steps: dict[str, str] = {}
    for result, found in matches:
        step = found.path.partition("/")[0] if found.path != found.file.name else ""
        if (other := steps.setdefault(result.execution_id, step)) != step:
            raise _problem(f"the steps {other} and {step} both have {name}", f"use {step}/{name}")


def _problem(reason: str, hint: str = "") -> InvalidDocument:
    return InvalidDocument([Problem("sql", reason, hint)])


def _time_labels(result: Result, *, has_times: bool) -> dict[str, str]:
    labels = {"run_date": str(result.date)}
    if has_times:
        start = datetime.fromtimestamp(result.start_us // 1_000_000, UTC)
        labels["run_time"] = f"{start:%Y-%m-%d %H:%M:%S}+00"
    return labels


def _labels(result: Result, found: RunFile, *, has_times: bool) -> dict[str, str]:
    labels = _time_labels(result, has_times=has_times)
    partitions = partitions_of(found.file.name).items()
    return labels | {column: value for column, value in partitions if column not in LABEL_TYPES}


def _table_files(
    node: NodeContext, labelled: Sequence[tuple[RunFile, dict[str, str]]]
) -> list[TableFile]:
    """Return files as the sandbox takes them. It asks for those that this node lacks."""
    store, files = node.dispatch.contents, []
    withheld = (labels.get("run_date", "") for found, labels in labelled if found.file.problem)
    dates = name_dates(withheld)
    for found, labels in labelled:
        file = TableFile(path="", name=found.path, table=found.file.table, labels=labels)
        if found.file.problem:
            problem = f"{file.subject} was not stored, because {found.file.problem}"
            if dates != labels.get("run_date", ""):
                problem += f"; files are missing for {dates}"
            files.append(structs.replace(file, problem=problem))
        else:
            files.append(structs.replace(file, path=str(store.path(content_of(found)).absolute())))
    return files
