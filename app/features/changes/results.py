"""Compares what a step has produced: its tables, other files, metrics and outputs."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from analytics.charts.units import duration
from analytics.models.change import is_unusual
from analytics.table_changes import value_kind
from app.features.changes.ranking import Change, Weight
from app.features.changes.records import StepRecord
from app.features.changes.usual import is_new_text, number, usual_range
from app.features.changes.wording import abridged, named, quoted
from engine.core.english import counted, file_size
from engine.model.runs.tables import TableProfile, table_format, table_name

NOTABLE_MISSING_SHARE: Final = 0.2
COST_FACTOR: Final = 3
NOTABLE_DURATION_NS: Final = 60 * 10**9
NOTABLE_FAILED_DURATION_NS: Final = 10 * 10**9
"""It is shorter, so that a step that ran into a short timeout is reported."""
NOTABLE_MEMORY_BYTES: Final = 200 * 10**6
_LAYOUT: Final = {
    "delim": "separator",
    "encoding": "encoding",
    "decimal_separator": "decimal separator",
    "dateformat": "date format",
}


class _Table:
    """The files of a step that have one name apart from dates, as one table.

    Attributes:
        columns: the columns that any of the files has.
        missing: for each column that all files have, its share of missing values.
        kinds: for each of those that has a value, its kinds of value, each with a type's name.
        part_rows: the number of rows of each file.
    """

    def __init__(self, profiles: Sequence[TableProfile]):
        self.part_rows = [profile.rows for profile in profiles]
        self.rows = sum(self.part_rows)
        self.layout = profiles[0].layout
        columns = defaultdict[str, list[int]](list)
        self.kinds: dict[str, dict[str, str]] = {}
        for profile in profiles:
            for column in profile.columns:
                columns[column.name].append(column.missing)
                if not profile.is_empty(column):
                    kind = value_kind(column.type, is_csv=self.layout is not None)
                    self.kinds.setdefault(column.name, {})[kind] = column.type
        self.columns = dict.fromkeys(columns)
        self.missing = {
            name: sum(counts) / (self.rows or 1)
            for name, counts in columns.items()
            if len(counts) == len(profiles)
        }


def data_changes(
    step_name: str, step: StepRecord, earlier: Sequence[StepRecord]
) -> Iterator[Change]:
    """Yield the changes of a step's tables and files. `earlier` has the newest first."""
    tables, usual_tables = _tables(step), [*map(_tables, earlier)]
    is_whole = step.has_succeeded or len(step.runs) == 1
    for name, table in tables.items():
        if usual := [each[name] for each in usual_tables if name in each]:
            subject = quoted(name) + (_of(step_name) if name != step_name else "")
            yield from _table_change(subject, table, usual, compares_rows=is_whole)
    if not step.has_succeeded:  # it may have stopped before it wrote the others
        return
    files, usual_files = _files(step), [*map(_files, earlier)]
    for key, (name, size) in usual_files[0].items():
        if key not in files and all(key in each for each in usual_files):
            yield Change(
                "data", f"{quoted(name)}{_of(step_name)} is missing.", Weight.DAMAGE, [name]
            )
        elif key in files and not files[key][1] and size and key not in tables:
            name = files[key][0]  # noqa: PLW2901  # it may have another date
            yield Change("data", f"{quoted(name)}{_of(step_name)} is empty.", Weight.DAMAGE, [name])
    for file in step.files:
        is_table = bool(table_format(file.name))
        was_read = is_table and table_name(file.name) in usual_tables[0]
        if problem := file.problem or (file.size_bytes and was_read and file.table_problem):
            verb = "was not stored" if file.problem else "cannot be read"
            text = f"{quoted(file.name)}{_of(step_name)} {verb}, because {problem}."
            yield Change("data", text, Weight.DAMAGE, [file.name])


def _of(step_name: str) -> str:
    return f" of {quoted(step_name)}" if step_name else ""


def _tables(step: StepRecord) -> dict[str, _Table]:
    profiles = defaultdict[str, list[TableProfile]](list)
    for file in step.files:
        if file.table:
            profiles[table_name(file.name)].append(file.table)
    return {name: _Table(parts) for name, parts in profiles.items()}


def _files(step: StepRecord) -> dict[str, tuple[str, int]]:
    """Return the name and size of each file, by a key that dates and numbers do not change."""
    return {
        table_name(file.name) if table_format(file.name) else re.sub(r"\d+", "0", file.name): (
            file.name,
            file.size_bytes,
        )
        for file in step.files
    }


def _table_change(
    subject: str, table: _Table, usual: Sequence[_Table], *, compares_rows: bool
) -> Iterator[Change]:
    """Yield at most one change, which says all that is unusual about a table."""
    last = usual[0]
    lost = [name for name in last.missing if name not in table.missing]
    lost = [name for name in lost if all(name in each.missing for each in usual[:3])]
    gained = [name for name in table.columns if all(name not in each.columns for each in usual)]
    clauses = [f"lost {named('column', lost)}"] if lost else []
    if gained:
        names = abridged([*map(quoted, gained)]) if lost else named("column", gained)
        clauses.append(f"gained {names}")
    damaged = dict(_damaged_columns(table, usual))
    others = [*damaged.values(), *_layout_changes(table, last)]
    if others:
        clauses.append(f"has {abridged(others)}")
    earlier_rows = [each.rows for each in usual]
    has_unusual_rows = compares_rows and is_unusual(table.rows, earlier_rows)
    small_part = _small_part(table, usual) if compares_rows and not has_unusual_rows else ""
    if not (clauses or has_unusual_rows or small_part):
        return
    sentences = [f"{subject} {', and '.join(clauses)}."] if clauses else []
    rows = f"{'It' if clauses else subject} has {counted(table.rows, 'row')}"
    if has_unusual_rows:
        sentences.append(f"{rows} instead of {usual_range(earlier_rows)}.")
    elif small_part:
        sentences.append(f"{rows}, but {small_part}.")
    elif compares_rows:
        sentences.append(f"{rows}, as usual.")
    has_other_size = has_unusual_rows or small_part
    is_broken = lost or others or (has_other_size and not all(table.part_rows))
    weight = Weight.DAMAGE if has_other_size else Weight.HARMLESS
    yield Change(
        "data",
        " ".join(sentences),
        # Data is rarely broken by chance on the day of a failure, whereas code is edited daily.
        Weight.CAUSE - 0.25 if is_broken else weight,
        [*lost, *gained, *damaged],
        new_columns=gained,
    )


