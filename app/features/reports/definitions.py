"""Looks up the list of saved queries that a report consists of."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

from analytics.reports.parameters import READER_FORMS, whole_days_before
from analytics.reports.registry import kinds
from app.features.sql.saved_queries import (
    Query,
    built_in_names,
    built_in_query,
    find_query,
    title_of,
)
from app.formats.definitions import read_yaml
from engine.core.clock import DAY_US, WEEK_US, from_datetime, to_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant, qualified_ref
from engine.model.jobs.job import Document
from engine.model.kinds import ValidatedResource
from engine.model.kinds.report import PinnedFile, ReportPart, ReportSpec
from engine.model.resource import Resource
from engine.model.run_view import RunView
from engine.state.view import View
from engine.timing.time_ranges import previous_period

KIND: Final = "report"
FOLDER: Final = Path(__file__).parents[3] / "data" / "reports"
_UNRESERVED: Final = ("costs", "endpoints")
"""The built-in reports whose names extensions may have taken before. Their report then wins."""


class Definition(NamedTuple):
    """A report's parts with their queries, views or files, and the resources behind them."""

    title: str
    whole_days: bool
    parts: list[tuple[ReportPart, Query | RunView | PinnedFile]]
    resources: list[Resource]


@cache
def _built_in_reports() -> dict[str, ReportSpec]:
    return {
        path.stem: ReportSpec.model_validate(document)
        for path in sorted(FOLDER.glob("*.yaml"))
        for document in read_yaml(path.read_text(encoding="utf-8"), path.name)
    }


def list_definitions(view: View) -> list[Document]:
    """Return the name, title, description and period of each report, with users' reports last."""
    specs = _built_in_reports() | {
        f"{report.namespace}/{report.name}": ReportSpec.model_validate(report.body)
        for report in view.resources(KIND)
    }
    texts = {name: (kinds.get(name).title, kinds.get(name).explanation) for name in kinds.names()}
    texts |= {name: (_title(name, spec), spec.description) for name, spec in specs.items()}
    periods = {name: spec.period for name, spec in specs.items()}
    return [
        {"kind": name, "title": title, "explanation": text, "period": periods.get(name, "")}
        for name, (title, text) in texts.items()
    ]


def find_definition(view: View, ref: str) -> Definition | None:
    """Return a built-in report, or a user's as `namespace/name`. A saved query is a report too.

    Raises:
        InvalidDocument: one of the report's queries does not exist.
    """
    if ref in _UNRESERVED and ref in kinds.names():
        return None
    namespace, _, name = ref.rpartition("/")
    resource = view.resource(f"{KIND}/{ref}") if namespace else None
    spec = ReportSpec.model_validate(resource.body) if resource else _built_in_reports().get(ref)
    if spec is None:
        if (query := _query_in(view, namespace, name)) is None:
            return None
        part = ReportPart.model_construct(query=name)
        spec = ReportSpec(title=query.title, queries=(part,))
    parts: list[tuple[ReportPart, Query | RunView | PinnedFile]] = []
    for index, part in enumerate(spec.queries):
        source = (
            part.view or _pinned_file(part, namespace) or _query_in(view, namespace, part.query)
        )
        if source is None:
            raise InvalidDocument([_missing(f"queries[{index}]", namespace, part.query)])
        parts.append((part, source))
    resources = [
        query.resource for _, query in parts if isinstance(query, Query) and not query.is_built_in
    ]
    return Definition(
        _title(name, spec), spec.whole_days, parts, [*filter(None, [resource]), *resources]
    )


def default_period(
    definition: Definition | None, form: str, at_us: Instant, span: int | str, zone: str
) -> tuple[Instant, Instant]:
    """Return the start and the end of a report that covers a span of time before an instant.

    `span` is in microseconds, or names a calendar period such as `previous-month`.
    With `whole_days`, weeks end at midnight. A built-in report does so only in the formats that
    people read, because programs have always received the runs up to that instant.
    """
    if isinstance(span, str):
        start, end = previous_period(span, to_datetime(at_us).astimezone(ZoneInfo(zone)))
        return from_datetime(start), from_datetime(end)
    is_built_in = definition and not definition.resources
    is_for_program = is_built_in and form not in READER_FORMS
    if definition and definition.whole_days and span % WEEK_US == 0 and not is_for_program:
        return whole_days_before(at_us, span // DAY_US, zone)
    return at_us - span, at_us


def check_queries_exist(view: View, documents: Sequence[ValidatedResource]) -> None:
    """Refuse reports whose queries neither exist nor are saved with them."""
    saved = {(item.namespace, item.name) for item in documents if item.kind == "query"}
    problems = [
        _missing(f"queries[{index}]", item.namespace, part.query)
        for item in documents
        if item.kind == KIND
        for index, part in enumerate(ReportSpec.model_validate(item.body).queries)
        if part.query
        and (item.namespace, part.query) not in saved
        and not _query_in(view, item.namespace, part.query)
    ]
    InvalidDocument.raise_if_any(problems)


def _pinned_file(part: ReportPart, namespace: str) -> PinnedFile | None:
    """Return a part's file with the full name of its job."""
    file = part.file
    return file and file.model_copy(update={"job": qualified_ref(file.job, namespace)})


def _query_in(view: View, namespace: str, name: str) -> Query | None:
    stored = find_query(view, f"{namespace}/{name}") if namespace else None
    return stored or (built_in_query(name) if name in built_in_names() else None)


def _missing(field: str, namespace: str, name: str) -> Problem:
    reason = f"there is no saved query {namespace}/{name}, and no built-in one of that name"
    return Problem(field, reason, "chronosctl query list shows the names")


def _title(ref: str, spec: ReportSpec) -> str:
    return spec.title or title_of(ref.rpartition("/")[2])
