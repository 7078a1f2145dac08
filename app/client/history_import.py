"""Imports a file's rows into the run history in batches, tracking each line's outcome."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final, cast

from app.client.amounts import check_amounts
from app.client.api import ApiClient
from app.client.columns import Plan, make_plan
from app.client.past_runs import Reading, is_slurm_step, job_fields, settled, to_document
from app.client.sheets import Sheet
from app.client.source_names import SourceName
from app.formats.csv_rows import Line
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


BATCH_ROWS: Final = 2_000
BATCH_TEXT: Final = 1 << 20  # characters of errors and metrics; batches are also limited in bytes
REFUSALS_MAX: Final = 1_000
NAMES_SHOWN: Final = 10
_NOT_IN_LABELS: Final = re.compile(r"[^A-Za-z0-9._-]+")


@dataclass(frozen=True, slots=True)
class Refusal:
    """The reason why one line of a history file was rejected."""

    line: int
    field: str
    reason: str
    hint: str


@dataclass(slots=True)
class Account:
    """Running totals of a history import. Only the first rejections are kept in detail."""

    lines: int = 0
    imported: int = 0
    duplicates: int = 0
    refused: int = 0
    refusals: list[Refusal] = field(default_factory=list)
    words: Counter[tuple[str, str]] = field(default_factory=Counter)
    """Number of rows for each pair of source status word and the status it was read as."""
    steps: int = 0
    """Number of rows that were skipped because they are steps of Slurm jobs."""
    jobs: dict[str, types.HistoryJob] = field(default_factory=dict)
    """The job that each name in the file was matched to."""

    def job_report(self) -> list[types.HistoryJob]:
        """Return the file's job names, beginning with those that have no job."""
        return sorted(self.jobs.values(), key=lambda job: (bool(job["job"]), job["source"]))

    def warnings(self, label: str, *, dry_run: bool) -> list[str]:
        """Return sentences about the runs that are skipped or do not reach a job."""
        undo = (
            f"delete the import with chronosctl cluster history delete-import {label} -n NAMESPACE "
            "(the one that you imported into, or default)"
        )
        jobs, warnings = self.jobs.values(), []
        if self.steps:
            warnings.append(f"Skipped {counted(self.steps, 'step')} of Slurm jobs.")
        if unknown := sum(job["match"] == "unknown" for job in jobs):
            first = "Import" if dry_run else f"To correct this, {undo}. Then import"
            warnings.append(
                f"No job was found for {counted(unknown, 'name')}, so those runs belong to no job. "
                f"{first} the missing jobs, choose the namespace that has them, or map the names "
                "to existing jobs."
            )
        if elsewhere := sum(job["stored_elsewhere"] for job in jobs):
            warnings.append(
                f"An earlier import stored {counted(elsewhere, 'run')} under another job or none. "
                f"To move them, {undo}, and import the file again."
            )
        return warnings

    def told_words(self) -> list[dict[str, Any]]:
        """Return the file's status words that were mapped to another name, most frequent first."""
        return [
            {"word": word, "status": status, "rows": count}
            for (word, status), count in self.words.most_common()
            if word.lower() != status
        ]

    def refuse(self, line: int, problems: Iterable[Problem]) -> None:
        """Record that a line was rejected because of the given problems."""
        self.refused += 1
        for problem in problems:
            self._keep(Refusal(line, problem.field, problem.reason, problem.hint))

    def _keep(self, refusal: Refusal) -> None:
        if len(self.refusals) < REFUSALS_MAX:
            self.refusals.append(refusal)

    def add(self, answer: types.HistoryImported, numbers: list[int]) -> None:
        """Add a batch's response to the totals. `numbers` are the line numbers of its rows."""
        self.imported += answer["imported"]
        self.duplicates += answer["duplicates"]
        self.refused += answer["refused"]
        for job in answer["jobs"]:
            if (total := self.jobs.setdefault(job["source"], job)) is not job:
                total["rows"] += job["rows"]
                total["stored_elsewhere"] += job["stored_elsewhere"]
        for refusal in answer["refusals"]:
            line = numbers[refusal["row"]]
            self._keep(Refusal(line, refusal["field"], refusal["reason"], refusal["hint"]))