def _small_part(table: _Table, usual: Sequence[_Table]) -> str:
    """Describe the smallest file of a table, as from one entry of a fan-out, if it is unusual."""
    rows, earlier = min(table.part_rows), [min(each.part_rows) for each in usual]
    if rows < min(earlier) and is_unusual(rows, earlier):
        count = len(table.part_rows)
        return f"one of its {count:,} files has {rows:,} instead of at least {min(earlier):,}"
    return ""


def _damaged_columns(table: _Table, usual: Sequence[_Table]) -> Iterator[tuple[str, str]]:
    """Yield the columns with another type or with more missing values, each with a phrase."""
    for name, share in table.missing.items():
        shares = [each.missing[name] for each in usual if each.rows and name in each.missing]
        before = {kind: text for each in usual for kind, text in each.kinds.get(name, {}).items()}
        new = [text for kind, text in table.kinds.get(name, {}).items() if kind not in before]
        # In a column that was always complete, even one missing value is notable.
        is_first_gap = share > 0 and len(shares) > 1 and not any(shares)
        if shares and (is_first_gap or share > max(shares) + NOTABLE_MISSING_SHARE):
            count = counted(round(share * table.rows), "missing value")
            yield name, f"{count if share < 1 else 'no values'} in {quoted(name)}"
        elif before and new:
            old = next(iter(before.values()))
            yield name, f"{quoted(name)} as {quoted(new[0])} instead of {quoted(old)}"


def _layout_changes(table: _Table, last: _Table) -> Iterator[str]:
    if table.layout and last.layout and table.rows and last.rows:
        for option, noun in _LAYOUT.items():
            now, before = getattr(table.layout, option), getattr(last.layout, option)
            if now and before and now != before:
                now, before = (quoted(each.replace("\t", "\\t")) for each in (now, before))
                yield f"the {noun} {now} instead of {before}"


def metric_changes(
    step_name: str, step: StepRecord, earlier: Sequence[StepRecord]
) -> Iterator[Change]:
    """Yield the unusual metrics and outputs of a step. Row counts belong to its tables."""
    # A failed fan-out has the metrics of only some entries, so its means cannot be compared.
    is_whole = step.has_succeeded or len(step.runs) == 1
    row_counts = {f"{name}.rows" for each in (step, earlier[0]) for name in _tables(each)}
    for name in earlier[0].metrics if is_whole else ():
        if name in row_counts:
            continue
        subject = f"{quoted(name)}{_of(step_name) if name != step_name else ''}"
        usual = [each.metrics[name] for each in earlier if name in each.metrics]
        if name in step.metrics and is_unusual(value := step.metrics[name], usual):
            text = f"{subject} is {number(value)} instead of {usual_range(usual)}."
            yield Change("metrics", text, Weight.DAMAGE - 0.5, [name])
        elif name not in step.metrics and step.has_succeeded and len(usual) == len(earlier):
            yield Change("metrics", f"{subject} is no longer reported.", Weight.DAMAGE, [name])
    for name, text in step.outputs.items():
        texts = [each.outputs[name] for each in earlier if name in each.outputs]
        # A numeric output is a metric too, and was compared above.
        if name not in step.metrics and len(texts) > 1 and is_new_text(text, texts):
            words = (
                f"{quoted(name)}{_of(step_name)} is {quoted(text)} instead of {quoted(texts[0])}"
            )
            yield Change("metrics", f"The output {words}.", Weight.DAMAGE, [name, text])
    yield from _cost_changes(quoted(step_name) if step_name else "The run", step, earlier)


def _cost_changes(
    subject: str, step: StepRecord, earlier: Sequence[StepRecord]
) -> Iterator[Change]:
    """Yield a duration or a peak of memory that is several times the greatest earlier one."""
    earlier_runs = [run for each in earlier for run in each.runs]
    notable_ns = NOTABLE_DURATION_NS if step.has_succeeded else NOTABLE_FAILED_DURATION_NS
    took, usual = (max(run["duration"] for run in runs) for runs in (step.runs, earlier_runs))
    if took > max(COST_FACTOR * usual, usual + notable_ns):
        text = f"{subject} took {duration(took)} instead of at most {duration(usual)}."
        yield Change("metrics", text, Weight.SYMPTOM)
    used, usual = (
        max(run.get("peak_memory_bytes") or 0 for run in runs) for runs in (step.runs, earlier_runs)
    )
    if usual and used > max(COST_FACTOR * usual, usual + NOTABLE_MEMORY_BYTES):
        text = f"{subject} used {file_size(used)} of memory instead of at most {file_size(usual)}."
        yield Change("metrics", text, Weight.SYMPTOM)
