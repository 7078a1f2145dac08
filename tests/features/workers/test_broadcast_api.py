"""A step with `every_worker` runs once on each worker that has its labels."""

import pytest

from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job
from engine.scheduler.leases import GRACE_US, LeaseMonitor
from engine.state.messages.cluster import Barrier
from engine.state.messages.workers import NoteWorkers
from engine.state.worker_registry import SILENCE_US
from tests.kit.access import config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.features.workers import CONFIG, ROOT, STEP, claim, run_report
from tests.kit.features.workflows import FakeLeader, response_data

PATH = "/api/v1/workflows/default/nightly"
ONCE = {"retry_policy": {"max_attempts": 1}}


class Cluster(FakeLeader):
    """Leader with workers that use the REST API. Also the clock for the lease checks."""

    def __init__(self, api_node, client):
        super().__init__(api_node)
        self.client, self.keys, self.run = client, {}, ""
        self.uptime_us = GRACE_US
        self.leases = LeaseMonitor("n1", api_node.store, self, poll_targets=print)

    def now_us(self):
        return self.api_node.store.now_us()

    def monotonic_us(self):
        return self.uptime_us

    async def join(self, *names, role="web", session="s"):
        for name in names:
            body = {"session": session, "labels": {"role": role}, "places": 2}
            url = f"/api/v1/workers/{name}"
            await response_data(self.client.put(url, json=body, headers=self.keys.get(name)))

    async def leave(self, name):
        await response_data(self.client.delete(f"/api/v1/workers/{name}?session=s"))

    async def start(self, workflow=None, **fields):
        document = {"name": "nightly", "nodes": {"rotate": STEP | fields}, **(workflow or {})}
        await response_data(self.client.post("/api/v1/workflows", json=document), 201)
        await self.post("trigger")

    async def post(self, action):
        self.run = (await response_data(self.client.post(f"{PATH}/{action}"), 202))["id"]
        self.finish()

    async def claim(self, name):
        self.finish()
        worker = self.api_node.store.view.worker(name)
        fields = {"turn": worker.turn + 1, "session": worker.session, "most": 9}
        url = f"/api/v1/workers/{name}"
        return (await claim(self.client, url, headers=self.keys.get(name), **fields))["orders"]

    async def work(self, name, exit_status=0):
        (order,) = await self.claim(name)
        assert order["options"]["env"] == {"WORKER": name}
        end = run_report(
            order["execution_id"], order["attempt"], exit_status=exit_status, output=name
        )
        url = f"/api/v1/workers/{name}/report"
        await response_data(
            self.client.post(url, json={"ended": [end]}, headers=self.keys.get(name))
        )

    async def wait(self, *responding):
        """Advance time beyond the worker silence timeout."""
        store, log_time = self.api_node.store, self.api_node.store.log_time
        for _ in range(2):
            later_us = store.now_us() + SILENCE_US // 2 + 1_000_000
            log_time.now_us = lambda later_us=later_us: later_us
            store.apply(NoteWorkers(heard=responding))
        store.apply(Barrier())
        await self.leases.check_leases()

    async def result(self):
        self.finish()
        assert self.api_node.history.wait_for(self.api_node.store.view.applied_index, 60)
        return await response_data(self.client.get(f"{PATH}/runs/{self.run}"))


@pytest.fixture
def cluster(api_node, client):
    return Cluster(api_node, client)


def column(run, field="status"):
    return {row["worker"]: row[field] for row in run["node_states"]["rotate"]["workers"]}


async def test_each_worker_has_a_result_and_a_resume_repeats_only_the_failure(cluster):
    await cluster.join("a", "b", "c")
    await cluster.join("db", role="db")
    await cluster.start(parallel=2, **ONCE)
    await cluster.work("a", exit_status=3)
    await cluster.join("late")
    assert await cluster.claim("a") == await cluster.claim("db") == []
    assert await cluster.claim("late") == []
    await cluster.leave("late")
    await cluster.work("c")
    run = await cluster.result()
    assert column(run) == {"a": "failed", "b": "pending", "c": "success"}
    await cluster.work("b")
    run = await cluster.result()
    assert (run["status"], run["error"]) == ("failed", "rotate: failed on 1 of 3 workers: a")
    assert column(run, "output") == {"a": "a", "b": "b", "c": "c"}
    assert "exit status 3" in column(run, "error")["a"]

    await cluster.post(f"runs/{run['id']}/restart")
    assert await cluster.claim("b") == []
    await cluster.work("a")
    run = await cluster.result()
    assert run["status"] == "success"
    assert column(run) == {"a": "success", "b": "reused", "c": "reused"}


