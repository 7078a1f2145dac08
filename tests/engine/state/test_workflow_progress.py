"""Workflows end, whatever quotas, semaphores, dependencies and concurrency policies they meet."""

import random

import pytest

from app.features.notifications.collector import AlertCollector
from app.node.health import wait_alarms
from engine.model.runs.execution import Status
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages.executions import CancelExecution, Fire, StartExecutions, TriggerJob
from engine.state.messages.resources import ApplyResources
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.executions import namespace, semaphore
from tests.kit.engine.workflows import HTTP, names
from tests.kit.flows import Flows
from tests.kit.jobs import SECOND

WEBHOOK = {"url": "http://h/run"}


def flows_with(*resources):
    flows = Flows()
    flows.ok(ApplyResources(save=resources))
    return flows


def runs_job(name, **fields):
    return {"type": "job", "config": {"job": name}, **fields}


def needing(*semaphores, **fields):
    return {**HTTP, "semaphores": [*semaphores], **fields}


def start(flows, *jobs):
    """Start one run of each job. A run's id is the name of its job."""
    for job in jobs:
        flows.begin(f"job_{job}", job)


def drain(flows):
    """Continue until no run is open, with enough time for the deadlock checks."""
    for _ in range(1_000):
        flows.finish()
        if not flows.state.executions:
            assert flows.state.shares.holders == flows.state.shares.lines == flows.state.flows == {}
            return
        flows.now += SECOND
    pytest.fail(f"still open: {[*flows.state.executions.values()]}")


def statuses(flows, *runs):
    return [flows.end(run).status.value for run in runs]


def track_concurrency(flows):
    """Return a list that gets the number of running requests at each target response."""
    counts = []

    def answer(_name, _run):
        runs = flows.state.executions.values()
        counts.append(sum(run.status is Status.RUNNING and run.lease is None for run in runs))
        return "ok"

    flows.answer = answer
    return counts


@pytest.mark.parametrize("slots", [1, 3])
def test_steps_count_against_the_quota_but_workflow_runs_do_not(slots):
    flows = flows_with(namespace(max_concurrent_jobs=slots))
    counts = track_concurrency(flows)
    flows.workflow({"a": {**HTTP, "each": "[1, 2]"}}, name="inner", concurrency="allow")
    for name in "xyz":
        flows.workflow({"a": runs_job("inner")}, name=name)
    start(flows, *"xyz")
    drain(flows)
    assert statuses(flows, *"xyz") == ["success"] * 3
    assert max(counts) == slots


def test_a_quota_that_is_set_during_a_run_does_not_block_its_steps():
    flows = Flows()
    flows.workflow({"a": HTTP})
    start(flows, "nightly")
    flows.ok(ApplyResources(save=(namespace(max_concurrent_jobs=1),)))
    drain(flows)
    assert statuses(flows, "nightly") == ["success"]


