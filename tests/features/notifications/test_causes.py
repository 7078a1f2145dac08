"""Tests that alerts name the causes of failures, and report the warnings of successful runs."""

import pytest

from app.features.notifications.collector import AlertCollector
from engine.history.queries.recent_failures import PastFailure
from engine.model.runs.report import AttemptReport
from tests.kit.features.notifier import (
    COMMAND,
    OPENED,
    RESOLVED,
    NotifierScenario,
    fail,
    open_titles,
    settle,
)

WARNED = AttemptReport(warnings=("3 rows were rejected", "the file is old"))


def watching_warnings(*jobs):
    story = NotifierScenario(*jobs)
    story.define("rule", "warnings", on=["warning"], jobs=[jobs[0]])
    return story


def test_an_alert_about_a_command_names_its_cause_line():
    story = NotifierScenario("a", **COMMAND)
    fail(story, "a", "KeyError: 'day'")
    assert settle(story) == OPENED
    assert story.incident.cause == "exit status 1: KeyError: 'day'"


def test_a_failure_that_is_recalled_from_the_history_keeps_its_cause_line():
    story = NotifierScenario("a", **COMMAND)
    now = story.log.now
    row = "job_a", "exe_1", "failed", "schedule", now, now, "", "exit status 1", 0
    story.heard.recall([PastFailure(*row, cause_line="disk full")])
    assert settle(story) == OPENED
    assert story.incident.cause == "exit status 1: disk full"


@pytest.mark.parametrize("is_gradual", [False, True])
def test_many_commands_with_one_cause_share_an_incident(is_gradual):
    story = NotifierScenario(*"abcdefg", **COMMAND)
    fail(story, "g", "KeyError: 'day'")
    for name in "abcdef":
        fail(story, name, f"2026-01-02 03:04:05 cannot write /srv/{name}.csv: disk full")
        if is_gradual:
            settle(story)
    settle(story)
    assert open_titles(story) == ["g failed", "a and 5 other jobs failed with the same cause"]


MISSING = "FileNotFoundError: [Errno 2] No such file or directory: '{}'".format


@pytest.mark.parametrize(
    ("one", "other", "incidents"),
    [
        (MISSING("/srv/feed/orders-2027-01-04.csv"), MISSING("/home/ann/models/churn.pkl"), 2),
        (MISSING("data/orders.csv"), MISSING("models/churn.pkl"), 2),
        ("sh: 1: cd: can't cd to /srv/etl", "sh: 1: cd: can't cd to /srv/ml", 2),
        (MISSING("/mnt/share/orders/a.csv"), MISSING("/mnt/share/models/b.pkl"), 1),
        (MISSING("/tmp/tmpab_cd/a.csv"), MISSING("/tmp/tmpxyz/a.csv"), 1),
        (MISSING("/in/2027-01-04/a.csv"), MISSING("/in/2027-01-05/a.csv"), 1),
        ("/a/x.sh: line 3: /mnt/n/f: not found", "/b/y.sh: line 9: /mnt/n/g: not found", 1),
        ("/srv/a/x: No space left on device", "/home/b/y: No space left on device", 1),
        ("Starting", "Starting", 2),
    ],
)
def test_errors_about_files_share_an_incident_if_their_location_does(one, other, incidents):
    story = NotifierScenario("a", "b", **COMMAND)
    fail(story, "a", one)
    fail(story, "b", other)
    settle(story)
    assert len(open_titles(story)) == incidents


def test_an_exit_status_is_no_common_cause():
    story = NotifierScenario(*"abcdef", **COMMAND)
    for name in "abcdef":
        fail(story, name, "")
    assert settle(story) == OPENED * 6


@pytest.mark.parametrize("target", [COMMAND, {}])
def test_a_false_success_condition_is_no_common_cause(target):
    story = NotifierScenario("a", "b", **target)
    for name in "ab":
        story.run(name, 400, error="the condition is false: metrics.rows > 0", is_definite=True)
    settle(story)
    assert open_titles(story) == ["a failed", "b failed"]


def test_warnings_are_reported_only_by_a_rule_that_lists_them():
    story = NotifierScenario("a")
    story.run("a", report=WARNED)
    assert (settle(story), story.view.incidents()) == ([], [])
    story = watching_warnings("a", "b")
    story.run("b", report=WARNED)
    story.run("a")
    assert story.heard.after(0, story.log.now) == (0, [])


@pytest.mark.parametrize("restarts", [False, True])
def test_an_alert_about_warnings_lasts_until_a_success_without_any(restarts):
    story = watching_warnings("a")
    story.run("a", report=WARNED)
    assert settle(story) == OPENED
    assert story.incident.title == "a succeeded with warnings"
    assert story.incident.cause == "3 rows were rejected (and 1 more)"
    story.run("a", report=WARNED)
    assert settle(story) == []
    if restarts:
        story.heard, story.number = AlertCollector(story.view), 0
    story.run("a")
    assert settle(story) == RESOLVED


def test_warnings_that_end_at_once_are_still_reported():
    story = watching_warnings("a")
    story.run("a", report=WARNED)
    story.run("a")
    assert settle(story) == OPENED + RESOLVED


def test_warnings_that_return_at_once_keep_the_incident_open():
    story = watching_warnings("a")
    for fields in ({"report": WARNED}, {}, {"report": WARNED}):
        story.run("a", **fields)
    assert settle(story) == OPENED
