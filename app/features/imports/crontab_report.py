"""Presents the report of a crontab import as one row for each line and skipped file."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Any, Final

from app.features.imports.crontab_files import Upload
from app.features.imports.import_report import change_lines
from app.features.imports.importers.importer import Note, SourceJob
from app.features.imports.importers.report import DIFFERS, EQUAL, GONE, REFUSED

type Row = dict[str, Any]
IMPORTED: Final = "imported"
NOTED: Final = "noted"
SKIPPED: Final = "skipped"
_INDENT: Final = " " * 17


def report_rows(
    upload: Upload,
    source_jobs: Sequence[SourceJob],
    notes: Sequence[Note],
    items: Sequence[Mapping[str, Any]],
) -> list[Row]:
    """Return the rows of the report in the order of the files. A whole file has the line 0."""
    rows = [
        _row(path, REFUSED, reason=reason, hint="run the command as a user who can read it")
        for path, reason in upload.unreadable.items()
    ]
    rows += [
        _row(path, SKIPPED, reason="is a folder", hint="import it separately if it has crontabs")
        for path in upload.subfolders
    ]
    for note in notes:
        line, outcome = note.line, NOTED if note.line.number else SKIPPED
        fields = {"line": line.number, "text": line.text, "reason": note.reason, "hint": note.hint}
        rows.append(_row(upload.paths.get(line.file, line.file), outcome, **fields))
    lines = {(job.line.file, job.line.number): job.line for job in source_jobs if job.line}
    for item in (item for item in items if item["outcome"] != GONE):
        line, is_new = lines[item["file"], item["line"]], item["outcome"] in (EQUAL, DIFFERS)
        rows.append(
            _row(
                upload.paths.get(line.file, line.file),
                IMPORTED if is_new else item["outcome"],
                **{name: item[name] for name in ("line", "reason", "hint", "job", "differs")},
                text=line.text,
                notes=[*item["differs"], *item["notes"], *change_lines(item)],
                user=line.user or None,
                command=line.command or None,
                id=item["job_id"] if is_new else None,
                location=item["location"] or None,
                runs_as=item["runs_as"] or None,
                obstacle=item.get("obstacle", ""),
            )
        )
    return sorted(rows, key=itemgetter("file", "line"))


def _row(file: str, outcome: str, **fields: Any) -> Row:
    return {
        "file": file,
        "line": 0,
        "text": "",
        "outcome": outcome,
        "reason": "",
        "hint": "",
        "notes": [],
        "job": None,
        "user": None,
        "command": None,
        "id": None,
        "differs": [],
        "location": None,
        "runs_as": None,
        "obstacle": "",
        **fields,
    }


def report_lines(rows: Sequence[Row]) -> Iterator[str]:
    """Yield the rows as text, under file headings unless they are the lines of one file."""
    has_headings = len({row["file"] for row in rows}) > 1 or not all(row["line"] for row in rows)
    for file, group in groupby(rows, itemgetter("file")):
        if has_headings:
            yield f"{file}:"
        for row in group:
            yield from _row_lines(row)


def _row_lines(row: Row) -> Iterator[str]:
    reason = f"{row['reason']} ({row['hint']})" if row["hint"] else row["reason"]
    if not row["line"]:
        yield f"{'':>5}  {row['outcome']:<8}  {reason}"
        return
    job = f"  -> {row['job']}" if row["job"] else ""
    yield f"{row['line']:>5}  {row['outcome']:<8}  {row['text'].strip()}{job}"
    if row["location"]:
        yield f"{_INDENT}runs as {row['runs_as']} on {row['location']}: {row['command']}"
    elif row["job"]:
        user = f" as {row['user']}" if row["user"] else ""
        yield f"{_INDENT}runs{user}: {row['command']}"
    yield from (f"{_INDENT}{text}" for text in (reason, *row["notes"]) if text)
    if row["obstacle"]:
        yield f"{_INDENT}cannot run: {row['obstacle']}"
