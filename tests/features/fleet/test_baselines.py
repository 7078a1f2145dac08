"""Tests that only the latest push of a baseline is enforced on fleet members."""

from __future__ import annotations

import asyncio
import re
import shlex
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import closing
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Receive, Scope, Send
from typer.testing import CliRunner, Result

from app.cli.main import app
from app.client.api import ApiClient
from app.client.errors import ApiError
from app.client.saving import set_resource
from app.features.fleet import enforcer as keeper
from app.features.fleet import observer
from app.features.fleet.enforcer import BaselineEnforcer
from app.features.fleet.observer import FleetMonitor
from app.features.fleet.states import fleet_states
from app.node.remote_clusters import cluster_connector
from engine.core.version import VERSION
from tests.kit.access import ADMIN, config_with_auth
from tests.kit.cluster import PATIENCE_S, ROOT
from tests.kit.fixtures.cli import server
from tests.kit.served import ServedNode

Json = dict[str, Any]
NUMBERS = count()


class Member:
    """A member cluster whose requests can be intercepted with `hook`."""

    def __init__(self, folder: Path):
        self.hook: Callable[[Scope], JSONResponse | None] = lambda _: None
        self.served = ServedNode(folder, seen=self._intercept)
        self.url = self.served.url
        self.client = ApiClient(self.url)

    def _intercept(self, node: ASGIApp) -> ASGIApp:
        async def handle(scope: Scope, receive: Receive, send: Send) -> None:
            await (self.hook(scope) or node)(scope, receive, send)

        return handle

    def permits(self, name: str) -> int | None:
        semaphore = self.served.api_node.store.view.resource(f"semaphore/default/{name}")
        return semaphore and semaphore.body["permits"]

    def set_permits(self, name: str, permits: int) -> None:
        set_resource(self.client, "semaphores", name, {"permits": permits})

    def close(self) -> None:
        self.client.close()
        self.served.stop()


class Fleet:
    """The managing node. `name` is the name of the test's baseline and of its semaphore."""

    def __init__(self, served: ServedNode, client: ApiClient):
        self.served, self.api_node, self.client = served, served.api_node, client
        self.name = f"house{next(NUMBERS)}"

    def join(self, name: str, url: str, **fields: Any) -> None:
        set_resource(self.client, "connections", name, {"url": url})
        set_resource(self.client, "clusters", name, {"connection": name} | fields)

    def semaphore(self, permits: int, suffix: str = "") -> Json:
        return {"kind": "semaphore", "name": self.name + suffix, "permits": permits}

    def edit(self, *documents: Json, **fields: Any) -> None:
        fields |= {"documents": list(documents)} if documents else {}
        set_resource(self.client, "baselines", self.name, fields)

    def push(self, *documents: Json, **fields: Any) -> None:
        self.edit(*documents, **fields)
        self.client.baselines.push(self.name, {})

    def status(self) -> dict[str, Json]:
        return {
            entry["cluster"]: entry for entry in self.client.baselines.status(self.name)["clusters"]
        }

    def states(self) -> dict[str, str]:
        return {name: entry["state"] for name, entry in self.status().items()}

    async def poll(self) -> dict[str, str]:
        """Poll every member once as a new leader, and return the baseline's states."""
        api_node, context = self.api_node, self.api_node.context
        states = context.get(fleet_states)
        done = set[str]()

        class Watched(BaselineEnforcer):
            async def enforce(self, key: str, *rest: Any) -> None:
                await super().enforce(key, *rest)
                done.add(key.rpartition("/")[2])

        enforcer = Watched(context.view, api_node.gate, states, api_node.clock)
        states.clear()
        task = asyncio.create_task(
            FleetMonitor(
                "chronos-1",
                api_node.store,
                states,
                context.get(cluster_connector),
                enforcer,
            ).run()
        )
        names = {cluster.name for cluster in context.view.resources("cluster")}
        try:
            async with asyncio.timeout(PATIENCE_S):
                while names - done - {n for n, s in states.by_name.items() if s.error}:  # noqa: ASYNC110
                    await asyncio.sleep(0.005)
            observed = dict(states.by_name)
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)
        context.get(fleet_states).by_name.update(observed)
        return self.states() if context.view.resource(f"baseline//{self.name}") else {}

    def run(self, *words: str, stdin: str | None = None) -> Result:
        env = {"CHRONOS_URL": self.served.url}
        return CliRunner().invoke(app, words, input=stdin, env=env, catch_exceptions=False)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[ServedNode, Member, Member]]:
    with (
        server(tmp_path_factory.mktemp("control")) as control,
        closing(Member(tmp_path_factory.mktemp("eu"))) as eu,
        closing(Member(tmp_path_factory.mktemp("us"))) as us,
    ):
        yield control, eu, us


