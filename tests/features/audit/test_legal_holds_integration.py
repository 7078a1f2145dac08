"""End-to-end tests of legal holds, from the API request to the runs that are retained."""

from __future__ import annotations

import asyncio

import pytest

from app.features.access.owner_writes import OwnershipWrites
from engine.core.clock import DAY_US
from engine.core.containment import ItemFailures, item_failures
from engine.core.errors import NotReady
from engine.guard.access import FULL_ACCESS
from engine.guard.caller import Caller
from engine.history.export.exporter import Exporter
from engine.history.retention.policy import ClockStability, Retention
from engine.history.retention.pruner import ALARM_FAILURES, PRUNE_RETRY_US
from engine.scheduler.preparation import plan_preparations
from engine.state.messages.audit import ErasePerson
from engine.state.messages.events import ReadyBatch, StartBatches
from engine.state.messages.redrives import BeginRedrive
from tests.kit.access import config_with_auth
from tests.kit.api_node import scratch_api_node
from tests.kit.features.cold_storage import FutureClock, attempts_in, node_with_depot
from tests.kit.features.legal_holds import JOB, Cluster
from tests.kit.sizes import sampled

HTTP = {"type": "http", "config": JOB["webhook"]}


@pytest.fixture
async def cluster(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        api_node.export()  # stops the exporter, because the tests prune by themselves
        yield Cluster(api_node, client)


@pytest.mark.parametrize(
    "entries",
    sampled([{"jobs": ["pay-eu/second"]}, {"jobs": ["first"]}, {"namespaces": ["pay-*"]}], quick=1),
)
async def test_a_hold_follows_renames_moves_and_deletion(cluster, entries):
    job, other_job = await cluster.job("shop/first"), await cluster.job("shop/other")
    await cluster.run(job, other_job)
    await cluster.call("PATCH", f"jobs/{job}", {"name": "second", "namespace": "pay-eu"})
    await cluster.run(job)
    await cluster.hold(**entries)
    await cluster.call("PATCH", f"jobs/{job}", {"name": "third", "namespace": "ops"})
    await cluster.run(job)
    await cluster.call("DELETE", f"jobs/{job}")
    assert await cluster.prune() == ["first", "second", "third"]
    assert len(cluster.column("SELECT execution_id FROM attempts")) == 3
    protection = (await cluster.call("GET", "holds/case"))["protection"]
    assert protection == {"state": "active", "runs": 3, "unmatched": [], "error": ""}
    await cluster.call("DELETE", "holds/case")
    assert await cluster.prune() == []


async def create_workflows(cluster, **last_step):
    """`outer` has a step of its own and runs `inner`, which runs the job `started`."""
    await cluster.job("default/started")
    inner = {"call": {"type": "job", "config": {"job": "started"}}}
    await cluster.call("POST", "workflows", {"name": "inner", "nodes": inner})
    nodes = {"own": HTTP, "sub": {"type": "sub_workflow", "config": {"workflow": "inner"}}}
    await cluster.call("POST", "workflows", {"name": "outer", "nodes": nodes | last_step})


@pytest.mark.slow
async def test_a_hold_on_a_workflow_keeps_and_counts_all_its_steps(cluster):
    await create_workflows(cluster)
    await cluster.run("default/outer", "default/started")
    await cluster.call("PATCH", "jobs/default/outer", {"name": "renamed"})
    await cluster.hold(jobs=["default/renamed"])
    assert await cluster.prune() == ["inner", "outer", "outer.own", "started"]
    assert len(cluster.column("SELECT step FROM workflow_steps")) == 3
    assert (await cluster.call("GET", "holds/case"))["protection"]["runs"] == 4
    await cluster.call("PUT", "holds/case", {"jobs": ["renamed.own"]})
    assert await cluster.prune() == ["outer.own"]


@pytest.mark.slow
async def test_cold_storage_keeps_the_steps_of_a_renamed_workflow_that_still_runs(tmp_path):
    async with node_with_depot(tmp_path) as node:
        cluster = Cluster(node.api_node, node.client)
        await create_workflows(cluster, sign={"type": "approval", "config": {"message": "Go?"}})
        await cluster.run("default/outer")
        held = cluster.column("SELECT execution_id FROM attempts")
        await node.run("other")
        await cluster.call("PATCH", "jobs/default/outer", {"name": "renamed"})
        await cluster.hold(jobs=["default/renamed"])
        node.api_node.history.node_retention = Retention(days=1)
        await node.depots.move_due_history()
        before = sorted((tmp_path / "depot").rglob("*.parquet"))
        node.clock.ahead_us += DAY_US
        node.api_node.store.is_ready = False
        await node.depots.move_due_history()
        assert (
            "legal holds cannot be evaluated"
            in node.api_node.history.cold_storage.alarms()[0].message
        )
        assert sorted((tmp_path / "depot").rglob("*.parquet")) == before
        node.api_node.store.is_ready = True
        await node.depots.move_due_history()
        retained = attempts_in(tmp_path / "depot", before)
        assert sorted(retained) == sorted(held)
        assert len(retained) >= 2


async def test_an_entry_that_matches_nothing_is_refused(cluster):
    await cluster.job("shop/export")
    for entries in (
        {"jobs": ["shop/exprot"]},
        {"jobs": ["export", "job_0123"]},
        {"namespaces": ["pay-*"]},
        {"people": ["nobody"]},
    ):
        hold = {"kind": "hold", "name": "case", **entries}
        assert "nothing matches" in await cluster.call("POST", "holds", hold, status=400)
        refusal = await cluster.call("POST", "apply", {"documents": [hold]}, status=400)
        assert f"documents[0].{next(iter(entries))}" in refusal
    assert (await cluster.hold(jobs=["export"]))["protection"]["runs"] == 0
    await cluster.call("PATCH", "holds/case", {"jobs": ["exprot"]}, status=400)
    await cluster.call("PUT", "holds/case", await cluster.call("GET", "holds/case"))


async def test_a_hold_may_refer_to_resources_in_the_same_apply(cluster):
    hold = {"jobs": ["new"], "namespaces": ["empty"], "people": ["ann"]}
    documents = [
        {"kind": "hold", "name": "case", **hold},
        {"kind": "namespace", "name": "empty"},
        {"kind": "user", "name": "ann"},
        JOB | {"name": "new"},
    ]
    await cluster.call("POST", "apply", {"documents": documents})
    assert (await cluster.call("GET", "holds/case"))["protection"]["unmatched"] == []


@pytest.mark.slow
async def test_a_stored_hold_that_matches_nothing_is_flagged_and_stays_in_force(cluster):
    cluster.store_hold("case", jobs=["shop/later"])
    (hold,) = (await cluster.call("GET", "holds"))["holds"]
    assert (hold["protection"]["state"], hold["protection"]["runs"]) == ("matches_nothing", 0)
    await cluster.call("POST", "apply", {"documents": [hold]})
    await cluster.call("PATCH", "holds/case", {"reason": "Still nothing."}, status=400)
    await cluster.job("ops/other")
    extended = await cluster.call("PATCH", "holds/case", {"namespaces": ["ops"]})
    assert extended["protection"]["unmatched"] == ["job shop/later"]
    await cluster.run(await cluster.job("shop/later"))
    assert await cluster.prune() == ["later"]


async def test_a_hold_that_this_release_cannot_read_stops_retention(cluster):
    await cluster.run(await cluster.job("shop/export"))
    await cluster.hold(jobs=["export"])
    cluster.store_hold("newer", tags=["team:data"])
    holds = (await cluster.call("GET", "holds"))["holds"]
    assert [hold["protection"]["state"] for hold in holds] == ["active", "unknown"]
    with pytest.raises(NotReady, match="unknown field tags"):
        await cluster.prune()


async def test_a_node_without_a_leader_deletes_nothing_and_raises_an_alarm(cluster):
    await cluster.run(await cluster.job("shop/export"))
    history, clock = cluster.api_node.history, FutureClock()
    history.node_retention = Retention(days=1)
    ClockStability(history.data_dir / "retention.json").check_stable(clock.now_us() - DAY_US)
    exporter, failures = Exporter(history, clock=clock), ItemFailures("history-export")
    assert cluster.column("SELECT job_name FROM executions") == ["export"]
    exporter.run_once()

    def retry():
        item_failures.set(failures)
        clock.ahead_us += PRUNE_RETRY_US
        exporter.prune_if_due()
        return history.retention_error

    cluster.api_node.store.is_ready = False
    errors = [await asyncio.to_thread(retry) for _ in range(ALARM_FAILURES)]
    assert [bool(error) for error in errors] == [False, False, True]
    assert len(failures.current()) == 1
    assert cluster.column("SELECT job_name FROM executions") == ["export"]
    cluster.api_node.store.is_ready = True
    assert await asyncio.to_thread(retry) == ""
    assert cluster.column("SELECT job_name FROM executions") == []


@pytest.mark.slow
async def test_deleting_or_erasing_a_key_does_not_weaken_the_hold_on_its_owner(cluster):
    await cluster.call("POST", "users", {"name": "zoe", "roles": ["admin"]})
    key = await cluster.call("POST", "keys", {"name": "ci", "owner": "zoe"})
    await cluster.run(await cluster.job("shop/hers", key=key["secret"]))
    await cluster.run(await cluster.job("shop/other"))
    await cluster.hold(people=["zoe"])
    await cluster.call("DELETE", "users/zoe")
    assert await cluster.prune() == ["hers"]
    for name in ("zoe", "key:ci"):
        refusal = await cluster.call("POST", "audit/erase", {"person": name}, status=409)
        assert "legal hold case" in refusal
    await cluster.call("PUT", "holds/case", {"people": ["key:ci"]})
    await cluster.call("POST", "audit/erase", {"person": "zoe"}, status=409)
    assert "zoe" in cluster.column("SELECT name FROM resource_versions"), "not erased in part"
    await cluster.call("PUT", "holds/case", {"jobs": ["hers"]})
    await cluster.call("POST", "audit/erase", {"person": "zoe"})
    assert await cluster.prune() == ["hers"]


@pytest.mark.slow
async def test_erasing_someone_else_does_not_take_a_job_out_of_a_hold(cluster):
    await cluster.job("shop/export")
    nodes = {"call": {"type": "job", "config": {"job": "shop/export"}}}
    await cluster.call("POST", "workflows", {"name": "flow", "nodes": nodes})
    flow = cluster.api_node.store.view.job("default/flow")
    ownerships = cluster.api_node.gate.writer(OwnershipWrites)
    await ownerships.transfer(
        [flow.id], "bob", actor=Caller("ann", FULL_ACCESS), request_id="transfer"
    )
    await cluster.hold(people=["ann"])
    await cluster.call("POST", "audit/erase", {"person": "bob"}, status=409)


@pytest.mark.slow
@pytest.mark.parametrize("action", ["redrive", "redrive without context", "cancel", "pause"])
async def test_a_hold_on_a_person_covers_the_runs_that_they_acted_on(cluster, action):
    key = (await cluster.call("POST", "keys", {"name": "ci", "roles": ["operator"]}))["secret"]
    job, other = await cluster.job("shop/held"), await cluster.job("shop/other")
    await cluster.call("PATCH", f"jobs/{job}", {"retry_policy": {"max_attempts": 1}})
    cluster.leader.broken.add("held")
    run = (await cluster.call("POST", f"jobs/{job}/trigger"))["id"]
    if action == "cancel":
        await cluster.call("POST", f"executions/{run}/cancel", key=key)
    await cluster.run(other)
    if action == "pause":
        await cluster.call("POST", "pauses", {"scope": f"job:{job}", "for": "1h"}, key=key)
    elif action != "cancel":
        assert run in cluster.column("SELECT id FROM executions")
        redrive = await cluster.call("POST", "redrives", {"executions": [run]}, key=key)
        store = cluster.api_node.store
        store.apply(BeginRedrive(epoch=store.view.epoch, id=redrive["id"], runs=(run,)))
        cluster.leader.finish()
    if action == "redrive without context":
        cluster.column("DELETE FROM run_contexts")
    await cluster.hold(people=["key:ci"])
    assert set(await cluster.prune()) == {"held"}
    assert other not in cluster.column("SELECT job_id FROM run_contexts")


@pytest.mark.slow
@pytest.mark.parametrize(
    "grouping",
    [{"batch": 2}, {"sequence": ["event.id == 'a'", "event.id == 'b'"]}],
)
async def test_senders_of_events_and_pings_are_recorded_held_and_erased(cluster, grouping):
    await cluster.run(await cluster.job("default/other"))
    await cluster.job("default/held")
    await cluster.call("POST", "triggers", {"name": "t", "job": "held", "within": "1h"} | grouping)
    await cluster.call("POST", "heartbeats/default/beat/ping?create=true&signal=log")
    for name in "ab":
        key = (await cluster.call("POST", "keys", {"name": name, "roles": ["operator"]}))["secret"]
        await cluster.call("POST", "events", {"id": name, "type": "paid", "data": {}}, key=key)
    await cluster.call("POST", "heartbeats/default/beat/ping", key=key)
    store = cluster.api_node.store
    (batch,) = store.view.event_batches()
    store.apply(StartBatches(epoch=store.view.epoch, batches=(ReadyBatch(batch.id, 2),)))
    store.apply(
        plan_preparations(store.view, [batch.id], epoch=store.view.epoch, now=store.now_us())
    )
    cluster.leader.finish()
    await cluster.api_node.services.attempts.flush()
    audited = cluster.column("SELECT action FROM audit WHERE actor = 'key:b' ORDER BY ALL")
    assert audited == ["ping", "send_events"]

    await cluster.hold(people=["key:b"])
    assert await cluster.prune() == ["beat", "held"]
    assert cluster.column("SELECT initiator FROM run_contexts ORDER BY ALL") == ["key:a", "key:b"]

    await cluster.call("DELETE", "keys/a")
    store.apply(ErasePerson(name="key:a", people=()))
    assert "key:a" not in str(cluster.column("SELECT initiator || data FROM run_contexts"))
