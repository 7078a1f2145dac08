"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec

from app.features.reports.scheduled import ReportRecord, parameters_of
from tests.kit.routes.requests import JOB, Case

if TYPE_CHECKING:
    from tests.kit.routes.data import Data


CASES = {
    "export_sql_report": Case(
        "sql/report",
        {"sql": "SELECT job_name, duration_ms FROM executions", "format": "xlsx"},
        is_expensive=True,
    ),
    "write_report": Case("reports/weekly", is_expensive=True),
    "download_written_report": Case("executions/$report_run/report", is_expensive=True),
}

WITHOUT_INPUT = ("list_reports", "list_written_reports")


async def report_run(data: Data) -> str:
    report = {"webhook": None, "dispatch": {"type": "report", "report": {"kind": "weekly"}}}
    identity = await data.create("jobs", JOB | report)
    run, store = await data.create(f"jobs/{identity}/trigger"), data.api_node.store
    job, now = store.view.job(identity), store.now_us()
    assert job is not None
    record = ReportRecord(
        kind="weekly",
        asked=parameters_of(job.spec.report, "UTC", now),
        title="",
        summary="",
    )
    data.api_node.begin(run)
    data.api_node.finish(run, response=msgspec.json.encode(record).decode())
    data.wait_for_history()
    return run