@pytest.fixture
def eu(nodes: tuple[ServedNode, Member, Member]) -> Member:
    return nodes[1]


@pytest.fixture
def us(nodes: tuple[ServedNode, Member, Member]) -> Member:
    return nodes[2]


@pytest.fixture
async def fleet(
    nodes: tuple[ServedNode, Member, Member], monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Fleet]:
    """A fleet whose only member is `eu`."""
    control, *members = nodes
    monkeypatch.setattr(keeper, "CHECK_INTERVAL_US", 0)
    monkeypatch.setattr(observer, "CONFIG_POLL_S", PATIENCE_S)
    with closing(ApiClient(control.url)) as client:
        fleet = Fleet(control, client)
        fleet.join("eu", members[0].url, labels={"region": "eu"})
        yield fleet
        for plural in ("baselines", "clusters", "connections"):
            for resource in client.request("GET", f"/api/v1/{plural}")[plural]:
                client.request("DELETE", f"/api/v1/{plural}/{resource['name']}")
    for member in members:
        member.hook = lambda _: None


def unavailable(_: Scope) -> JSONResponse:
    return JSONResponse({"error": {"message": "no leader"}}, 503)


def is_dry_run(scope: Scope) -> bool:
    return b"dry_run" in scope["query_string"]


@pytest.mark.main_path
async def test_edits_have_no_effect_until_they_are_pushed(
    fleet: Fleet, eu: Member, us: Member
) -> None:
    fleet.join("us", us.url)
    fleet.push(fleet.semaphore(2), clusters={"region": "eu"}, drift="report")
    assert await fleet.poll() == {"eu": "synced"}
    eu.set_permits(fleet.name, 7)
    fleet.edit(clusters=None, drift="heal")
    states = await fleet.poll()
    assert (eu.permits(fleet.name), us.permits(fleet.name)) == (7, None)
    assert states == {"eu": "drifted", "us": "unpushed"}
    assert not fleet.client.baselines.status(fleet.name)["is_pushed"]
    fleet.push()
    assert await fleet.poll() == {"eu": "synced", "us": "synced"}
    assert (eu.permits(fleet.name), us.permits(fleet.name)) == (2, 2)


@pytest.mark.slow
async def test_the_pushed_version_is_enforced_after_an_edit(fleet: Fleet, eu: Member) -> None:
    fleet.push(fleet.semaphore(2))
    await fleet.poll()
    fleet.edit(description="has no effect")
    assert fleet.states() == {"eu": "synced"}
    fleet.edit(fleet.semaphore(3))
    eu.set_permits(fleet.name, 7)
    assert await fleet.poll() == {"eu": "unpushed"}
    assert eu.permits(fleet.name) == 2


@pytest.mark.slow
@pytest.mark.parametrize("change", ["joins", "is labelled", "gets another URL"])
async def test_a_member_that_was_not_in_the_push_is_left_alone(
    fleet: Fleet, us: Member, change: str
) -> None:
    if change == "is labelled":
        fleet.join("us", us.url)
    fleet.push(fleet.semaphore(2), clusters={"region": "eu"})
    name = "eu" if change == "gets another URL" else "us"
    fleet.join(name, us.url, labels={"region": "eu"})
    states = await fleet.poll()
    assert (us.permits(fleet.name), states[name]) == (None, "unpushed")
    fleet.push()
    assert (await fleet.poll())[name] == "synced"


