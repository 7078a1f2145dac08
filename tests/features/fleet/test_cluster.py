"""Fleet monitoring and baselines, with real member clusters and 100 mock ones."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.features.fleet import enforcer, observer
from app.features.fleet.enforcer import BaselineEnforcer
from app.features.fleet.observer import FleetMonitor
from app.features.fleet.states import GRACE_US, fleet_states
from app.node.remote_clusters import ClusterClient, cluster_connector
from tests.features.fleet.members import members
from tests.kit.access import ADMIN, config_with_auth
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.cluster import PATIENCE_S, Cluster, Node, free_ports, job, wait_for
from tests.kit.served import ServedNode

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A member cluster that stays up."""
    cluster = Cluster(tmp_path_factory.mktemp("member"), 1).start()
    yield cluster.nodes[0]
    cluster.stop()


async def until[T](fetch: Callable[[], Awaitable[T]], holds: Callable[[T], bool]) -> T:
    """Poll until a result satisfies `holds`, and return it."""
    async with asyncio.timeout(PATIENCE_S):
        while not holds(result := await fetch()):  # noqa: ASYNC110  # polls another process
            await asyncio.sleep(0.05)
    return result


class ControlNode:
    """A leader node that monitors other clusters."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient):
        self.api_node, self.client = api_node, client

    def observer(self) -> FleetMonitor:
        api_node, services = self.api_node, self.api_node.services
        keeper = BaselineEnforcer(
            services.view, api_node.gate, services.context.get(fleet_states), api_node.clock
        )
        return FleetMonitor(
            "chronos-1",
            api_node.store,
            services.context.get(fleet_states),
            services.context.get(cluster_connector),
            keeper,
        )

    async def join(self, urls: dict[str, str], **fields: Any) -> None:
        """Add these clusters to the fleet."""
        documents = [{"kind": "connection", "name": name, "url": urls[name]} for name in urls]
        documents += [
            {"kind": "cluster", "name": name, "connection": name} | fields for name in urls
        ]
        response = await self.client.post("/api/v1/apply", json={"documents": documents})
        assert response.is_success, response.text

    async def fleet(self) -> dict[str, dict[str, Any]]:
        response = await self.client.get("/api/v1/fleet")
        return {member["cluster"]: member for member in response.json()["data"]["clusters"]}

    async def until(self, holds: Callable[[dict[str, Any]], bool]) -> dict[str, dict[str, Any]]:
        return await until(self.fleet, holds)

    async def write(self, method: str, path: str, body: Any = None) -> dict[str, Any]:
        response = await self.client.request(method, f"/api/v1/{path}", json=body)
        assert response.is_success, response.text
        data: dict[str, Any] = response.json()["data"]
        return data

    async def kept(self) -> dict[str, str]:
        """Return each cluster's state of compliance with the baseline."""
        status = await self.write("GET", "baselines/house/-/status")
        return {member["cluster"]: member["state"] for member in status["clusters"]}

    async def until_kept(self, expected: dict[str, str]) -> None:
        await until(self.kept, expected.__eq__)


@asynccontextmanager
async def monitoring_node(folder: Path) -> AsyncIterator[ControlNode]:
    async with open_api_node(folder) as (api_node, client):
        control = ControlNode(api_node, client)
        task = asyncio.create_task(control.observer().run())
        yield control
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


@pytest.fixture(autouse=True)
def often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(observer, "POLL_INTERVAL_S", 0.2)
    monkeypatch.setattr(observer, "RETRY_DELAY_S", 0.2)
    monkeypatch.setattr(observer, "CONFIG_POLL_S", 0.05)
    monkeypatch.setattr(enforcer, "CHECK_INTERVAL_US", 0)


async def test_an_unreachable_member_is_shown_with_time_and_reason(
    tmp_path: Path, node: Node
) -> None:
    dying = (await asyncio.to_thread(Cluster(tmp_path / "dying", 1).start)).nodes[0]
    node.request("POST", "/api/v1/jobs", json=job("a", "http://127.0.0.1:9/", schedule="@daily"))
    async with monitoring_node(tmp_path / "control") as control:
        await control.join({"eu": node.url, "us": dying.url}, labels={"stage": "prod"})
        members_by_name = await control.until(
            lambda fleet: all(member["state"] == "healthy" for member in fleet.values())
        )
        assert (members_by_name["eu"]["jobs"], members_by_name["eu"]["nodes_up"]) == (1, 1)
        assert members_by_name["eu"]["version"]
        assert members_by_name["eu"]["labels"] == {"stage": "prod"}
        await asyncio.to_thread(dying.kill)
        members_by_name = await control.until(lambda fleet: fleet["us"]["state"] == "unreachable")
        assert list(members_by_name) == ["us", "eu"], "what is wrong comes first"
        unreachable = members_by_name["us"]
        assert dying.url in unreachable["why"][0]
        assert unreachable["since"] == unreachable["seen_at"] is not None
        assert unreachable["version"], "what it said last stays"
        states = control.api_node.context.get(fleet_states)
        assert not list(states.alarms()), "it may be back in a moment"
        states.by_name["us"].since_us -= GRACE_US
        assert "us cannot be reached" in next(states.alarms()).message
        peer = {"X-Chronos-Peer": "peer-token"}
        response = await control.client.get("/internal/fleet", headers=peer)
        assert response.json()["data"]["us"]["state"] == "unreachable", "other nodes ask the leader"
        assert (await control.client.get("/internal/fleet")).status_code == 403
        metrics = (await control.client.get("/metrics")).text
        assert 'chronos_fleet_up{cluster="us"} 0.0' in metrics
        assert 'chronos_fleet_healthy{cluster="eu"} 1.0' in metrics


