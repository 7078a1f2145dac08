"""The REST client of the first release, kept for scripts that import it.

New code uses `app.client.api`. Every method here returns the `data` field of the response.
"""

from __future__ import annotations

from app.client.advice import AdviceCalls
from app.client.calendars import CalendarCalls
from app.client.executions import ExecutionCalls
from app.client.findings import FindingCalls
from app.client.forecasts import ForecastCalls
from app.client.jobs import JobCalls
from app.client.replay import ReplayCalls
from app.client.reports import ReportCalls
from app.client.search import SearchCalls
from app.client.sql import SqlCalls
from app.client.templates import TemplateCalls
from app.client.views import ViewCalls


class Client(
    JobCalls,
    CalendarCalls,
    ExecutionCalls,
    ReplayCalls,
    TemplateCalls,
    ViewCalls,
    SqlCalls,
    FindingCalls,
    ReportCalls,
    ForecastCalls,
    AdviceCalls,
    SearchCalls,
):
    """REST API client with the methods of the first release."""
