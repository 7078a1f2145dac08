"""Tests that an incident is one cause, and that sharing or snoozing it hides no failure."""

from string import ascii_lowercase

import pytest
from msgspec import UNSET, structs

from engine.state.messages.incidents import AnswerIncident, SnoozeIncident
from engine.state.migrations.incidents import convert_incidents
from tests.kit.features.notifier import (
    COMMAND,
    HOUR,
    MINUTE,
    OPENED,
    REMINDER,
    RESOLVED,
    UPDATED,
    NotifierScenario,
    deliver,
    fail,
    open_titles,
    settle,
    tick,
)
from tests.kit.jobs import DAY, new_job

NO_DATABASE = "could not connect to server at warehouse.internal port 5432"


@pytest.fixture
def story():
    """The command `a` has failed, and `ops` knows. `b` and `c` have not run."""
    story = NotifierScenario(*"abc", **COMMAND)
    story.define("rule", "default", channels=["ops"], remind_every="12h")
    story.define("channel", "pager")
    fail(story, "a", NO_DATABASE)
    assert settle(story) == OPENED
    deliver(story)
    return story


def test_jobs_join_by_their_cause_however_far_apart_they_start(story):
    story.log.now += 5 * HOUR
    fail(story, "b", NO_DATABASE)
    assert settle(story) == UPDATED
    assert story.incident.job_name == "default/a"
    story.run("a")
    assert settle(story) == []
    story.run("b")
    assert settle(story) == RESOLVED


def test_different_errors_of_one_server_are_different_causes():
    story = NotifierScenario(*"abc")
    for name, code in zip("abc", (500, 502, 503), strict=True):
        story.run(name, code)
    assert settle(story) == OPENED * 3


def test_another_cause_of_a_snoozed_job_gets_its_message(story):
    story.log.ok(SnoozeIncident(id=story.incident.id, duration_us=DAY))
    fail(story, "a", "KeyError: 'day'")
    assert settle(story) == OPENED
    story.run("a")
    assert settle(story) == RESOLVED * 2


@pytest.mark.parametrize("flaps", [False, True])
def test_a_job_whose_cause_keeps_changing_sends_few_messages(story, flaps):
    sent = []
    for letter in ascii_lowercase:
        fail(story, "a", f"KeyError: '{letter}'")
        sent += settle(story)
        if flaps:
            story.run("a")
            sent += settle(story)
    assert len(story.view.incidents()) == 3
    assert len(sent) <= 7
    story.log.now += HOUR
    fail(story, "a", "disk full")
    assert {*settle(story), *story.round(MINUTE)} & {*OPENED, *UPDATED}


def test_an_incident_shows_whether_its_cause_has_returned(story):
    first = story.incident
    story.run("a")
    settle(story)
    story.log.now += DAY
    fail(story, "b", NO_DATABASE)
    assert settle(story) == OPENED
    assert not first.previous_us
    assert story.incident.previous_us == first.last_us


def test_a_channel_is_paged_and_released_by_its_own_jobs(story):
    story.define("rule", "urgent", jobs=["b"], channels=["pager"])
    for _ in range(2):
        fail(story, "b", NO_DATABASE)
        assert settle(story) == [("pager", "opened")]
        story.run("b")
        assert settle(story) == [("pager", "resolved")]
        assert story.incident.job_name == "default/b"
        story.log.now += HOUR
    story.run("a")
    assert settle(story) == RESOLVED


@pytest.mark.parametrize(
    ("answer", "fields"), [(AnswerIncident, {}), (SnoozeIncident, {"duration_us": DAY})]
)
def test_a_response_does_not_cover_a_later_job_of_another_rule(story, answer, fields):
    escalation = {"escalate_after": "15m", "escalate_to": ["pager"]}
    story.define("rule", "urgent", jobs=["b"], channels=["ops"], **escalation)
    story.log.ok(answer(id=story.incident.id, **fields))
    fail(story, "b", NO_DATABASE)
    assert settle(story) == OPENED
    assert story.round(15 * MINUTE) == [("pager", "escalated")]


@pytest.mark.parametrize("routes_max", [5, 0])
def test_an_acknowledgement_does_not_silence_another_channel(routes_max, monkeypatch):
    monkeypatch.setattr("app.features.notifications.grouping.SEPARATE_MAX", routes_max)
    story = NotifierScenario(*"ab", **COMMAND)
    story.define("channel", "day")
    story.define("rule", "default", channels=["ops"])
    story.define("rule", "day", jobs=["b"], channels=["day"], quiet="22:00-07:00")
    for name in "ab":
        fail(story, name, NO_DATABASE)
    assert settle(story) == OPENED
    story.log.ok(AnswerIncident(id=story.view.incidents()[0].id))
    assert story.round(8 * HOUR) == [("day", "opened")]