@pytest.mark.parametrize("retried", ["step", "workflow"])
async def test_a_retry_goes_to_the_same_worker(cluster, retried):
    twice = {"retry_policy": {"max_attempts": 2}}
    await cluster.join("a", "b")
    await (cluster.start(**twice) if retried == "step" else cluster.start(twice, **ONCE))
    await cluster.work("a", exit_status=3)
    await cluster.work("b")
    assert await cluster.claim("b") == []
    await cluster.work("a")
    run = await cluster.result()
    assert (run["status"], column(run)) == ("success", {"a": "success", "b": "success"})


async def test_workers_that_disappear_fail_the_run_and_a_restart_does_not(cluster):
    await cluster.join("busy", "crashed", "left", "relabelled", "restarted", "silent")
    await cluster.start()
    assert await cluster.claim("crashed")
    assert await cluster.claim("restarted")
    for name in ("left", "restarted"):
        await cluster.leave(name)
    await cluster.join("relabelled", role="db", session="new")
    cluster.finish()
    await cluster.leases.check_leases()
    await cluster.join("restarted", session="new")
    await cluster.work("restarted")
    for _ in range(2):
        await cluster.wait("busy", "relabelled", "restarted")
        cluster.finish()
    await cluster.work("busy")
    run = await cluster.result()
    assert run["error"] == "rotate: failed on 4 of 6 workers: crashed, left, relabelled, silent"
    assert {name: error.partition(";")[0] for name, error in column(run, "error").items()} == {
        "busy": "",
        "crashed": "the worker crashed is not responding",
        "left": "the worker left has left the cluster",
        "relabelled": "the worker relabelled no longer has the step's labels",
        "restarted": "",
        "silent": "the worker silent is not responding",
    }


async def test_a_new_leader_gives_workers_time_to_report(cluster):
    await cluster.join("a")
    await cluster.start()
    cluster.uptime_us = -1
    await cluster.wait()
    assert column(await cluster.result()) == {"a": "pending"}


async def test_the_step_fails_if_no_worker_matches(cluster):
    await cluster.join("db", role="db")
    await cluster.start()
    run = await cluster.result()
    assert run["status"] == "failed"
    assert "no worker has role=web" in run["error"]


async def test_only_workers_whose_key_covers_the_namespace_are_selected(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        cluster = Cluster(api_node, client)
        for name, namespace in (("ours", "default"), ("moved", "default"), ("theirs", "red")):
            cluster.keys[name] = await issue_key(client, name, ["worker"], namespace)
            await cluster.join(name)
        client.headers.update(ROOT)
        await cluster.start()
        await response_data(client.patch("/api/v1/keys/moved", json={"namespaces": ["red"]}))
        assert await cluster.claim("moved") == await cluster.claim("theirs") == []
        await cluster.work("ours")
        await cluster.wait("ours", "moved", "theirs")
        run = await cluster.result()
        assert column(run) == {"moved": "failed", "ours": "success"}
        assert "may no longer run jobs of the namespace default" in column(run, "error")["moved"]


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"each": "[1]"}, "cannot have both every_worker and each"),
        ({"config": {"run": "true"}}, "are required with every_worker"),
        ({"type": "http", "config": {"url": "http://h/"}}, "applies only to script steps"),
    ],
)
async def test_invalid_steps_are_rejected(client, fields, reason):
    document = {"name": "nightly", "nodes": {"rotate": STEP | fields}}
    response = await client.post("/api/v1/workflows", json=document)
    assert response.status_code == 400
    assert reason in response.text


@pytest.mark.parametrize("is_set", [True, False])
def test_the_field_is_stored_only_if_it_is_set(is_set):
    nodes = {"rotate": STEP | {"every_worker": is_set}}
    spec, _ = parse_job(as_job({"name": "nightly", "nodes": nodes}))
    assert ("every_worker" in spec.target.options["nodes"]["rotate"]) is is_set


@pytest.mark.parametrize("every_worker", [True, False])
async def test_a_command_that_no_other_worker_can_take_over_has_no_lease(cluster, every_worker):
    await cluster.join("a", "b")
    await cluster.start(every_worker=every_worker, config=CONFIG | {"env": {}})
    response = await claim(cluster.client, "/api/v1/workers/a", session="s", turn=1)
    assert (len(response["orders"]), bool(response["fenced"])) == (1, not every_worker)
