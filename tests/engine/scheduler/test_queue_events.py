"""Tests that the queue of due work follows the log, and hands out nothing early or twice."""

import pytest
from msgspec import structs

from engine.model.calendar_document import parse_calendar
from engine.model.kinds.namespace import PER_MINUTE
from engine.scheduler.advance_plans import AHEAD_US
from engine.scheduler.queue import DueQueue
from engine.state.messages.calendars import SaveCalendar
from engine.state.messages.executions import CancelExecution, Fire, StartExecutions
from engine.state.messages.jobs import DeleteJob, DisableJob
from tests.engine.state.machine import HOUR, NOW, ON_WORKER, job_step
from tests.kit.jobs import DAY, new_job


@pytest.fixture
def queue(leader):
    queue = DueQueue(leader.view)
    leader.subscribe(queue.on_committed)
    return queue


def test_due_work_is_handed_out_up_to_a_limit(leader, queue):
    jobs = [leader.add(name).id for name in "abc"]
    runs = [leader.trigger() for _ in jobs]
    for pop, keys in ((queue.pop_fires, jobs), (queue.pop_starts, runs)):
        assert [pop(NOW - 1, 9), pop(NOW, 2), pop(NOW, 2)] == [[], keys[:2], keys[2:]]


def test_a_rebuild_drops_what_is_no_longer_in_the_state(leader, queue):
    leader.add()
    leader.trigger()
    leader.ok(DeleteJob(id="job_a"))
    queue.rebuild()
    assert queue.wait_us(NOW, NOW) is None


def test_exact_fire_times_are_read_only_when_they_are_near(leader, queue):
    leader.add(next_us=NOW + 5)
    leader.ok(DeleteJob(id=leader.add("deleted").id))
    assert [queue.next_fire(NOW - AHEAD_US - 1), queue.next_fire(NOW - AHEAD_US)] == [NOW, NOW + 5]


def test_waking_restores_the_order_of_postponed_jobs(queue):
    queue.postpone([(DAY, "job_a", 1), (HOUR, "job_b", 2)])
    queue.wake_up()
    assert queue.next_fire(NOW) == 1


def test_namespaces_take_turns_by_weight(leader, queue, monkeypatch):
    monkeypatch.setattr("engine.scheduler.queue.FAIR_ORDER_JOBS_MIN", 5)
    leader.save("namespace//heavy", weight=2)
    for name in "abcde":
        leader.add(name, namespace="heavy" if name in "abc" else "light")
    assert [job[-1] for job in queue.pop_fires(NOW, 9)] == [*"abdce"]


def test_waiting_claims_calendar_edits_and_handoffs_queue_the_next_fire_time(leader, queue):
    def save_calendar(day, *moved):
        leader.ok(
            SaveCalendar(calendar=parse_calendar({"name": "office", "weekend": [day]}), moved=moved)
        )

    save_calendar("SUN")
    leader.with_jobs(
        structs.replace(new_job("a", NOW, calendar="office", **ON_WORKER), by_calendar=1)
    )
    for change in (leader.fire, leader.hand_off, lambda: save_calendar("MON", ("job_a", 1, DAY))):
        queue.pop_fires(DAY, 9)
        change()
        assert queue.pop_fires(DAY, 9) == ["job_a"]
    save_calendar("TUE", ("job_a", 2, None))
    leader.hand_off()
    leader.ok(DisableJob(id="job_a"))
    save_calendar("WED", ("job_a", 3, DAY))
    assert queue.next_fire(DAY) is None


def test_the_last_fire_time_queues_nothing(leader, queue):
    leader.add()
    leader.lead(StartExecutions, fires=(Fire("job_a", 1, NOW, None),))
    assert queue.next_fire(NOW) is None


def test_lifting_a_quota_makes_its_delayed_runs_due(leader, queue):
    leader.quotas({PER_MINUTE: 1})
    leader.add()
    leader.fire()
    run = leader.trigger()
    assert queue.pop_starts(NOW, 9) == []
    leader.quotas({})
    assert queue.pop_starts(NOW, 9) == [run]


def test_the_end_of_a_run_rechecks_its_job_once(leader, queue):
    leader.add()
    queue.pop_fires(NOW, 9)
    for job in ("job_a", "job_other"):
        queue.recheck_after_run(job)
    for jobs in (["job_a"], []):
        run = leader.start(leader.trigger())
        leader.report(run, "failed")
        assert queue.pop_fires(NOW, 9) == []
        leader.ok(CancelExecution(id=run))
        assert queue.pop_fires(NOW, 9) == jobs


def test_the_end_of_a_run_offers_the_first_queued_run_and_the_queued_steps(leader, queue):
    leader.add(concurrency="queue")
    first, second, _ = (leader.fire() for _ in range(3))
    leader.launch({"call": job_step("a")})
    queue.pop_starts(DAY, 9)
    leader.ok(CancelExecution(id=first))
    assert queue.pop_starts(DAY, 9) == [second, *leader.steps("call")]
