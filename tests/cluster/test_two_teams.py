"""Tenant isolation on three nodes: team `beta` cannot read or change `alpha`'s data."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import closing

import pytest

from tests.cluster.two_teams import requests
from tests.cluster.two_teams.canaries import MockServer, find
from tests.cluster.two_teams.setup import World, guarded_cluster, two_teams
from tests.cluster.two_teams.shared import SharedResources
from tests.cluster.two_teams.sweep import Sweep, alpha_unchanged, event_stream
from tests.cluster.two_teams.users import User
from tests.kit import git_server
from tests.kit.access import ADMIN
from tests.kit.cluster import wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

WITH_DATA = re.compile(
    r"/api/v1/(jobs|executions|workflows|incidents|comments|queries|templates|exports|cost/\w+/"
    r"|secrets|connections|channels|subscriptions|triggers|semaphores|bins|scalers|experiments"
    r"|vaults|plugins|budgets|baselines|namespaces|teams|users|keys|fleet|search)(?!.*/(canary|report)$)"
)
"""The GET routes for which the set-up has data, so that an administrator must get a result."""


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with two_teams(tmp_path_factory.mktemp("teams")) as world:
        yield world


def assert_isolated(world: World, user: User) -> None:
    """Use every interface as a member of `beta`, who must get its data and none of `alpha`."""
    sweep, own_canary = Sweep(world, user), world.beta.canary

    def received_since(start: int) -> str:
        return "".join(sweep.received[start:])

    with alpha_unchanged(world):
        sweep.write_routes()
        for interface in (
            *(sweep.read_routes, sweep.query_history, sweep.chat_commands),
            *(sweep.mcp_tools, sweep.commands),
            lambda: sweep.follow_events(world.beta.run_control_job()),
        ):
            start = len(sweep.received)
            interface()
            assert own_canary("failing") in received_since(start), f"{interface} shows nothing"
        assert sweep.enter_room(f"job/{world.beta.ids['job']}")
        for room in (f"job/{world.alpha.ids['job']}", f"run/{world.alpha.ids['job_run']}"):
            assert not sweep.enter_room(room)
        assert not sweep.problems, "\n".join(sweep.problems)


def test_the_sweep_shows_an_administrator_all_canaries_but_no_secret(world: World) -> None:
    """The control for the reads: their requests are valid, and the canaries are there to find."""
    alpha = world.alpha
    wait_for(lambda: alpha.canary("failing") in json.dumps(world.root.get("fleet")))
    sweep = Sweep(world, world.root, alpha.canary.secret | world.beta.canary.secret)
    served = sweep.read_routes()
    sweep.query_history()
    assert not sweep.problems, "\n".join(sweep.problems)
    unserved = {route.path_format for route, _ in requests.reads(alpha)} - served
    assert not [path for path in unserved if WITH_DATA.match(path)]
    received = "".join(sweep.received)
    assert {canary for canary in alpha.canary.readable if canary not in received} == set()


def test_writes_refused_across_teams_succeed_within_a_team(world: World) -> None:
    """The control for the writes: they are refused only because they name another team."""
    beta, admin = world.beta, world.beta.members["admin"]
    for request in requests.writes_by_body(beta, beta):
        admin.call(*request)
    for document in requests.documents(beta, beta).values():
        admin.post("apply?dry_run=true", {"documents": [document]})
    for document in requests.cluster_documents(world.alpha, beta).values():
        world.root.post("apply?dry_run=true", {"documents": [document]})
    sweep = Sweep(world, admin)
    before = beta.server.count("/job")
    sweep.chat("run known")
    sweep.call_tools([("run_job", {"job": "beta/known"})])
    sweep.chronosctl("job", "run", "beta/known")
    wait_for(lambda: beta.server.count("/job") >= before + 3)


def test_a_member_of_one_team_cannot_access_the_other(world: World) -> None:
    """Sweep as a viewer, who has the fewest permissions.

    The test of suspended resources sweeps as an operator, who has all of a developer's and more.
    """
    assert_isolated(world, world.beta.members["viewer"])


def test_secrets_and_plugins_reach_only_their_own_targets(world: World) -> None:
    for team, other in ((world.alpha, world.beta), (world.beta, world.alpha)):
        paths = {
            purpose: {
                path.split("/")[1]
                for path, text in team.server.arrivals
                if find([team.canary(purpose, is_secret=True)], text.encode())
            }
            for purpose in ("secret", "vault", "password", "address")
        }
        expected = {"secret": "job", "vault": "job", "password": "events", "address": "channel"}
        assert paths == {purpose: {path} for purpose, path in expected.items()}
        assert team.canary("plugin") in team.server.received("/job")
        assert not find(other.canary.all, team.server.received().encode())


def test_a_worker_gets_only_the_commands_of_its_team(world: World) -> None:
    alpha, beta = world.alpha, world.beta
    sweep = Sweep(world, beta.worker)
    with alpha_unchanged(world):
        sweep.read_routes()
        sweep.write_routes()
        assert not sweep.problems, "\n".join(sweep.problems)
        (order,) = beta.claim()  # alpha's run has the same labels, and has waited longer
        assert order["execution_id"] == beta.ids["open_command_run"]
        assert beta.canary("secret", is_secret=True) in json.dumps(order)
        assert not find(alpha.canary.all, json.dumps(order).encode())
        assert beta.report(order, "done")

    (order,) = alpha.claim()
    assert alpha.canary("secret", is_secret=True) in json.dumps(order)
    assert not alpha.report(order, "forged", by=beta.worker)
    for request in (
        ("POST", "workers/alpha/claim", {"session": "beta", "turn": 1}),
        ("DELETE", "workers/alpha?session=beta"),
    ):
        assert beta.worker.send(*request).status_code == 409
    assert alpha.report(order, "done")
    assert world.root.wait_for_run(order["execution_id"])["response"] == "done"


@pytest.mark.external
def test_a_repository_writes_only_within_its_namespaces(world: World, tmp_path) -> None:
    root, alpha, beta = world.root, world.alpha, world.beta

    def push(document: dict) -> dict:
        commit = git.commit({"chronos.json": json.dumps(document)})
        root.post("repositories/beta/-/sync", {})

        def result() -> dict | None:
            status = root.get("repositories/beta/-/status")
            return (
                status
                if commit == status["tried"] and (status["error"] or commit == status["commit"])
                else None
            )

        return wait_for(result, what="the commit is synced or refused")

    own_job = beta.job("from-git", kind="job")
    with git_server.git_server(tmp_path) as git, alpha_unchanged(world):
        git.commit({"chronos.json": json.dumps(own_job)})
        login = {"auth": "password", "username": git_server.USER, "password": git_server.TOKEN}
        source = {"connection": "default/git", "url": "/jobs.git", "interval": "1h"}
        root.apply(
            {"kind": "connection", "name": "git", "url": git.url} | login,
            {"kind": "repository", "name": "beta", "namespaces": ["beta"]} | source,
        )
        assert push(own_job)["state"] == "synced"
        assert beta.members["operator"].run("beta/from-git")["status"] == "success"
        crossing = requests.documents(alpha, beta) | requests.cluster_documents(alpha, beta)
        for name in ("job", "secret", "workflow", "subscription", "plugin"):
            status = push([own_job, crossing[name]])
            assert status["state"] == "failing", name
            assert not find(alpha.canary.all, json.dumps(status).encode())
        root.call("DELETE", "repositories/beta")


def test_resources_are_suspended_when_their_owner_leaves_the_other_team(world: World) -> None:
    root, ann, bob = world.root, world.add_user("ann"), world.add_user("bob")
    for team in ("alpha", "beta"):
        root.call("PATCH", f"teams/{team}", {"members": {"ann": "operator", "bob": "operator"}})
    # The plugin adds a header to every job of its team, which a report cannot take.
    root.call("PATCH", "plugins/beta-known", {"on_error": "ignore"})
    world.wait_for_nodes()
    with closing(MockServer("shared")) as server:
        resources = SharedResources(world, ann, server)
        resources.assert_working()
        report = ann.run("beta/ann-report")
        assert report["status"] == "success", report["error"]

        with event_stream(ann) as lines:
            root.call("PATCH", "teams/alpha", {"members": {"ann": None}})
            wait_for(lambda: next(lines, None) is None, what="the node ends the stream")
        resources.wait_for_reasons(is_suspended=True)
        missed = resources.assert_stopped()
        assert_isolated(world, ann)
        sweep = Sweep(world, ann)
        assert world.beta.canary("failing") in sweep.report()
        assert not sweep.problems, "\n".join(sweep.problems)

        world.change_leader()
        resources.wait_for_reasons(is_suspended=True)
        resources.assert_stopped()

        Sweep(world, root).chronosctl(
            "access", "owner", "transfer", "--from", "ann", "--to", bob.name
        )
        resources.wait_for_reasons(is_suspended=False)
        resources.assert_working()
        server.wait_for("/events", missed)


def test_teams_stay_isolated_in_a_second_region(world: World, tmp_path) -> None:
    alpha, beta = world.alpha, world.beta
    with guarded_cluster(tmp_path, 1) as second:
        eu, us = world.root, User("root", ADMIN, second.nodes, world.http)
        for name, root, other, peer in (("eu", eu, "us", us), ("us", us, "eu", eu)):
            login = {"url": peer.next_node().url, "auth": "bearer", "password": ADMIN}
            root.apply(
                {"kind": "connection", "name": other} | login,
                {"kind": "region", "name": other, "connection": f"default/{other}"},
                {"kind": "region", "name": name},
            )
        shared = {"tags": {"shared": "yes"}}
        eu.apply({"kind": "placement", "name": "shared"} | shared)
        wait_for(lambda: us.get("placements")["total"], what="the placement is copied")
        eu.apply(*(team.job(team.canary("shared"), kind="job", **shared) for team in (alpha, beta)))
        for root in (eu, us):
            wait_for(lambda root=root: root.get("regions/-/jobs")["total"] == 2)
        key = us.post("keys", {"name": "beta", "roles": ["admin"], "namespaces": ["beta"]})
        remote = User("beta in us", key["secret"], second.nodes, world.http)
        for user in (beta.members["admin"], remote):
            sweep = Sweep(world, user)
            sweep.region_routes()
            assert not sweep.problems, "\n".join(sweep.problems)
            assert beta.canary("shared") in json.dumps(user.get("regions/-/jobs"))
        shared_jobs = [f"jobs/{team.name}/{team.canary('shared')}" for team in (alpha, beta)]
        for path in (*shared_jobs, "placements/shared", "regions/us"):
            eu.call("DELETE", path)
