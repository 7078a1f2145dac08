"""With only a channel, lost data and fire times that keep being skipped raise an alert."""

from dataclasses import replace

import pytest

from engine.model.finding import CERTAIN_SCORE, FindingState
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.findings import ChangeFinding, RecordFindings
from engine.state.messages.incidents import AnswerIncident
from engine.state.messages.jobs import DisableJob
from tests.engine.history.events import make_finding
from tests.kit.features.notifier import (
    HOUR,
    MINUTE,
    OPENED,
    RESOLVED,
    UPDATED,
    NotifierScenario,
    deliver,
    open_titles,
    settle,
    tick,
)
from tests.kit.jobs import DAY

LOST_COLUMN = make_finding(
    job_id="job_a",
    detector="table_change",
    signal="table",
    first_us=20 * DAY,
    last_us=20 * DAY,
    score=CERTAIN_SCORE,
    evidence="orders.csv has lost the column amount",
)
NO_ROWS = replace(
    LOST_COLUMN,
    id="fin_2",
    detector="duration_outlier",
    signal="metric",
    metric="orders.rows",
    value=0,
    evidence="orders.rows: 0, usual is 1,000",
)


def messages(story, later=0):
    sent = story.round(later) + settle(story)
    if story.view.incidents():
        deliver(story)
    return sent


def detect(story, *findings):
    story.log.ok(RecordFindings(findings=findings))
    return messages(story)


@pytest.mark.parametrize(
    ("finding", "cause"),
    [
        (LOST_COLUMN, "orders.csv has lost the column amount"),
        (NO_ROWS, "the table orders has no rows"),
        (replace(NO_ROWS, metric="rows_loaded"), "rows_loaded is 0"),
    ],
)
def test_lost_data_is_one_incident_for_as_long_as_it_lasts(finding, cause):
    story = NotifierScenario("a")
    assert detect(story, finding) == OPENED
    assert (open_titles(story), story.incident.cause) == (
        ["a succeeded, but data is missing"],
        cause,
    )
    assert not story.incident.is_repairable
    for _ in range(7):
        story.run("a")
        assert messages(story, DAY) == []
    assert detect(story, replace(finding, state=FindingState.RESOLVED)) == RESOLVED


@pytest.mark.parametrize(
    "finding",
    [
        replace(LOST_COLUMN, score=2.0),  # another type
        replace(NO_ROWS, value=400),
        replace(NO_ROWS, metric="retries"),
        replace(NO_ROWS, detector="metric_stuck"),
        replace(NO_ROWS, detector="metric_missing"),
    ],
)
def test_other_anomalies_still_need_a_rule(finding):
    assert detect(NotifierScenario("a"), finding) == []


def test_a_further_loss_is_an_update_but_the_same_loss_is_none():
    story = NotifierScenario("a")
    assert detect(story, replace(LOST_COLUMN, evidence="the table orders has no rows")) == OPENED
    assert detect(story, NO_ROWS) == []
    next_night = {"first_us": 21 * DAY, "last_us": 21 * DAY}
    assert detect(story, replace(LOST_COLUMN, id="fin_3", **next_night)) == UPDATED


@pytest.mark.parametrize(
    "rule", [{"on": ["failed"], "after": 3}, {"on": ["finding"]}, {"on": ["failed", "finding"]}]
)
def test_a_rule_for_failures_or_anomalies_reports_it_once(rule):
    story = NotifierScenario("a")
    story.define("rule", "default", **rule)
    story.run("a")
    assert detect(story, LOST_COLUMN) == OPENED


def test_a_user_can_end_it_at_the_incident_or_at_the_anomaly():
    story = NotifierScenario("a")
    detect(story, LOST_COLUMN)
    story.log.ok(AnswerIncident(id=story.incident.id, is_over=True))
    assert OPENED[0] not in messages(story) + messages(story, DAY)
    assert detect(story, replace(NO_ROWS, execution_id="exe_later")) == OPENED
    story.log.ok(ChangeFinding(id=NO_ROWS.id, state=FindingState.MUTED))
    assert messages(story) == RESOLVED


def test_a_disabled_job_does_not_alert():
    story = NotifierScenario("a")
    story.log.ok(DisableJob(id="job_a"))
    assert detect(story, LOST_COLUMN) == []


def test_a_source_that_empties_many_tables_is_one_incident():
    story = NotifierScenario(*"abcdefgh")
    findings = (replace(NO_ROWS, id=f"fin_{name}", job_id=f"job_{name}") for name in "abcdefgh")
    assert detect(story, *findings) == OPENED
    assert messages(story, DAY) == []


def play(every, *durations):
    """Run a job that forbids overlap for so many minutes each time. Return messages by minute."""
    story, sent = NotifierScenario("a"), []
    start_us = story.view.next_us("job_a")
    for duration in durations:
        for _ in range(0, duration, every):
            tick(story, "a", every * MINUTE)
            minute = (story.log.now - start_us) // MINUTE
            sent += [(minute, news) for _, news in messages(story)]
        (run,) = story.view.open_executions()
        result = AttemptResult(
            execution_id=run.id,
            attempt=1,
            outcome=AttemptOutcome.SUCCESS,
            started_us=run.started_us,
            finished_us=story.log.now,
        )
        story.heard.on_committed(story.log.do(RecordExecutions(results=(result,))))
        sent += [(minute, news) for _, news in messages(story)]
    return story, sent


@pytest.mark.parametrize(
    ("every", "durations", "expected"),
    [
        (60, [20 * 60, 5], [(180, "opened"), (1200, "resolved")]),  # it hangs once
        (60, [70] * 24, [(300, "opened")]),  # it has become too slow
        (60, [70] * 4 + [50], [(300, "opened"), (480, "resolved")]),
        (5, [120, 1], [(65, "opened"), (120, "resolved")]),
        (60, [130, 5, 5] * 7, []),  # one long run each night
        (5, [40, 1] * 7, []),
        (1, [5] * 30, []),  # it polls as often as it can
    ],
)
def test_fire_times_that_keep_being_skipped_are_one_incident(every, durations, expected):
    assert play(every, *durations)[1] == expected


def test_the_alert_names_the_run_that_is_in_the_way():
    story = NotifierScenario("a")
    for _ in range(4):
        tick(story, "a", HOUR)
    assert settle(story) == OPENED
    assert open_titles(story) == ["a keeps skipping its fire times"]
    assert story.view.open_executions()[0].id in story.incident.cause
    assert not story.incident.is_repairable
