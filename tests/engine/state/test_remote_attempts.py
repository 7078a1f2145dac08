"""Tests that an attempt with remote work stays open until the server confirms its end."""

import pytest

from engine.model.runs.outcome import UNCONFIRMED_SUFFIX
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import (
    CancelExecution,
    LoseAttempts,
    LostAttempt,
    RecoverExecutions,
)
from engine.state.messages.workers import EndLeases
from tests.engine.state.machine import HOUR

AT_MOST_ONCE = {"guarantee": "at_most_once"}
LIMITS = {"timeout": "5m", "retry_policy": {"max_attempts": 3}}


def start(machine, url="docker+tcp://engine", **fields):
    dispatch = {"type": "container", "container": {"image": "etl", "url": url}}
    machine.add(webhook=None, dispatch=dispatch, **LIMITS | fields)
    return machine.fire()


def fail_over(machine, node="n2"):
    machine.ok(ClaimLeadership(node=node, nonce="x"))
    machine.lead(RecoverExecutions)


@pytest.mark.parametrize(
    ("level", "url", "leader", "attempt"),
    [(5, "docker://e", "n2", 1), (4, "docker://e", "n2", 2), (5, "", "n1", 1), (5, "", "n2", 2)],
)
def test_a_new_leader_continues_the_attempt_if_it_can(machine, level, url, leader, attempt):
    machine.level = level
    run = start(machine, url)
    fail_over(machine, leader)
    assert machine.runs[run].attempt == attempt
    assert (machine.runs[run].epoch == machine.state.epoch) == (attempt == 1)


@pytest.mark.parametrize(
    ("outcome", "status"), [("cancelled", "cancelled"), ("success", "success"), ("lost", "unknown")]
)
def test_a_cancellation_survives_a_failover_and_waits_for_the_server(machine, outcome, status):
    machine.ok(CancelExecution(id=(run := start(machine))))
    fail_over(machine)
    machine.report(run, "lost")  # its credentials were rotated
    assert machine.runs[run].stop_reason
    machine.now += HOUR
    machine.report(run, outcome)
    assert machine.end(run).status == status


def test_unreadable_work_is_tracked_again_until_its_timeout(machine):
    machine.report(run := start(machine), "lost")
    machine.lead(LoseAttempts, attempts=(LostAttempt(run, 1),))
    assert machine.runs[run].lease
    machine.now += HOUR
    machine.report(run, "lost")
    assert machine.end(run).status == "unknown"


@pytest.mark.parametrize("guarantee", ["at_least_once", "at_most_once"])
def test_work_that_the_server_does_not_have_follows_the_guarantee(machine, guarantee):
    run = start(machine, guarantee=guarantee)
    fail_over(machine)
    machine.report(run, "lost", reached=False)
    assert (run in machine.runs) == (guarantee == "at_least_once")


def start_statement(machine, **fields):
    sql = {"url": "postgresql://db/shop", "statement": "VACUUM"}
    machine.add(webhook=None, dispatch={"type": "sql", "sql": sql}, **fields)
    return machine.fire()


@pytest.mark.parametrize(("level", "status"), [(4, "cancelled"), (5, "unknown")])
def test_a_new_leader_does_not_take_over_a_cancelled_statement(machine, level, status):
    machine.level = level
    machine.ok(CancelExecution(id=(run := start_statement(machine))))
    fail_over(machine)
    assert machine.end(run).status == status


@pytest.mark.parametrize(
    ("level", "fields", "is_retried"),
    [
        (4, {}, True),
        (5, {}, False),
        (6, {}, True),
        (6, AT_MOST_ONCE, False),
        (6, {"retry_policy": {"max_attempts": 1}}, False),
    ],
)
def test_a_statement_that_may_have_outlived_its_timeout_is_retried_or_unknown(
    machine, level, fields, is_retried
):
    machine.level = level
    result = (
        {"error": "reworded", "is_unconfirmed": True}
        if level > 5
        else {"error": UNCONFIRMED_SUFFIX}
    )
    machine.report(run := start_statement(machine, **fields), "timeout", **result)
    assert machine.runs[run].attempt == 2 if is_retried else machine.end(run).status == "unknown"


def test_work_is_not_repeated_on_the_new_server_of_its_connection(machine):
    machine.save("connection/default/engine", url="docker://old")
    dispatch = {"type": "container", "container": {"image": "etl", "connection": "engine"}}
    machine.add(webhook=None, dispatch=dispatch, **LIMITS)
    run = machine.fire()
    machine.now += HOUR
    machine.save("connection/default/engine", url="docker://new")
    fail_over(machine)
    machine.report(run, "lost", reached=False)
    assert machine.end(run).status == "unknown"


@pytest.mark.parametrize("status", ["cancelled", "failed"])
def test_an_interrupted_workflow_waits_for_its_steps_and_starts_no_others(machine, status):
    node = {"type": "container", "config": {"image": "etl", "url": "docker://e"}}
    run = machine.launch({"a": node, "b": node}, "a -> b", timeout="1m")
    (step,) = machine.state.flows[run].executions
    if status == "cancelled":
        machine.ok(CancelExecution(id=run))
    else:
        machine.now += HOUR
        machine.ok(EndLeases(attempts=(LostAttempt(run, 1),)))
    fail_over(machine)
    machine.advance()
    assert machine.runs[step].stop_reason
    machine.report(step)
    machine.advance()
    assert (machine.end(step).status, machine.end(run).status) == ("success", status)
    assert not machine.runs


@pytest.mark.parametrize(
    ("level", "step", "attempts", "is_retried"),
    [(5, {}, 2, False), (6, {}, 2, True), (6, {}, 1, False), (6, AT_MOST_ONCE, 2, False)],
)
def test_a_workflow_whose_step_may_still_run_is_retried_or_unknown(
    machine, level, step, attempts, is_retried
):
    machine.level = level
    node = {"type": "container", "config": {"image": "etl", "url": "docker://e"}} | step
    run = machine.launch({"a": node}, retry_policy={"max_attempts": attempts})
    machine.report(*machine.state.flows[run].executions, "lost", retry_after_us=None)
    machine.advance()
    assert machine.runs[run].attempt == 2 if is_retried else machine.end(run).status == "unknown"
