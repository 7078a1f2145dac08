"""Tests for when the leader sets the log time back, and how it reschedules the jobs."""

import pytest

from engine.core.errors import NotReady
from engine.core.ids import execution_id
from engine.core.version import BUILT_US
from engine.history.queries.ran_ahead import FutureFireTimes
from engine.scheduler import time_correction
from engine.scheduler.time_correction import LogTimeCorrector
from engine.state.messages.jobs import DisableJob
from engine.state.messages.time import AimJobs, SetTimeBack
from tests.engine.state.machine import HOUR
from tests.kit.clocks import EPOCH
from tests.kit.jobs import SECOND


class Past:
    """A history with fixed results. `ahead` is None while it lags behind the log."""

    def __init__(self):
        self.stamps, self.ahead = (EPOCH, None), {}

    def stamps_around(self, at):
        return self.stamps

    def ran_ahead(self, index, at, through):
        return self.ahead


@pytest.fixture
def past():
    return Past()


@pytest.fixture
def corrector(leader, past):
    """A corrector whose log is an hour ahead of the clock."""
    leader.now = EPOCH + HOUR
    leader.add(next_us=leader.now)
    leader.now = EPOCH
    return LogTimeCorrector("n1", leader, leader, past)


def corrects(leader, corrector):
    leader.proposals.clear()
    leader.call(corrector.correct_time(leader.view.epoch))
    return bool(leader.proposed(SetTimeBack))


@pytest.mark.parametrize(
    ("now", "is_trusted"),
    [
        (0, False),
        (BUILT_US - 1, False),
        (BUILT_US, True),
        (EPOCH + HOUR - 2 * SECOND - 1, True),
        (EPOCH + HOUR - 2 * SECOND, False),
    ],
)
def test_a_clock_before_the_build_date_or_only_slightly_behind_is_ignored(
    leader, corrector, now, is_trusted
):
    leader.now = now
    assert corrects(leader, corrector) == is_trusted


@pytest.mark.parametrize(
    ("stamps", "is_immediate"),
    [
        ((None, EPOCH), False),
        ((EPOCH - time_correction.LEAP_US, EPOCH), False),
        ((EPOCH - HOUR, EPOCH), True),
        ((EPOCH - HOUR, EPOCH - 1), False),
    ],
)
def test_only_a_recent_gap_in_the_log_is_corrected_immediately(
    leader, corrector, past, stamps, is_immediate
):
    past.stamps = stamps
    assert corrects(leader, corrector) == is_immediate


def test_any_other_difference_must_persist_for_a_minute(leader, corrector, past):
    past.stamps = None, None
    assert not corrects(leader, corrector)
    leader.wait(60)
    leader.now += HOUR
    assert not corrects(leader, corrector)
    leader.now -= HOUR
    for seconds in (59, 1):
        assert not corrects(leader, corrector)
        leader.wait(seconds)
    assert corrects(leader, corrector)
    leader.now -= HOUR
    assert not corrects(leader, corrector)


def test_a_new_leadership_restarts_the_minute(leader, corrector, past):
    past.stamps = None, None
    corrects(leader, corrector)
    leader.wait(60)
    leader.spawn(corrector.run(1))
    assert leader.proposals == []


def test_the_task_retries_after_an_error(leader, corrector):
    leader.failures = [NotReady("no leader")]
    leader.spawn(corrector.run(1))
    leader.wait(1)
    assert leader.view.next_us("job_a") == EPOCH + 10 * SECOND


def test_jobs_are_rescheduled_without_the_fire_times_that_already_ran(
    leader, corrector, past, injector, monkeypatch
):
    monkeypatch.setattr(time_correction, "BATCH_MAX", 2)
    soon = EPOCH + 10 * SECOND
    for name in ("finished", "reopened", "broken", "disabled"):
        leader.add(name, EPOCH + HOUR)
    leader.add("unaffected", soon)
    leader.add("running", EPOCH)
    leader.ok(DisableJob(id="job_disabled"))
    leader.fire("running")
    leader.fire("running")
    leader.trigger()
    leader.now = EPOCH
    past.ahead = {
        "job_finished": FutureFireTimes((), ((soon, soon + 1),)),
        "job_reopened": FutureFireTimes(
            ((1, "another schedule"), (EPOCH, execution_id("job_reopened", 1, EPOCH))), ()
        ),
    }
    injector.fail(leader.view, "fires", lambda job: job.name == "broken")
    corrects(leader, corrector)
    assert [aim for command in leader.proposed(AimJobs) for aim in command.aims] == [
        ("job_a", soon, ()),
        ("job_finished", soon + 10 * SECOND, ((soon, soon + 1),)),
        ("job_reopened", EPOCH, ()),
        ("job_running", soon + 10 * SECOND, ((soon, soon + 1),)),
    ]
    assert injector.reported == [("job", "job_broken")]


def test_each_correction_waits_a_minute_for_the_history(leader, corrector, past):
    past.ahead = None
    for _ in range(2):
        leader.lead(SetTimeBack, to_us=EPOCH)
        for seconds in (59, 1):
            corrects(leader, corrector)
            assert leader.state.unaimed
            leader.wait(seconds)
        corrects(leader, corrector)
        assert not leader.state.unaimed
