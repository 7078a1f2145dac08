"""What a caller gets of the services: all, or as much of each as it may see."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from typing import Final

import msgspec

from analytics.reports.document import Report
from app.auth.scoped.jobs import VisibleJobCache
from app.auth.scoped.sandbox import VisibleSandbox
from app.auth.scoped.view import VisibleView
from app.node.services import Reports, Services
from app.node.worker_tasks import RenderedReport, ReportRequest
from engine.guard.access import Access
from engine.guard.visibility import FULL_VISIBILITY, visibility_of
from engine.history.queries.history import Queries
from engine.history.readable import VisibleHistory

KEPT_MAX: Final = 200


class VisibleReports:
    """Has reports written of the runs that somebody may see."""

    def __init__(self, whole: Reports, rows: str):
        self._whole = whole
        self._rows = rows

    def write(self, wanted: ReportRequest) -> RenderedReport:
        """As in `Reporter`."""
        return self._whole.write(msgspec.structs.replace(wanted, rows=self._rows))

    def draw(self, report: Report, form: str) -> RenderedReport:
        """As in `Reporter`."""
        return self._whole.draw(report, form)


class Visible:
    """Keeps the services of the latest callers that do not see everything.

    Attributes:
        whole: the services as they are.
    """

    def __init__(self, services: Services):
        self.whole = services
        self._jobs = VisibleJobCache(services.view)
        self._kept: OrderedDict[int, tuple[Access, Services]] = OrderedDict()

    def to(self, access: Access) -> Services:
        """The services as an access shows them."""
        sight = visibility_of(access)
        if sight == FULL_VISIBILITY and access.is_full:
            return self.whole
        _, found = self._kept.pop(id(access), (None, None))
        if found is None:
            whole = self.whole
            history = VisibleHistory(whole.history, sight)
            found = replace(
                whole,
                access=access,
                view=VisibleView(whole.view, access, self._jobs),
                history=history,
                queries=Queries(history),
                sandbox=VisibleSandbox(whole.sandbox, sight),
                reporter=VisibleReports(whole.reporter, sight.rows("executions")),
                recordings=whole.recordings.scoped_to(sight.runs),
            )
        self._kept[id(access)] = access, found
        if len(self._kept) > KEPT_MAX:
            self._kept.popitem(last=False)
        return found