@pytest.mark.parametrize(("name", "later_us"), [("b", HOUR), ("c", DAY)])
def test_an_old_acknowledgement_does_not_cover_a_new_outage(story, name, later_us):
    fail(story, "b", NO_DATABASE)
    settle(story)
    story.log.ok(AnswerIncident(id=story.incident.id))
    story.run("b")
    assert settle(story) + story.round(later_us) == []
    fail(story, name, NO_DATABASE)
    assert settle(story) == OPENED


def test_a_threshold_reports_only_the_cause_that_reaches_it():
    story = NotifierScenario("a", **COMMAND)
    story.define("rule", "default", after=3)
    for cause, expected in (("no file", []), ("no disk", []), ("no route", OPENED)):
        fail(story, "a", cause)
        assert settle(story) + story.round(DAY) == expected


def test_a_job_below_its_threshold_holds_no_page_open():
    story = NotifierScenario(*"ab", **COMMAND)
    story.define("rule", "default", after=2)
    for name, expected in (("a", []), ("b", []), ("a", OPENED)):
        fail(story, name, NO_DATABASE)
        assert settle(story) == expected
    story.run("a")
    assert settle(story) == RESOLVED


def test_a_cause_that_no_job_has_any_more_absorbs_no_outage(story):
    for name, cause in (("a", "disk full"), ("b", NO_DATABASE)):
        story.log.now += HOUR
        fail(story, "a", "disk full")
        fail(story, name, cause)
        assert settle(story) == OPENED


def test_commands_that_fail_at_different_servers_have_different_causes(story):
    for name in "bc":
        fail(story, name, f"HTTPError: 500 Server Error for url: https://{name}.example/x")
        assert settle(story) == OPENED


def test_a_snooze_holds_back_reminders_and_ends_with_one(story):
    story.log.ok(SnoozeIncident(id=story.incident.id, duration_us=13 * HOUR))
    assert story.round(12 * HOUR) == []
    assert story.round(HOUR) + story.round(HOUR) == REMINDER


@pytest.mark.parametrize("recovers", [False, True])
def test_a_job_that_failed_during_a_snooze_is_announced_in_the_end(story, recovers):
    story.log.ok(SnoozeIncident(id=story.incident.id, duration_us=2 * HOUR))
    fail(story, "b", NO_DATABASE)
    assert settle(story) == []
    story.run("b")
    assert settle(story) + story.round(HOUR) == []
    if recovers:
        story.run("a")
    assert story.round(0 if recovers else HOUR) + settle(story) == UPDATED + RESOLVED * recovers


@pytest.fixture
def chain():
    story = NotifierScenario()
    story.log.with_jobs(
        new_job("extract", 21 * DAY),
        new_job("load", 21 * DAY + HOUR, dependencies=["extract"]),
        new_job("report", 21 * DAY + 2 * HOUR, dependencies=["load"]),
    )
    return story


def lose_night(story, reason="no room: it would have waited for a permit"):
    sent = []
    for name in ("extract", "load", "report"):
        tick(story, name, DAY, skip=reason if name == "extract" else "")
        sent += settle(story)
    return sent


def test_blocked_dependents_join_silently_and_must_recover_too(chain):
    assert lose_night(chain) == OPENED
    assert open_titles(chain) == ["extract missed a run"]
    assert chain.incident.root_jobs == ["job_extract"]
    for name, expected in (("extract", []), ("load", []), ("report", RESOLVED)):
        chain.run(name)
        assert settle(chain) == expected


def test_the_channel_of_a_blocked_dependent_gets_its_message(chain):
    chain.define("channel", "boss")
    chain.define("rule", "default", channels=["ops"])
    chain.define("rule", "report", jobs=["report"], on=["missed"], channels=["boss"])
    assert lose_night(chain) == [*OPENED, ("boss", "opened")]


def test_the_dependents_of_a_deliberate_skip_share_an_incident(chain):
    assert lose_night(chain, "policy freeze") == OPENED
    assert open_titles(chain) == ["load missed a run"]


def test_a_cause_that_returns_while_dependents_await_repair_pages_again(chain):
    lose_night(chain)
    chain.run("extract")
    assert settle(chain) == []
    assert lose_night(chain) == OPENED


def test_an_incident_that_was_opened_before_the_upgrade_gains_jobs():
    story = NotifierScenario(*"ab", **COMMAND)
    story.define("rule", "default", channels=["ops"])
    fail(story, "a", NO_DATABASE)
    assert settle(story) == OPENED
    deliver(story)
    older = structs.replace(story.incident, recorded_identity=UNSET)
    story.log.state.incidents[older.id] = older
    convert_incidents(story.log.state)
    story.log.now += HOUR
    fail(story, "b", NO_DATABASE)
    assert settle(story) == UPDATED
    assert story.incident.jobs_total == 2


def test_a_new_incident_records_its_identity(story):
    assert story.incident.recorded_identity.namespace == "default"
