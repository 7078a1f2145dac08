"""Tests for alerts about batches that are forecast to miss their deadline."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import duckdb
import pytest
from msgspec import structs

from app.features.forecasts.batches import active_batches, forecast_alert
from app.features.forecasts.forecast_worker import foresee
from app.features.forecasts.forecaster import Forecaster
from app.features.notifications.alerts import Alert
from app.features.notifications.planning import GROUP_WAIT_US
from app.features.notifications.rules import rules_of
from engine.history.export.segments import segment_path
from engine.model.jobs.dependencies import Dependencies
from engine.model.runs.execution import Status
from engine.state.messages.executions import Begin, StartExecutions, TriggerJob
from tests.kit.features.notifier import HOUR, OPENED, RESOLVED, NotifierScenario
from tests.kit.jobs import DAY, SECOND

NIGHT = 20 * DAY
_RUNS = """
COPY (
    SELECT 'job_' || job AS job_id, 'exe_' || job || day AS id, 'schedule' AS trigger,
        make_timestamp(day * 86400000000 + 7200000000) AS scheduled_time,
        scheduled_time AS started_at,
        scheduled_time AS completed_at,
        60000.0 * minutes + day AS duration_ms, 5.0 AS lateness_ms, 'success' AS status,
        1 AS attempts, 1 AS job_version, 1 AS fires, '' AS reason, 'default' AS namespace,
        job AS job_name, '' AS error, '' AS failure_cause, '' AS cause_line,
        'succeeded' AS run_outcome, '' AS reason_code
    FROM range(20) days(day), (VALUES ('load', 60), ('mail', 5)) jobs(job, minutes)
) TO '{path}'
"""


class NightlyBatchScenario(NotifierScenario):
    """Two jobs at 02:00 whose past runs took 60 minutes and 5 minutes."""

    def __init__(self, folder: Path):
        super().__init__("load", "mail", schedule="0 2 * * *")
        self.folder = folder
        path = segment_path(folder, "executions", "1970-01-20", 1, 1)
        path.parent.mkdir(parents=True)
        duckdb.sql(_RUNS.format(path=path))
        self.define("rule", "default", enabled=False)
        self.define("rule", "night", on=["forecast"], done_by="06:00")

    def begin(self, at: int) -> None:
        self.log.now = at
        self.log.ok(TriggerJob(job_id="job_load", execution_id="exe_x"))
        self.log.ok(StartExecutions(epoch=self.log.state.epoch, begins=(Begin("exe_x", 1),)))

    def look(self, now_us: int) -> list[tuple[str, str]]:
        """Run the forecasts at the given time and return the resulting messages."""
        self.log.now = now_us
        batches, alerts = active_batches(self.view, rules_of(self.view), now_us)
        for active in batches:
            ends = foresee(self.folder, active.batch)
            alerts += [alert for end in ends if (alert := forecast_alert(self.view, active, end))]
        self.foreseen = alerts
        return self.round() + self.round(GROUP_WAIT_US)


@pytest.fixture
def nights(tmp_path: Path) -> NightlyBatchScenario:
    return NightlyBatchScenario(tmp_path)


def test_a_slow_run_opens_a_forecast_incident_until_it_ends(nights: NightlyBatchScenario) -> None:
    assert nights.look(NIGHT + HOUR) == [], "it has not begun"
    nights.begin(NIGHT + 2 * HOUR + SECOND)
    assert nights.look(NIGHT + 2 * HOUR + HOUR // 2) == []
    assert nights.look(NIGHT + 5 * HOUR + HOUR // 2) == OPENED
    incident = nights.incident
    assert incident.title == "The batch of night will probably not be done by 06:00"
    assert incident.cause == (
        "it is expected to end at 06:30, between 06:30 and 06:30 (UTC); 100% chance of being "
        "late; load makes it late"
    )
    assert incident.jobs == ("job_load",)
    nights.foreseen = None  # a new leader has not computed a forecast yet
    assert nights.round(HOUR // 2) == []
    assert nights.look(NIGHT + 7 * HOUR) == [], "it is late, and still the same"
    assert "expected to end at 08:00" in nights.incident.cause
    nights.log.state.executions.clear()
    assert nights.look(NIGHT + 8 * HOUR) == RESOLVED
    assert len(nights.view.incidents()) == 1


def test_the_forecast_includes_dependents_of_a_slow_run(nights: NightlyBatchScenario) -> None:
    state = nights.log.state
    mail = state.jobs["job_mail"]
    dependencies = Dependencies(depends_on=("default/load",))
    state.jobs["job_mail"] = structs.replace(
        mail, spec=structs.replace(mail.spec, dependencies=dependencies)
    )
    nights.begin(NIGHT + 2 * HOUR + SECOND)
    state.executions["exe_m"] = structs.replace(
        state.executions["exe_x"],
        id="exe_m",
        job_id="job_mail",
        status=Status.PENDING,
        after=("job_load",),
    )
    assert nights.look(NIGHT + 5 * HOUR + HOUR // 2) == OPENED
    assert "expected to end at 06:35" in nights.incident.cause
    assert "mail makes it late" in nights.incident.cause


def test_forecast_of_an_alert_counts_from_the_planned_start(nights: NightlyBatchScenario) -> None:
    job = nights.view.job("default/load")
    spec = structs.replace(job.spec, schedule="0 2,3 * * *", window_us=HOUR - SECOND)
    job = nights.log.state.jobs[job.id] = structs.replace(job, spec=spec)
    [active], _ = active_batches(nights.view, rules_of(nights.view), NIGHT + 2 * HOUR + SECOND)
    (end,) = foresee(nights.folder, active.batch)
    assert end.p50 == pytest.approx(job.planned_start(NIGHT + 3 * HOUR) + HOUR, abs=SECOND)


def test_a_flapping_forecast_opens_one_incident_per_day(nights: NightlyBatchScenario) -> None:
    nights.begin(NIGHT + 2 * HOUR + SECOND)
    [active], _ = active_batches(nights.view, rules_of(nights.view), NIGHT + 3 * HOUR)

    def said(late: float, now_us: int) -> list[tuple[str, str]]:
        end = SimpleNamespace(late=late, p10=now_us, p50=now_us, p90=now_us, last="job_load")
        now = active._replace(batch=structs.replace(active.batch, now_us=now_us))
        alert: Alert | None = forecast_alert(nights.view, now, end)  # type: ignore[arg-type]
        nights.log.now, nights.foreseen = now_us, [alert] if alert else []
        return nights.round() + nights.round(GROUP_WAIT_US)

    assert said(0.4, NIGHT + 3 * HOUR) == []
    assert said(0.6, NIGHT + 3 * HOUR + HOUR // 2) == OPENED
    assert said(0.4, NIGHT + 4 * HOUR) == [], "as good as before is not good again"
    assert said(0.1, NIGHT + 4 * HOUR + HOUR // 2) == RESOLVED
    assert said(0.9, NIGHT + 5 * HOUR) == OPENED
    assert len(nights.view.incidents()) == 1


async def test_the_forecaster_runs_in_a_subprocess(nights: NightlyBatchScenario) -> None:
    nights.begin(NIGHT + 2 * HOUR + SECOND)
    store: Any = SimpleNamespace(view=nights.view)
    clock: Any = SimpleNamespace(now_us=lambda: NIGHT + 5 * HOUR + HOUR // 2)
    [alert] = await Forecaster(store, clock, export_dir=nights.folder).forecast_alerts()
    assert alert.key == "forecast:rule/default/night:1970-01-21"


def test_a_rule_with_too_many_jobs_opens_an_incident(
    nights: NightlyBatchScenario, set_limit: Any
) -> None:
    set_limit("FORECAST_JOBS", 1)
    assert nights.look(NIGHT + 3 * HOUR) == OPENED
    assert "2 jobs" in nights.incident.cause