def test_an_upgrade_releases_the_slots_of_deadlocked_runs(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("tests.kit.jobs.Entry", lambda **fields: Entry(level=3, **fields))
        flows = flows_with(namespace(max_concurrent_jobs=1))
        flows.workflow({"a": HTTP})
        start(flows, "nightly")
        flows.finish()
    assert not flows.sent, "old entries are decided as before"
    restored = decode_state(encode_state(flows.state))
    command = StartExecutions(epoch=flows.state.epoch)
    flows.ok(command)
    apply(restored, flows.index, Entry(at=flows.now, actor="alice", request_id="", command=command))
    assert restored == flows.state
    drain(flows)
    assert statuses(flows, "nightly") == ["success"]


@pytest.mark.parametrize("permits", [1, 2])
def test_steps_borrow_the_permit_of_their_workflow_one_at_a_time(permits):
    flows = flows_with(semaphore("db", permits))
    counts = track_concurrency(flows)
    flows.job(name="load", webhook=WEBHOOK, semaphores=["db"], concurrency="allow")
    flows.workflow({"a": runs_job("load", each="[1, 2, 3]")}, name="inner", semaphores=["db"])
    flows.workflow({"a": runs_job("inner"), "b": needing("db")}, "a -> b", semaphores=["db"])
    start(flows, "nightly")
    drain(flows)
    assert statuses(flows, "nightly") == ["success"]
    assert (len(counts), max(counts)) == (4, permits)


def test_the_entries_of_a_step_join_the_queue_of_their_job():
    flows = Flows()
    counts = track_concurrency(flows)
    flows.job(name="load", webhook=WEBHOOK, concurrency="queue")
    flows.workflow({"a": runs_job("load", each="[1, 2, 3]")})
    start(flows, "load", "nightly")
    drain(flows)
    assert statuses(flows, "nightly", "load") == ["success"] * 2
    assert counts == [1] * 4


def test_a_step_that_queues_behind_its_own_workflow_fails():
    flows = Flows()
    flows.workflow({"a": runs_job("nightly")}, concurrency="queue")
    start(flows, "nightly")
    drain(flows)
    assert statuses(flows, "nightly") == ["failed"]


@pytest.mark.parametrize("policy", ["forbid", "queue"])
def test_a_step_passes_a_run_of_its_job_that_waits_for_the_workflows_mutex(policy):
    flows = flows_with(semaphore("db"))
    counts = track_concurrency(flows)
    flows.job(name="load", webhook=WEBHOOK, semaphores=["db"], concurrency=policy)
    flows.workflow({"a": runs_job("load")}, semaphores=["db"])
    start(flows, "nightly", "load")
    drain(flows)
    assert statuses(flows, "nightly", "load") == ["success"] * 2
    assert counts == [1, 1]


def test_a_step_passes_a_run_of_its_job_that_depends_on_the_workflow():
    flows = Flows()
    flows.workflow({"a": runs_job("load")})
    flows.job(name="load", webhook=WEBHOOK, dependencies=["nightly"])
    jobs = ("job_nightly", "job_load")
    flows.state.next_us |= dict.fromkeys(jobs, flows.now)
    fires = tuple(Fire(job, 1, flows.now, None) for job in jobs)
    flows.ok(StartExecutions(epoch=flows.state.epoch, fires=fires))
    runs = [*flows.state.executions]
    drain(flows)
    assert statuses(flows, *runs) == ["success"] * 2
    assert names(flows) == ["load"] * 2


def test_no_permit_is_reserved_for_a_run_that_waits_for_a_workflow():
    flows = flows_with(semaphore("a"), semaphore("b"))
    flows.workflow({"step": needing("b")}, semaphores=["a"])
    flows.job(name="both", webhook=WEBHOOK, semaphores=["a", "b"])
    start(flows, "nightly", "both")
    drain(flows)
    assert statuses(flows, "nightly", "both") == ["success"] * 2


def test_two_workflows_that_start_the_same_job_at_once_take_turns():
    flows = Flows()
    flows.job(name="load", webhook=WEBHOOK)
    for name in "xy":
        flows.workflow({"a": runs_job("load")}, name=name)
    start(flows, *"xy")
    flows.finish()
    assert statuses(flows, *"xy") == ["success"] * 2


@pytest.mark.parametrize("fan_out", [{}, {"each": "[1, 2, 3]", "parallel": 2}])
def test_the_later_of_two_deadlocked_runs_fails_with_the_reason(fan_out):
    flows = flows_with(semaphore("a"), semaphore("b"))
    flows.workflow({"step": needing("b", **fan_out)}, name="early", semaphores=["a"])
    flows.workflow({"step": needing("a", **fan_out)}, name="later", semaphores=["b"])
    start(flows, "early")
    flows.now += 1
    start(flows, "later")
    drain(flows)
    assert statuses(flows, "early", "later") == ["success", "failed"]
    assert "deadlock: this step waits for a run that waits for it (early, later)" in (
        flows.end("later").reason
    )
    collector = AlertCollector(flows.view)
    for committed in flows.committed:
        collector.on_committed(committed)
    _, alerts = collector.after(0, now=0)
    assert not any(alert.group and alert.group.outage for alert in alerts), "no request was sent"


@pytest.mark.parametrize("concurrency", ["forbid", "replace"])
def test_a_workflow_that_waits_for_itself_fails(concurrency):
    flows = Flows()
    flows.workflow({"a": runs_job("nightly")}, concurrency=concurrency)
    start(flows, "nightly")
    drain(flows)
    assert "a: deadlock" in flows.end("nightly").reason


def test_a_wait_for_a_slow_run_is_not_a_deadlock():
    flows = flows_with(semaphore("db"))
    delay = {"type": "delay", "config": {"duration": "30s"}}
    flows.workflow({"a": delay}, name="slow", semaphores=["db"])
    flows.workflow({"a": needing("db"), "b": runs_job("slow")})
    start(flows, "slow", "nightly")
    drain(flows)
    assert statuses(flows, "slow", "nightly") == ["success"] * 2


def test_a_long_wait_raises_an_alarm_that_names_its_cause():
    flows = flows_with(semaphore("db"))
    delay = {"type": "delay", "config": {"duration": "20h"}}
    flows.workflow({"a": delay}, name="slow", semaphores=["db"])
    flows.workflow({"a": needing("db"), "b": runs_job("slow")})
    flows.job(name="load", webhook=WEBHOOK, dependencies=["slow"])
    jobs = ("job_slow", "job_nightly", "job_load")
    flows.state.next_us |= dict.fromkeys(jobs, flows.now)
    fires = tuple(Fire(job, 1, flows.now, None) for job in jobs)
    flows.ok(StartExecutions(epoch=flows.state.epoch, fires=fires))

    def causes(minutes):
        flows.finish()
        flows.now += minutes * 60 * SECOND
        flows.finish()
        alarms = wait_alarms(flows.view, flows.now, 15 * 60 * SECOND)
        return [alarm.subject for alarm in alarms]

    assert causes(14) == []
    assert causes(2) == ["another run of default/slow to end", "the semaphore default/db"]
    assert "the dependency default/slow" in causes(12 * 60)
    assert causes(8 * 60) == []


def test_a_step_that_does_not_wait_for_its_semaphore_fails():
    flows = flows_with(semaphore("db"))
    flows.workflow({"a": needing("db"), "b": needing("db", on_full="skip")})
    assert "b: no room: it would have waited for the semaphore default/db" in flows.run().reason


def test_the_semaphore_of_a_step_must_exist():
    with pytest.raises(AssertionError, match="there is no semaphore default/db"):
        Flows().workflow({"a": needing("db")})


def test_the_entries_of_a_fan_out_do_not_replace_each_other():
    flows = Flows()
    flows.job(name="load", webhook=WEBHOOK, concurrency="replace")
    flows.workflow({"a": runs_job("load", each="[1, 2, 3, 4]")})
    start(flows, "nightly", "load")
    for _ in range(5):  # the target is slower than the leader
        if command := flows.due.plan(flows.now, epoch=flows.state.epoch, policies=None):
            flows.ok(command)
    drain(flows)
    assert statuses(flows, "nightly", "load") == ["success", "cancelled"]
    assert names(flows) == ["load"] * 4


@pytest.mark.parametrize("seed", range(20))
def test_every_run_of_a_random_mix_ends(seed):
    draw = random.Random(seed)
    quota = namespace(max_concurrent_jobs=draw.randint(1, 3))
    flows = flows_with(quota, *(semaphore(name, draw.randint(1, 2)) for name in "abc"))

    def limits():
        policy = draw.choice(["allow", "forbid", "replace", "queue"])
        return {"semaphores": draw.sample("abc", draw.randint(0, 2)), "concurrency": policy}

    jobs = ["j0", "j1"]
    for name in jobs:
        flows.job(name=name, webhook=WEBHOOK, **limits())
    for name in ("w0", "w1", "w2", "w3"):
        choices = [needing(draw.choice("abc")), *map(runs_job, jobs)]
        nodes = {
            node: draw.choice(choices) | draw.choice([{}, {"each": "[1, 2]"}]) for node in "xy"
        }
        nodes["undo"] = draw.choice(choices) | {"compensates": "x"}
        edges = draw.choice([(), ("x -> y",), ("x -> y: complete",)])
        retries = {"max_attempts": draw.randint(1, 2), "initial_interval": "1s"}
        options = {"retry_policy": retries, "cleanup_timeout": draw.choice(["", "1h"])}
        flows.workflow(nodes, *edges, name=name, **options, **limits())
        jobs.append(name)
    flows.answer = lambda _name, _run: None if draw.random() < 0.1 else "ok"
    for number in range(8):
        flows.do(TriggerJob(job_id=f"job_{draw.choice(jobs)}", execution_id=f"exe_{number}"))
        while draw.random() < 0.5:
            flows.step()
        if flows.state.executions and draw.random() < 0.2:
            flows.ok(CancelExecution(id=draw.choice([*flows.state.executions])))
    drain(flows)
    assert "STORE_ERROR" not in {getattr(entry.result, "code", "") for entry in flows.committed}
