"""Imports a file's rows into the run history in batches, tracking each line's outcome."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final

from app.client.api import ApiClient
from app.client.columns import Plan
from app.client.past_runs import Reading, to_document
from app.formats.csv_rows import Line
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


BATCH_ROWS: Final = 2_000
BATCH_TEXT: Final = 1 << 20  # characters of error text; batches are also limited in bytes
REFUSALS_MAX: Final = 1_000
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
        for refusal in answer["refusals"]:
            line = numbers[refusal["row"]]
            self._keep(Refusal(line, refusal["field"], refusal["reason"], refusal["hint"]))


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
    for numbers, documents in _batches(lines, plan, reading, account):
        if documents:
            # Not `import_history`: scripts may pass the legacy client.
            body = {"label": label, "executions": documents, "dry_run": dry_run}
            response = client.request(
                "POST", "/api/v1/history/import", document=body, key=new_request_id()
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
        try:
            document = to_document(line.values, plan, reading)
        except InvalidDocument as error:
            account.refuse(line.number, error.problems)
            continue
        numbers.append(line.number)
        documents.append(document)
        text += len(document.get("error", ""))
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