@pytest.mark.slow
async def test_a_member_that_loses_its_label_is_left_alone(fleet: Fleet, eu: Member) -> None:
    fleet.push(fleet.semaphore(2), clusters={"region": "eu"})
    await fleet.poll()
    fleet.join("eu", eu.url, labels={"region": "uk"})
    eu.set_permits(fleet.name, 7)
    await fleet.poll()
    assert eu.permits(fleet.name) == 7
    assert "labels no longer match" in fleet.status()["eu"]["why"]


@pytest.mark.slow
async def test_reported_drift_stays_until_the_next_push(fleet: Fleet, eu: Member) -> None:
    fleet.push(fleet.semaphore(2), drift="report")
    await fleet.poll()
    eu.set_permits(fleet.name, 7)
    await fleet.poll()
    assert fleet.status()["eu"]["drifted"] == [f"semaphore/default/{fleet.name}"]
    fleet.push()
    assert await fleet.poll() == {"eu": "synced"}
    assert eu.permits(fleet.name) == 2


@pytest.mark.slow
async def test_disabling_a_job_is_drift_if_its_document_enables_it(
    fleet: Fleet, eu: Member
) -> None:
    job = {"kind": "job", "name": fleet.name, "schedule": "@daily", "webhook": {"url": eu.url}}
    fleet.push(job | {"enabled": True}, job | {"name": "unstated"}, drift="report")
    await fleet.poll()
    eu.client.jobs.enable("default/unstated")
    for name in (fleet.name, "unstated"):
        eu.client.jobs.disable(f"default/{name}")
    await fleet.poll()
    assert fleet.status()["eu"]["drifted"] == [f"job/default/{fleet.name}"]


@pytest.mark.parametrize("change", ["selector", "members", "identity"])
def test_only_what_was_planned_is_pushed(fleet: Fleet, us: Member, change: str) -> None:
    fleet.push(fleet.semaphore(2))
    plan = fleet.client.baselines.plan(fleet.name)
    if change == "selector":
        fleet.edit(clusters={"region": "us"})
    elif change == "members":
        fleet.join("us", us.url)
    else:
        fleet.client.baselines.delete(fleet.name)
        fleet.push(fleet.semaphore(3))
    plan_id = {} if change == "selector" else {"plan_id": plan["plan_id"]}
    with pytest.raises(ApiError, match="plan again"):
        fleet.client.baselines.push(fleet.name, {"version": plan["version"], **plan_id})


def test_a_repeated_push_takes_effect_once(fleet: Fleet) -> None:
    fleet.edit(fleet.semaphore(2))
    for _ in range(2):
        assert fleet.client.baselines.push(fleet.name, {"version": 1})["pushed_version"] == 1


@pytest.mark.slow
async def test_a_deleted_baseline_leaves_its_documents_to_others(fleet: Fleet, eu: Member) -> None:
    first = fleet.name
    shared, exclusive = fleet.semaphore(2), fleet.semaphore(2, "-other")
    fleet.push(shared, exclusive)
    await fleet.poll()
    fleet.name += "-second"
    fleet.push(shared | {"permits": 3})
    assert await fleet.poll() == {"eu": "failing"}
    assert f"baseline {first}" in fleet.status()["eu"]["why"]
    fleet.client.baselines.delete(first)
    second, fleet.name = fleet.name, first
    fleet.push(fleet.semaphore(2, "-new"))
    await fleet.poll()
    assert (eu.permits(first), eu.permits(exclusive["name"])) == (3, 2)
    fleet.name = second
    assert fleet.states() == {"eu": "synced"}


