"""Plans the changes to calendars and templates, which are stored apart from the resources."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from app.features.calendars.writes import CalendarWrites
from app.features.templates.marketplace import read_template
from app.features.templates.writes import TemplateWrites
from app.formats.document import write_yaml
from app.node.services import Services
from engine.core.clock import to_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.model.calendar import YEARS_AHEAD, YEARS_BEHIND, Calendar
from engine.model.calendar_document import calendar_document, parse_calendar
from engine.model.jobs.job import Document
from engine.model.kinds import NAME
from engine.model.templates.template import Template
from engine.model.templates.template_document import template_document
from engine.state.messages.calendars import SaveCalendar


class Change(NamedTuple):
    """What applying a document would do. `write` does it, given a `request_id`.

    Changes are written in ascending `order`. `template` is the version that it would publish, with
    its namespace.
    """

    before: Document | None
    after: Document
    write: Callable[..., Awaitable[None]]
    order: tuple[int, ...] = ()
    template: tuple[str, Template] | None = None

    @property
    def result(self) -> str:
        """`created`, `updated` or `unchanged`."""
        if self.before is None:
            return "created"
        return "unchanged" if self.before == self.after else "updated"


async def plan_calendar(services: Services, fields: Document, actor: str) -> Change:
    """Validate a calendar. It also changes if its closures now reach into another year."""
    from app.features.calendars.closures import resolve  # imports the holidays package

    writes, parsed = services.gate.writer(CalendarWrites), parse_calendar(fields)
    command = SaveCalendar(calendar=writes.with_namespace(parsed, actor))
    if not (services.view.calendar(parsed.name) and services.access.namespaces_with(command.NEEDS)):
        services.gate.proposer.check(command, actor)
    year, zone = to_datetime(services.clock.now_us()).year, services.gate.jobs.defaults.timezone
    years = year - YEARS_BEHIND, year + YEARS_AHEAD
    calendar = await run_in_threadpool(resolve, parsed, *years, zone)
    stored = services.view.calendar(calendar.name)
    await run_in_threadpool(writes.plan, calendar, actor)  # warns about the affected jobs
    write = partial(writes.save, calendar, if_version=None, actor=actor)
    after = _content(writes.with_namespace(calendar, actor))
    change = Change(_content(stored) if stored else None, after, write)
    if change.result == "updated":  # a team's export may include an unchanged shared calendar
        services.gate.proposer.check(command, actor)
    return change


def _content(calendar: Calendar) -> Document:
    document = calendar_document(calendar)
    return {
        name: document[name] for name in document if not name.startswith(("updated", "version"))
    }


async def plan_template(services: Services, fields: Document, actor: str) -> Change:
    """Validate a version of a template. A published version cannot be changed."""
    fields = dict(fields)
    namespace = fields.pop("namespace", None) or "default"
    if not isinstance(namespace, str) or not NAME.fullmatch(namespace):
        raise InvalidDocument([Problem("namespace", "is not a name", "letters, digits, . _ -")])
    template, writes = read_template(fields), services.gate.writer(TemplateWrites)
    entry, is_published = writes.compare(template, namespace=namespace, actor=actor)
    after = template_document(template)
    newest = template_document(entry.newest) if entry else None
    write = partial(writes.publish, template, write_yaml(fields), namespace=namespace, actor=actor)
    before = after if is_published else newest
    return Change(before, after, write, template.order, (namespace, template))


PLANNERS: Final = {"calendar": plan_calendar, "template": plan_template}
