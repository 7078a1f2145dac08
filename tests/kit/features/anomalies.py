"""A job, imported runs and a leader for the anomaly detector."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from app.features.anomalies.analyst_worker import AnomalyScanner
from app.features.anomalies.progress import has_unexamined_imports
from app.node.worker_tasks import AnomalyRequest, JobDirectory
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from engine.core.ids import JobId
from engine.model.finding import Finding
from tests.features.anomalies.exported_history import ExportedHistory, Row, run_row
from tests.kit.runs import MONDAY_US

JOB = {"name": "a", "schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/"}}
DIRECTORY = JobDirectory({}, {"live": "live"}, {"live": "default"}, {})
NOW_US = MONDAY_US + 1000 * DAY_US
GAP_US = 2 * HOUR_US


def imported(
    job: JobId, numbers: Iterable[int], slow: Iterable[int] = (), **columns: object
) -> list[Row]:
    """Return imported runs that take a second, or a minute if their number is in `slow`."""
    columns = {"job_name": "old", "node_id": "import:old"} | columns
    return [
        run_row(job, MONDAY_US + n * GAP_US, 60_000.0 if n in slow else 1000.0, **columns)
        for n in numbers
    ]


class Leader:
    """Runs rounds of detection and records their anomalies, as the leader does."""

    def __init__(self, folder: Path):
        folder.mkdir(parents=True, exist_ok=True)
        self.history = ExportedHistory(folder)
        self.now_us = NOW_US
        self.directory = DIRECTORY
        self.restart()

    def restart(self) -> None:
        self.scanner = AnomalyScanner(self.history.folder)

    def round(self) -> list[Finding]:
        self.now_us += MINUTE_US
        findings = list(self.scanner.round(AnomalyRequest(self.now_us, self.directory)))
        self.history.record(findings)
        return findings

    def finish(self) -> list[Finding]:
        findings = self.round()
        while has_unexamined_imports(self.history.folder):
            findings += self.round()
        return findings