async def test_the_last_seen_time_survives_a_leader_change(tmp_path: Path, node: Node) -> None:
    async with open_api_node(tmp_path) as (api_node, client):
        control, last_uses = ControlNode(api_node, client), []
        await control.join({"eu": node.url, "off": "http://127.0.0.1:9"})
        for _ in range(2):
            task = asyncio.create_task(control.observer().run())
            statuses = await control.until(lambda fleet: fleet["eu"]["state"] == "healthy")
            await control.until(lambda fleet: fleet["off"]["state"] == "unreachable")
            await asyncio.sleep(0.2)
            last_uses.append(api_node.store.view.last_use("cluster//eu"))
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)
            assert (await control.fleet())["eu"]["state"] == "new", "nobody looks"
        assert statuses["off"]["seen_at"] is None
        assert last_uses[0] == last_uses[1] is not None


async def test_slow_and_dead_members_do_not_delay_others(
    tmp_path: Path, node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Without timeouts, a monitor that waited for a slow member would never finish.
    monkeypatch.setattr(observer, "POLL_TIMEOUT_S", None)
    monkeypatch.setitem(ClusterClient.request.__kwdefaults__, "silent_s", None)
    names = [f"m{number}" for number in range(100)]
    slow, dead = names[:5], names[5:10]
    with members(node, slow) as light:
        urls = {name: f"{light.url}/{name}" for name in names}
        urls |= dict.fromkeys(dead, f"http://127.0.0.1:{free_ports(1)[0]}")
        async with monitoring_node(tmp_path) as control:
            await control.join(urls)
            statuses = await control.until(
                lambda fleet: sum(member["state"] == "healthy" for member in fleet.values()) == 90
            )
            assert {statuses[name]["state"] for name in slow} == {"new"}


async def test_the_monitor_authenticates_to_a_member_with_an_api_key(tmp_path: Path) -> None:
    served = ServedNode(tmp_path / "member", config_with_auth(str(tmp_path / "member")))
    try:
        async with monitoring_node(tmp_path / "control") as control:
            await control.join({"eu": served.url})
            statuses = await control.until(lambda fleet: fleet["eu"]["state"] == "unreachable")
            assert "HTTP 401" in statuses["eu"]["why"][0]
            key = {"password": ADMIN}
            await control.client.patch("/api/v1/connections/default/eu", json=key)
            await control.until(lambda fleet: fleet["eu"]["state"] != "unreachable")
    finally:
        served.stop()


def semaphore(name: str, permits: int) -> dict[str, Any]:
    return {"kind": "semaphore", "name": name, "permits": permits}


async def test_a_member_that_was_down_receives_the_push(tmp_path: Path, node: Node) -> None:
    (port,) = free_ports(1)
    late = Node("late", tmp_path / "late", f"127.0.0.1:{port}", f"127.0.0.1:{free_ports(1)[0]}")
    async with monitoring_node(tmp_path / "control") as control:
        await control.join({"eu": node.url, "late": late.url})
        baseline = {"name": "house", "documents": [semaphore("disk", 2)]}
        await control.write("POST", "baselines", baseline)
        await control.write("POST", "baselines/house/-/push", {})
        await control.write("PATCH", "baselines/house", {"documents": [semaphore("disk", 3)]})
        await control.until_kept({"eu": "unpushed", "late": "unknown"})
        await asyncio.to_thread(late.start)
        try:
            await control.until_kept({"eu": "unpushed", "late": "unpushed"})
            assert late.request("GET", "/api/v1/semaphores/disk")["permits"] == 2
        finally:
            await asyncio.to_thread(late.stop)

        node.request("PATCH", "/api/v1/semaphores/disk", json={"permits": 7})
        healed = partial(node.request, "GET", "/api/v1/semaphores/disk")
        await asyncio.to_thread(wait_for, lambda: healed()["permits"] == 2)


async def test_a_baseline_with_an_invalid_document_is_rejected(tmp_path: Path) -> None:
    async with open_api_node(tmp_path) as (_, client):
        for wrong in (
            {"kind": "secret", "name": "a", "value": "s3cr3t"},
            {"kind": "none", "name": "a"},
            {"kind": "job", "name": "a", "schedule": "@never-ever"},
        ):
            response = await client.post(
                "/api/v1/baselines", json={"name": "b", "documents": [wrong]}
            )
            assert response.status_code == 400, wrong
            assert "s3cr3t" not in response.text