def plan_import(sheet: Sheet, columns: Mapping[str, str], reading: Reading) -> tuple[Plan, Reading]:
    """Map a file's columns, and complete the user's options with what the file shows.

    Raises:
        InvalidDocument: the columns are not sufficient, or an option does not fit the file.
    """
    plan = make_plan(sheet.columns, columns, job=reading.job, sample=sheet.sample())
    reading = replace(reading, commas=sheet.has_commas)
    reading = settled((line.values for line in sheet.lines()), plan, reading)
    plan, reading = check_amounts((line.values for line in sheet.lines()), plan, reading)
    overrides = reading.job and not plan.columns.keys().isdisjoint(("job_name", "job_id"))
    if not overrides and not reading.job_mapping:
        return plan, reading
    rows = (line.values for line in sheet.lines() if not (line.fault or is_slurm_step(line.values)))
    names = {SourceName.of(job_fields(values, plan, reading)) for values in rows}
    keys = {key for name in names for key in name.keys}
    listed = ", ".join(sorted(map(str, names))[:NAMES_SHOWN])
    if unused := sorted(reading.job_mapping.keys() - keys):
        reason = f"the file has no job named {', '.join(map(repr, unused))}"
        raise InvalidDocument([Problem("map-job", reason, f"use one of its names: {listed}")])
    others = [str(name) for name in names if name.name != reading.job] if overrides else []
    if len(others) > 1 or (others and reading.job_mapping):
        reason = f"cannot apply to all rows, because the file names their jobs: {listed}"
        hint = "map each name to a job, or ignore the column with the names"
        raise InvalidDocument([Problem("job", reason, hint)])
    return plan, replace(
        reading, job_mapping=dict.fromkeys(others, reading.job) or reading.job_mapping
    )


def job_mapping_of(assignments: Iterable[str]) -> dict[str, str]:
    """Parse the user's `NAME=JOB` options.

    >>> job_mapping_of(["Nightly build=ci/nightly"])
    {'Nightly build': 'ci/nightly'}

    Raises:
        InvalidDocument: an option is not in this format, or a name is mapped to two jobs.
    """
    mapping: dict[str, str] = {}
    for text in assignments:
        name, _, job = map(str.strip, text.rpartition("="))
        if not name or not job or mapping.setdefault(name, job) != job:
            reason = f"{text[:80]!r} is not NAME=JOB, or repeats a name"
            raise InvalidDocument([Problem("map-job", reason, "such as 'Nightly build=nightly'")])
    return mapping


def import_lines(
    client: ApiClient,
    label: str,
    lines: Iterable[Line],
    plan: Plan,
    reading: Reading,
    *,
    dry_run: bool = False,
) -> Iterator[Account]:
    """Import lines in batches, yielding the totals after each batch and at least once.

    An interrupted import can be restarted from the first line, because rows that were already
    imported count as duplicates.

    Raises:
        ApiError: the node rejects a whole batch.
        Unreachable: no node responds.
    """
    account = Account()
    reading = replace(reading, seen=account.words)
    matching = {"namespace": reading.only_namespace, "job_mapping": reading.job_mapping}
    matching = {name: value for name, value in matching.items() if value}
    for numbers, documents in _batches(lines, plan, reading, account):
        if documents:
            body = {"label": label, "executions": documents, "dry_run": dry_run, **matching}
            response = client.import_history(
                cast("types.HistoryImport", body), idempotency_key=new_request_id()
            )
            account.add(response, numbers)
        yield account


def _batches(
    lines: Iterable[Line], plan: Plan, reading: Reading, account: Account
) -> Iterator[tuple[list[int], list[dict[str, Any]]]]:
    numbers: list[int] = []
    documents: list[dict[str, Any]] = []
    text = 0
    for line in lines:
        account.lines += 1
        if line.fault is not None:
            account.refuse(line.number, [line.fault])
            continue
        if is_slurm_step(line.values):
            account.steps += 1
            continue
        try:
            document = to_document(line.values, plan, reading)
        except InvalidDocument as error:
            account.refuse(line.number, error.problems)
            continue
        numbers.append(line.number)
        documents.append(document)
        text += len(document.get("error", "")) + 3 * len(str(document.get("metrics", "")))
        if len(documents) >= BATCH_ROWS or text >= BATCH_TEXT:
            yield numbers, documents
            numbers, documents, text = [], [], 0
    yield numbers, documents


def label_of(file_name: str) -> str:
    """Derive the default import label from a file name, so a file always gets the same one.

    >>> label_of("/tmp/Airflow runs (2026).csv")
    'Airflow-runs-2026'
    """
    stem = _NOT_IN_LABELS.sub("-", PurePath(file_name).stem).strip("-._")
    return stem[:64] or "import"