async def test_a_baseline_deleted_during_a_check_is_not_applied(fleet: Fleet, eu: Member) -> None:
    fleet.push(fleet.semaphore(2))

    def delete(scope: Scope) -> None:
        if is_dry_run(scope):
            fleet.client.baselines.delete(fleet.name)

    eu.hook = delete
    await fleet.poll()
    assert eu.permits(fleet.name) is None


@pytest.mark.slow
async def test_removed_documents_are_deleted_once_nothing_uses_them(
    fleet: Fleet, eu: Member
) -> None:
    name = fleet.name
    connection = {"kind": "connection", "name": name, "url": eu.url}
    job = {"kind": "job", "name": name, "schedule": "@daily"}
    job |= {"webhook": {"connection": name, "url": "/run"}}
    eu.client.connections.create(connection)
    fleet.push(connection, job, fleet.semaphore(2, "-used"), drift="report")
    assert await fleet.poll() == {"eu": "synced"}
    local = {"name": f"{name}-local", "schedule": "@daily", "webhook": {"url": eu.url}}
    created = eu.client.jobs.create(local | {"semaphores": [f"{name}-used"]})
    fleet.push(fleet.semaphore(2))
    assert await fleet.poll() == {"eu": "failing"}
    assert fleet.status()["eu"]["why"].startswith(f"semaphore/default/{name}-used was not deleted")
    assert not eu.client.connections.list()
    eu.set_permits(name, 7)
    eu.client.jobs.delete(created["id"])
    assert await fleet.poll() == {"eu": "drifted"}
    assert (eu.permits(name), eu.permits(f"{name}-used")) == (7, None)


@pytest.mark.slow
async def test_a_member_is_synced_only_if_that_was_observed(fleet: Fleet, eu: Member) -> None:
    fleet.push(fleet.semaphore(2))
    assert await fleet.poll() == {"eu": "synced"}
    fleet.api_node.context.get(fleet_states).clear()
    assert fleet.states() == {"eu": "unknown"}, "a new leader has observed nothing"
    assert "not checked" in fleet.status()["eu"]["why"]
    for hook, reason in (
        (unavailable, "unreachable"),
        (lambda scope: unavailable(scope) if is_dry_run(scope) else None, "no leader"),
        (lambda scope: JSONResponse({"data": {}}) if is_dry_run(scope) else None, "not valid"),
    ):
        eu.hook = hook
        assert await fleet.poll() == {"eu": "unknown"}
        assert reason in fleet.status()["eu"]["why"]


