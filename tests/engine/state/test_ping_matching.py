"""Tests for which fire time and which run a heartbeat ping belongs to."""

import pytest
from msgspec import structs

from engine.scheduler.pings import assign_fire_time
from engine.state.messages.executions import AttemptEnded
from engine.state.messages.pings import Ping, RecordPings, Signal
from tests.engine.state.machine import HEARTBEAT, NOW, Machine, dispatch
from tests.kit.jobs import SECOND


def assigned(machine, at_us, signal=Signal.START):
    ping = Ping(job_id="job_a", execution_id="exe_extra", signal=signal, at_us=at_us)
    return assign_fire_time(machine.view, machine.view.job("job_a"), ping)


@pytest.mark.parametrize(
    ("offset_us", "fire_s", "skipped"),
    [(-2_500_001, None, None), (-2_500_000, 0, None), (1, 0, None), (20 * SECOND, 20, 2)],
)
def test_a_ping_may_be_a_quarter_period_early(machine, offset_us, fire_s, skipped):
    machine.add(**HEARTBEAT)
    ping = assigned(machine, NOW + offset_us)
    assert (ping.fire and (ping.fire.fire_us - NOW) / SECOND, ping.skip and ping.skip.fires) == (
        fire_s,
        skipped,
    )


def test_a_ping_whose_fire_time_was_taken_is_an_unscheduled_run(machine):
    machine.add(**HEARTBEAT)
    assert machine.ok(RecordPings(pings=(assigned(machine, NOW, Signal.SUCCESS),) * 2)) == 2
    assert machine.end("exe_extra").execution.trigger == "event"


@pytest.mark.parametrize(
    ("level", "name", "errors"), [(4, "", []), (3, "x", []), (3, "", ["another run began"])]
)
def test_a_repeated_start_replaces_only_an_unnamed_run_before_level_4(level, name, errors):
    machine = Machine(level)
    machine.add(**HEARTBEAT)
    machine.ok(RecordPings(pings=(structs.replace(assigned(machine, NOW), run=name),) * 2))
    assert [
        event.result.error.partition(",")[0] for event in machine.events(AttemptEnded)
    ] == errors
    assert len(machine.runs) == 1


def test_a_ping_does_not_end_a_run_that_the_cluster_sent(machine):
    machine.add()
    run = machine.fire()
    machine.edit(**HEARTBEAT)
    machine.ping("success")
    assert [*machine.runs] == [run]


@pytest.mark.parametrize(("took_us", "status"), [(SECOND - 1, "failed"), (SECOND, "success")])
def test_a_run_must_take_at_least_its_shortest_time(machine, took_us, status):
    machine.add(**dispatch("heartbeat", shortest="1s"))
    machine.ping("start")
    machine.now += took_us
    machine.ping("success")
    assert machine.view.last_run("job_a").status == status
