"""Tests for the forecast of a batch whose window has begun, and for why a batch has none."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import Any

import httpx
import pytest

from app.cli.times import local_time
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SystemClock, from_datetime, to_datetime
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution
from engine.state.messages.executions import Fire, RecordExecutions, StartExecutions
from pages.forecasts import forecasts as page
from tests.kit.features.forecasts import JOB
from tests.kit.fixtures.cli import Run
from tests.kit.fixtures.pages import Pages
from tests.kit.panels import panel_texts
from tests.kit.served import ServedNode


class Night:
    """A node's next night. The test moves the clock, and starts and ends the runs."""

    def __init__(self, served: ServedNode, client: httpx.Client):
        self._api_node, self._client = served.api_node, client
        self.now_us = SystemClock().now_us()
        self.midnight_us = (self.now_us // DAY_US + 2) * DAY_US

    def at(self, time: str) -> None:
        self.now_us = self.midnight_us + int(time[:2]) * HOUR_US + int(time[3:]) * MINUTE_US

    def add(self, name: str, hours: str, nights: int = 20, **fields: Any) -> None:
        """Create a job whose runs took ten minutes on the previous `nights`."""
        document = JOB | {"name": name, "schedule": f"0 {hours} * * *", "enabled": True} | fields
        job_id = self._client.post("/api/v1/jobs", json=document).json()["data"]["id"]
        assert self._api_node.history.wait_for(self._api_node.store.index, 60)
        with self._api_node.history.cursor() as db:
            db.execute(
                "INSERT INTO executions BY NAME SELECT 'exe_' || $job || due AS id, "
                "$job AS job_id, 'success' AS status, 'schedule' AS trigger, 1 AS attempts, "
                "1 AS job_version, 0 AS lateness_ms, 600000 AS duration_ms, "
                "make_timestamp(due) AS scheduled_time FROM unnest($fires::BIGINT[]) AS past(due)",
                {
                    "job": job_id,
                    "fires": [self.midnight_us - day * DAY_US for day in range(1, nights + 1)],
                },
            )

    def fire(self, name: str, time: str) -> None:
        self.at(time)
        view = self._api_node.store.view
        job = view.job(f"default/{name}")
        fire = Fire(job.id, job.generation, self.now_us, view.fires(job).next_after(self.now_us))
        self._api_node.store.apply(StartExecutions(epoch=view.epoch, fires=(fire,)))
        assert view.next_us(job.id) == fire.next_us

    def pause(self, name: str) -> None:
        body = {"scope": f"job:default/{name}"}
        self._client.post("/api/v1/pauses", json=body).raise_for_status()

    def rerun(self, name: str, time: str) -> None:
        self.at(time)
        self._client.post(f"/api/v1/jobs/default/{name}/trigger").raise_for_status()
        self._api_node.begin(self._open_run(name).id)

    def _open_run(self, name: str) -> Execution:
        view = self._api_node.store.view
        (run,) = view.open_executions(view.job(f"default/{name}").id)
        return run

    def end(self, name: str, time: str, outcome: AttemptOutcome = AttemptOutcome.SUCCESS) -> None:
        self.at(time)
        run = self._open_run(name)
        result = AttemptResult(
            execution_id=run.id,
            attempt=run.attempt,
            outcome=outcome,
            started_us=run.attempt_started_us,
            finished_us=self.now_us,
            retry_after_us=None,
        )
        self._api_node.store.apply(RecordExecutions(results=(result,)))

    def forecast(self, time: str, **query: str) -> Any:
        self.at(time)
        deadline = to_datetime(self.midnight_us + 6 * HOUR_US).isoformat()
        params = {"hours": "20:00-06:00", "by": deadline} | query
        return self._client.get("/api/v1/forecasts/batch", params=params).json()["data"]


@pytest.fixture
def night(served: ServedNode, monkeypatch: pytest.MonkeyPatch) -> Iterator[Night]:
    with (
        httpx.Client(base_url=served.url, trust_env=False) as client,
        monkeypatch.context() as patch,
    ):
        night = Night(served, client)
        night.at("00:30")

        class NightTime(datetime):
            @classmethod
            def now(cls, tz: Any = None) -> Any:
                return to_datetime(night.now_us).astimezone(tz)

        patch.setattr(SystemClock, "now_us", lambda _self: night.now_us)
        patch.setattr(page, "datetime", NightTime)
        yield night


def minute_of(time: str) -> str:
    return f"{to_datetime(from_datetime(datetime.fromisoformat(time)) + MINUTE_US // 2):%H:%M}"


def rows(forecast: Any) -> dict[str, tuple[str, str, str]]:
    return {
        end["job_name"]: (minute_of(end["begins"]), minute_of(end["p50"]), end["stage"])
        for end in forecast["ends"]
    }


def test_finished_runs_count_with_their_real_end(night: Night, run: Run, pages: Pages) -> None:
    night.add("new", "1", nights=0)
    night.add("load", "2,4")
    night.fire("new", "01:00")
    night.end("new", "01:05")
    night.fire("load", "02:00")
    night.end("load", "02:45")
    forecast = night.forecast("03:00")
    assert rows(forecast) == {
        "new": ("01:00", "01:05", "finished"),
        "load": ("02:00", "04:10", "upcoming"),
    }
    spans = [(minute_of(span["p90"]), span["stage"]) for span in forecast["ends"][1]["runs"]]
    assert spans[0] == ("02:45", "finished")
    assert (len(spans), forecast["fires"], forecast["finished"]) == (2, 3, False)

    night.fire("load", "04:00")
    night.end("load", "04:30")
    forecast = night.forecast("05:00")
    assert forecast["finished"]
    assert minute_of(forecast["p5"]) == minute_of(forecast["p95"]) == "04:30"
    end = local_time(forecast["p50"])
    assert f"finished at {end}" in run("insight", "batch", "--hours", "20:00-06:00").stdout
    shown = pages.open("forecasts.forecasts", batch_by="04:15")
    assert panel_texts(shown, "answer") == [
        "Tonight's batch ended at 04:30, after 04:15. The last job was load."
    ]


@pytest.mark.slow
def test_running_and_waiting_runs_end_in_the_future(night: Night) -> None:
    night.add("load", "1")
    night.add("report", "2", dependencies=["load"])
    night.fire("load", "01:00")
    assert rows(night.forecast("01:04"))["load"] == ("01:00", "01:10", "running")
    night.fire("report", "02:00")
    forecast = night.forecast("05:45")
    assert rows(forecast) == {
        "load": ("01:00", "05:55", "running"),
        "report": ("05:55", "06:05", "upcoming"),
    }
    assert forecast["by_share"] == 0
    assert rows(night.forecast("05:45", job="default/report")) == {
        "report": rows(forecast)["report"]
    }


@pytest.mark.slow
def test_fire_time_that_is_overdue_starts_now(night: Night) -> None:
    night.add("load", "1")
    assert minute_of(night.forecast("03:00")["p50"]) == "03:10"


@pytest.mark.slow
def test_dependency_counts_with_its_real_result_and_its_rerun(night: Night) -> None:
    night.add("load", "1")
    night.add("report", "5", dependencies=["load"])
    night.fire("load", "01:00")
    night.end("load", "01:01", AttemptOutcome.FAILED)
    assert night.forecast("02:00")["by_share"] == 0
    night.rerun("load", "02:30")
    assert rows(night.forecast("02:31"))["load"][2] == "running"
    night.end("load", "02:40")
    assert night.forecast("03:00")["by_share"] == 1


@pytest.mark.slow
def test_run_that_its_dependency_prevented_misses_the_deadline(night: Night) -> None:
    night.add("load", "1")
    night.add("report", "2", dependencies=["load"])
    night.fire("load", "01:00")
    night.end("load", "01:01", AttemptOutcome.FAILED)
    night.fire("report", "02:00")
    forecast = night.forecast("03:00")
    assert (forecast["by_share"], [*rows(forecast)]) == (0, ["load"])
    (warning,) = forecast["warnings"]
    assert warning["summary"] == "has already skipped a run because of its dependencies"


@pytest.mark.slow
def test_batch_has_not_finished_while_a_new_job_is_due(night: Night) -> None:
    night.add("load", "1")
    night.add("new", "5", nights=3)
    night.fire("load", "01:00")
    night.end("load", "01:10")
    forecast = night.forecast("03:00")
    assert (forecast["p50"], forecast["finished"]) == (None, False)
    assert [job["job_name"] for job in forecast["unknown"]] == ["new"]


@pytest.mark.slow
def test_missing_forecast_names_its_cause(night: Night) -> None:
    assert night.forecast("03:00")["why"] == "no job matches the selection"
    night.add("noon", "12")
    assert night.forecast("03:00")["why"] == "none of the selected jobs fires in the window"
    night.add("off", "4", enabled=False)
    night.add("tick", "*")
    assert night.forecast("03:00")["why"].endswith("in the window are disabled or run all day")
    night.add("late", "1")  # created after its fire time
    forecast = night.forecast("03:00")
    assert forecast["why"].startswith("the jobs did not run in the window")
    assert [warning["job_name"] for warning in forecast["warnings"]] == ["late"]


@pytest.mark.slow
def test_page_mentions_disabled_jobs_only_if_it_shows_them(night: Night, pages: Pages) -> None:
    def captions() -> str:
        app = pages.open("forecasts.forecasts")
        return " ".join([*panel_texts(app, "answer"), *(caption.value for caption in app.caption)])

    night.add("noon", "12")
    night.add("unrelated", "13", enabled=False)
    text = captions()
    assert "disabled" not in text
    assert "None of the selected jobs fires in the window" in text
    night.add("off", "4", enabled=False)
    assert "the disabled jobs are shown as if they were enabled" in captions()


@pytest.mark.slow
def test_paused_fire_times_are_not_simulated_and_prevent_dependent_runs(night: Night) -> None:
    night.add("extract", "1")
    night.add("report", "2", dependencies=["extract"])
    night.add("cleanup", "4")
    night.pause("cleanup")
    forecast = night.forecast("00:30")
    assert (minute_of(forecast["p50"]), forecast["by_share"] > 0.8) == ("02:10", True)
    (warning,) = forecast["warnings"]
    assert (warning["job_name"], "a pause" in warning["summary"]) == ("cleanup", True)
    night.pause("extract")
    assert night.forecast("00:30")["by_share"] == 0


@pytest.mark.slow
def test_warning_names_the_pause_after_the_fire_time_has_passed(night: Night) -> None:
    night.add("load", "1")
    night.pause("load")
    night.fire("load", "01:00")
    (warning,) = night.forecast("03:00")["warnings"]
    assert "a pause" in warning["summary"]


@pytest.mark.slow
def test_a_period_that_has_begun_is_not_forecast_from_stale_history(
    night: Night, served: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    night.add("load", "2")
    night.at("01:00")
    with monkeypatch.context() as patch:
        patch.setattr(served.api_node.history, "wait_for", lambda _index, _timeout_s: False)
        begun = httpx.get(f"{served.url}/api/v1/forecasts/batch?hours=20:00-06:00", trust_env=False)
        assert night.forecast("01:00", hours="01:30-06:00")["jobs"] == 1
    assert begun.status_code == 503
    assert "history is behind" in begun.json()["error"]["message"]