async def test_a_timeout_while_enforcing_is_reported_with_its_own_limit(
    fleet: Fleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def hang(*_: object) -> None:
        await asyncio.Event().wait()

    monkeypatch.setattr(BaselineEnforcer, "enforce", hang)
    monkeypatch.setattr(observer, "ENFORCE_TIMEOUT_S", 0.01)
    await fleet.poll()
    assert (
        fleet.api_node.context.get(fleet_states).by_name["eu"].error == "no response within 0.01 s"
    )


async def test_write_without_an_effect_is_reported_as_drift(fleet: Fleet, eu: Member) -> None:
    fleet.push(fleet.semaphore(2))
    created = JSONResponse({"data": {"documents": [{"result": "created"}]}})
    eu.hook = lambda scope: created if scope["path"].endswith("/apply") else None
    assert await fleet.poll() == {"eu": "drifted"}


@pytest.mark.slow
def test_a_refused_plan_shows_every_reason_and_fails(fleet: Fleet, eu: Member, us: Member) -> None:
    fleet.join("us", us.url)
    us.hook = unavailable
    rule = {"kind": "rule", "name": "a", "channels": ["first-missing"]}
    fleet.edit(rule, rule | {"name": "b", "channels": ["second-missing"]})
    for command in (["plan"], ["plan", "-o", "json"], ["push", "--yes"]):
        result = fleet.run("cluster", "baseline", *command, fleet.name)
        assert result.exit_code == 1
        assert "first-missing" in result.stdout
        assert "second-missing" in result.stdout
    assert re.search(r"eu +refused.*\nus +unknown", result.stdout)
    assert set(fleet.states().values()) == {"unpushed"}
    assert fleet.run("cluster", "baseline", "push", fleet.name, "--yes", "--force").exit_code == 0
    eu.hook = unavailable
    assert fleet.run("cluster", "baseline", "plan", fleet.name).exit_code == 0


@pytest.mark.slow
async def test_a_member_has_the_version_of_its_oldest_node(
    fleet: Fleet, eu: Member, us: Member
) -> None:
    fleet.join("eu", eu.url, wave=1, proof="0s")
    fleet.join("us", us.url, wave=2)
    for versions, wanted, expected in (
        (["10.0", "9.0"], "v10", "eu\n"),
        (["10.0", "10.0.dev0"], "v10", "eu\n"),
        (["10.0", "10.1"], "v10", "us\n"),
    ):
        nodes = [{"version": version} for version in versions]
        status = {"version": versions[0], "leader": "a", "nodes": nodes}
        response = JSONResponse({"data": status})
        eu.hook = lambda scope, r=response: r if scope["path"].endswith("/status") else None
        await fleet.poll()
        assert fleet.run("cluster", "fleet", "next", "--version", wanted).stdout == expected
    assert (
        "not a version number"
        in fleet.run("cluster", "fleet", "next", "--version", "latest").stderr
    )


async def test_a_new_leader_does_not_count_an_outage_as_proof(
    fleet: Fleet, eu: Member, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(observer, "RECORD_UNHEALTHY_INTERVAL_US", 0)
    api_node, services = fleet.api_node, fleet.api_node.services
    leader = FleetMonitor(
        "chronos-1",
        api_node.store,
        services.context.get(fleet_states),
        services.context.get(cluster_connector),
        None,
    )
    await fleet.poll()
    await leader._note(services.view.resources("cluster"))
    eu.hook = unavailable
    await fleet.poll()
    outage_us = api_node.clock.now_us()
    await leader._note(services.view.resources("cluster"))
    eu.hook = lambda _: None
    await fleet.poll()
    assert services.context.get(fleet_states).by_name["eu"].well_us >= outage_us


@pytest.mark.slow
async def test_the_guide_works_as_written(
    fleet: Fleet, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    guide = (ROOT / "docs" / "operations" / "fleet.md").read_text()
    guide = re.sub(r"--version \S+", "--version 99.0", guide)  # the member must be older
    blocks = re.findall(r"^```(\w*)\n(.*?)^```", guide, re.DOTALL | re.MULTILINE)
    fleet.client.clusters.delete("eu")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("CHRONOS_API_KEY", ADMIN)
    member, key, output = (
        ServedNode(tmp_path / "eu", config_with_auth(str(tmp_path / "eu"))),
        "",
        {},
    )
    try:
        for language, text in blocks:
            if language == "yaml":
                (tmp_path / "house-rules.yaml").write_text(text)
                continue
            for line in filter(None, text.splitlines()):
                line = line.replace("https://chronos.eu.example.com", member.url)  # noqa: PLW2901
                _, *arguments = shlex.split(line, comments=True)
                result = fleet.run(*arguments, stdin=key if "--password" in arguments else "y\n")
                assert result.exit_code == 0, f"{line}\n{result.output}"
                key = key or result.stdout
                output[" ".join(arguments[1:3])] = result.stdout
                await fleet.poll()
        assert re.search(rf"eu +healthy .* {VERSION}", output["fleet status"])
        assert output["fleet next"] == "eu\n"
        assert re.search(r"eu +synced", output["baseline status"])
        assert member.api_node.store.view.job("default/tidy").enabled

        viewer = fleet.run(
            "--url", member.url, "access", "key", "create", "reader", "--role", "viewer"
        )
        fleet.run("config", "connection", "set", "eu", "--password", stdin=viewer.stdout)
        refused = fleet.run("cluster", "baseline", "push", "house-rules", "--yes")
        assert refused.exit_code == 1
        assert re.search(r"refused .*403.*semaphore:update", refused.stdout)
    finally:
        member.stop()
