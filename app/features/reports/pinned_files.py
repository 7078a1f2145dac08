"""Builds the sections of a report that show the latest file of a job."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from analytics.reports.document import Column, Section, ShownFile, Table
from analytics.reports.query import QueryResult, in_zone, result_table
from app.features.files.results import files_named
from app.features.files.tables import hidden_among, preview_table
from app.features.notifications.attachments import FileUnavailable, read_run_file
from app.features.notifications.excerpts import printable
from app.node.services import Services
from app.writes.job_refs import lookup_job
from engine.core import limits
from engine.core.english import counted, file_size
from engine.core.errors import InvalidDocument
from engine.files.media import bitmap_type, is_text
from engine.history.queries.current_results import Result, current_results
from engine.history.queries.run_files import RunFile
from engine.model.kinds.report import PinnedFile
from engine.model.runs.tables import table_format
from engine.model.saved_query import distinct_columns

SVG: Final = "image/svg+xml"
_MARKDOWN_SUFFIXES: Final = (".md", ".markdown")
_DOCUMENT_SUFFIXES: Final = (".html", ".htm", ".ipynb", ".pdf")
"""These can be text, but their source is of no use to a reader."""
_DESCRIPTION: Final = (
    *(Column(name, name.title(), "text") for name in ("job", "file")),
    Column("date", "Date", "text", is_time=True),
    *(Column(name, name.title(), "text") for name in ("run", "note", "text")),
)


class _NoFile(Exception):
    """There is no result to take a file from. The message is a sentence for the reader."""


class _Unsuitable(Exception):
    """A file exists, but a report cannot hold it. The message continues "because"."""


class PinnedFiles:
    """Shows files in one report. Its methods block.

    Args:
        services: limited to what the report may show.
        form: the report's format.
        zone: the time zone for the times in tables.

    Attributes:
        not_shown: the files that exist but are not in the report, which an email can attach.
        missing: why each file that the report should have could not be read, as a sentence.
    """

    def __init__(self, services: Services, form: str, zone: str):
        self._services = services
        self._form = form
        self._zone = zone
        self._image_bytes = 0
        self.not_shown: list[RunFile] = []
        self.missing: list[str] = []

    def section(self, pin: PinnedFile, title: str, table_name: str) -> Section:
        """Return the section for a file. If that cannot be shown, the section says why."""
        file = ShownFile(job=pin.job, name=pin.name, kind="none")
        try:
            result = self._latest_result(pin.job)
        except _NoFile as reason:
            self.missing.append(str(reason))
            return Section(title=title, prose=(str(reason),), file=file)
        file = structs.replace(file, date=str(result.date), execution_id=result.execution_id)
        matches = files_named(self._services.history, [result], pin.name)
        if not matches:
            text = f"The latest result of {pin.job}, for {result.date}, has no file {pin.name}."
            self.missing.append(text)
            return Section(title=title, prose=(text,), file=file)
        found = matches[0][1]
        file = structs.replace(file, name=found.path)
        size = file_size(found.file.size_bytes)
        prose = [f"{found.path} ({size}) of {pin.job}, for {result.date}."]
        if len(matches) > 1:
            prose.append(f"It is the first of {len(matches):,} files that match {pin.name}.")
        try:
            if table_format(found.path) and not found.file.problem:
                content = self._table(found, file, pin.rows, table_name)
            else:
                content = self._image_or_text(found, file)
        except (FileUnavailable, _Unsuitable) as reason:
            self.not_shown.append(found)
            if isinstance(reason, FileUnavailable):
                subject = f"{found.path} of {pin.job}, for {result.date},"
                self.missing.append(f"{subject} cannot be read, because {reason}.")
            prose.append(f"It cannot be shown, because {reason}.")
            return Section(title=title, prose=tuple(prose), file=file)
        return structs.replace(content, title=title, prose=(*prose, *content.prose))

    def _latest_result(self, ref: str) -> Result:
        services = self._services
        if (job := lookup_job(services.view, ref)) is None:
            raise _NoFile(f"There is no job {ref} that this report may read.")
        if job.namespace not in services.team:
            raise _NoFile(f"This report may not read the runs of {ref}.")
        # The caller's own history would pass an older result off as the latest.
        results = current_results(services.context.history, job)
        if (latest := next((result for result in results if result.succeeded), None)) is None:
            raise _NoFile(f"{ref} has no successful run yet.")
        if hidden_among(services, [latest]):
            raise _NoFile(
                f"The result of {ref} for {latest.date} was written before the job moved from a "
                "namespace that this report may not read."
            )
        return latest

    def _table(self, found: RunFile, file: ShownFile, rows: int, name: str) -> Section:
        try:
            preview = preview_table(self._services, found, rows)
        except InvalidDocument as error:
            raise FileUnavailable(error.problems[0].reason.rstrip(".")) from None
        result = QueryResult(distinct_columns(preview.columns), preview.rows or [], False, "")
        note = f"Only the first {counted(rows, 'row')} of the table can be seen here."
        return Section(
            title="",
            prose=(note,) if preview.truncated else (),
            tables=(result_table(name, found.path, in_zone(result, self._zone, "")),),
            file=structs.replace(file, kind="table"),
        )

    def _image_or_text(self, found: RunFile, file: ShownFile) -> Section:
        name, limit = found.path.lower(), limits.REPORT_FILE_TEXT
        start = read_run_file(self._services.context, found, limit.maximum)
        is_svg = name.endswith(".svg") and b"<svg" in start
        if media_type := SVG if is_svg else bitmap_type(start):
            return Section(title="", file=self._image(found, file, media_type))
        if not is_text(start) or name.endswith(_DOCUMENT_SUFFIXES):
            raise _Unsuitable("a report shows only images, tables, Markdown and text")
        is_whole = found.file.size_bytes <= limit.maximum
        return Section(
            title="",
            prose=() if is_whole else (f"Only its first {limit.amount} are shown.",),
            code=printable(start.decode("utf-8-sig", errors="replace")),
            file=structs.replace(
                file, kind="markdown" if name.endswith(_MARKDOWN_SUFFIXES) else "text"
            ),
        )

    def _image(self, found: RunFile, file: ShownFile, media_type: str) -> ShownFile:
        size = found.file.size_bytes
        if self._image_bytes + size > limits.REPORT_IMAGES.maximum:
            raise _Unsuitable(f"it {limits.REPORT_IMAGES.reason}")
        image = read_run_file(self._services.context, found, size)
        self._image_bytes += size
        if media_type == SVG and self._form in ("pdf", "xlsx"):
            self.not_shown.append(found)
        return structs.replace(file, kind="image", media_type=media_type, image=image)


def with_description(section: Section, name: str) -> Section:
    """Add a table with a file's origin and text, for the formats that have only tables."""
    file = section.file
    assert file
    row = file.job, file.name, file.date, file.execution_id, " ".join(section.prose), section.code
    table = Table(name=f"{name}.file", title=section.title, columns=_DESCRIPTION, rows=(row,))
    return structs.replace(section, tables=(*section.tables, table))
