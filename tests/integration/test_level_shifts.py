"""Tests that all analytics of a real node agree about three imported histories.

In `tests/data/level_shifts`, the nightly job `b` has taken 100 instead of 20 minutes for 12 nights,
the hourly job `grown` went from 20 to 60 seconds on its ninth day, and the nightly job `dead` has
failed five times in a row.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from app.cli.main import app
from engine.core.clock import SystemClock, to_datetime
from tests.kit.cluster import ROOT, Node, cluster, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.analytics]

FILES = ROOT / "tests" / "data" / "level_shifts"
LAST_DAY = date(2026, 12, 24)
ROWS = 960


def chronosctl(node: Node, *arguments: str) -> str:
    result = CliRunner().invoke(app, ["--url", node.url, *arguments])
    assert result.exit_code == 0, result.output
    return result.output


def import_histories(node: Node, folder: Path, now: datetime) -> None:
    """Create the three jobs, and import their runs so that the last ones were yesterday."""
    minute = (now.minute + 30) % 60  # no job fires during the test
    for name, hour, after in (("b", "1", []), ("grown", "*", []), ("dead", "2", ["b"])):
        job = {"name": name, "schedule": f"{minute} {hour} * * *", "dependencies": after}
        target = {"webhook": {"url": f"{node.url}/health"}, "enabled": True}
        node.request("POST", "/api/v1/jobs", json=job | target)
    moved = now.date() - timedelta(days=1) - LAST_DAY
    for path in FILES.glob("*.csv"):
        text = re.sub(
            r"\d{4}-\d\d-\d\d",
            lambda day: str(date.fromisoformat(day[0]) + moved),
            path.read_text(encoding="utf-8"),
        )
        (folder / path.name).write_text(text, encoding="utf-8")
        chronosctl(node, "import", "history", str(folder / path.name), "--label", path.stem)
    count = {"sql": "SELECT count(*) FROM executions"}
    wait_for(lambda: node.request("POST", "/api/v1/sql", json=count)["rows"] == [[ROWS]], 60)


def level_shift_anomalies(node: Node) -> dict[str, Any]:
    findings = node.request("GET", "/api/v1/findings?type=slowdown")["findings"]
    return {finding["job_name"]: finding for finding in findings}


def duration_forecast(node: Node, job: str) -> Any:
    return node.request("GET", f"/api/v1/jobs/default/{job}/forecast")


def minutes_between(earlier: datetime, later: str) -> float:
    return (datetime.fromisoformat(later) - earlier).total_seconds() / 60


@pytest.fixture(scope="module")
def now() -> datetime:
    return to_datetime(SystemClock().now_us())


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory, now: datetime) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("level_shifts")
    with cluster(folder / "nodes", 1) as nodes:
        leader = nodes.leader()
        import_histories(leader, folder, now)
        for job in ("b", "grown"):
            leader.request("POST", "/api/v1/models/train", json={"job": f"default/{job}"})
        wait_for(
            lambda: all(duration_forecast(leader, job)["runs"] for job in ("b", "grown")),
            240,
            "the models are trained",
        )
        wait_for(lambda: len(level_shift_anomalies(leader)) == 2, 120, "both shifts are reported")
        yield leader


@pytest.mark.parametrize(
    ("job", "days_ago", "levels", "seconds"),
    [("b", 12, "20.1 to 99.5 min", 6000), ("grown", 22, "20.0 to 59.7 s", 60)],
)
def test_features_agree_on_the_levels_and_the_date(
    node: Node, now: datetime, job: str, days_ago: int, levels: str, seconds: int
) -> None:
    day = now - timedelta(days=days_ago)
    evidence = level_shift_anomalies(node)[job]["evidence"]
    reported, since = evidence.removeprefix("Duration: ").split(", since ")
    assert since.startswith(f"{day.day} {day:%B}")
    numbers = [[float(part) for part in text.split()[:3:2]] for text in (reported, levels)]
    assert numbers[0] == pytest.approx(numbers[1], rel=0.02)
    shift = f"durations changed from {reported} on {since}"

    forecast = duration_forecast(node, job)
    assert shift in forecast["duration_card"]["why"]
    first = forecast["runs"][0]
    assert 850 * seconds < first["low"] < 1000 * seconds < first["high"] < 1150 * seconds
    assert shift in chronosctl(node, "job", "troubleshoot", job)
    tomorrow = f"{now + timedelta(days=1):%Y-%m-%d}T00:00:00Z"
    batch = chronosctl(node, "insight", "batch", "--job", f"default/{job}", "--since", tomorrow)
    assert f"{shift}; the forecast uses the new level" in batch

    hours = node.request("GET", "/api/v1/capacity/plan")["hours"]
    planned = next(entry for hour in hours for entry in hour["jobs"] if entry["job_name"] == job)
    assert planned["busy_minutes"] == pytest.approx(seconds / 60, rel=0.05)


def test_batch_ends_late_and_delays_the_job_that_depends_on_it(node: Node, now: datetime) -> None:
    fire = now.replace(hour=1, minute=(now.minute + 30) % 60, second=0, microsecond=0)
    fire += timedelta(days=1)
    due = fire + timedelta(hours=1)

    def batch(job: str, since: datetime) -> Any:
        query = {"job": f"default/{job}", "since": since.isoformat(), "by": due.isoformat()}
        return node.request("GET", "/api/v1/forecasts/batch", params=query)

    slow = batch("b", fire)
    assert slow["by_share"] == 0
    assert minutes_between(fire, slow["p50"]) == pytest.approx(100, abs=3)
    # `b` is not selected and fires before the window, but `dead` (ten minutes) waits for it.
    waiting = batch("dead", due)
    assert minutes_between(fire, waiting["p50"]) == pytest.approx(110, abs=3)
    assert [end["job_name"] for end in waiting["ends"]] == ["dead"]


def test_budget_prices_upcoming_runs_at_the_new_level(node: Node, now: datetime) -> None:
    rate = {"name": "own", "jobs": ["default/b"], "cpus": 1, "cpu_hour": 60}
    node.request("POST", "/api/v1/rates", json=rate)  # a dollar a minute
    node.request("POST", "/api/v1/budgets", json={"name": "all", "amount": 1_000_000})
    (budget,) = node.request("GET", "/api/v1/cost/budgets")["budgets"]
    today = now.replace(hour=1, minute=(now.minute + 30) % 60)
    nights = (datetime.fromisoformat(budget["end_date"]).date() - now.date()).days - (today < now)
    coming = budget["forecast_spend"] - budget["current_spend"]
    assert coming == pytest.approx(100 * nights, rel=0.03)
    assert budget["summary"].endswith("the forecast uses the new durations of 1 job")


def test_five_failed_nights_show_their_error_and_a_high_risk(node: Node) -> None:
    advice = chronosctl(node, "job", "troubleshoot", "dead")
    assert "5 x disk full" in advice
    assert "Free up disk space" in advice
    assert "durations changed" not in advice
    risk = chronosctl(node, "insight", "risk", "default/dead")
    assert re.search(r"80\.0% +5\.6% +fails .* the last 5 runs failed", risk)
