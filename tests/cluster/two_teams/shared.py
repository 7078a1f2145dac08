"""Resources in `beta` through which a member of both teams uses those of `alpha`."""

from __future__ import annotations

import json

from tests.cluster.two_teams.canaries import MockServer, find
from tests.cluster.two_teams.setup import Team, World
from tests.cluster.two_teams.users import User
from tests.kit.cluster import wait_for

PERMISSIONS = {
    "jobs/beta/ann-workflow": "job:trigger",
    "jobs/beta/ann-report": "execution:read",
    "jobs/beta/ann-secret": "secret:use",
    "triggers/beta/ann": "job:trigger",
    "subscriptions/beta/ann": "execution:read",
    "rules/beta/ann": "execution:read",
}
"""The permission in `alpha` that each resource needs, by its path."""
JOBS = ("beta/ann-workflow", "beta/ann-report", "beta/ann-secret")


class SharedResources:
    """Ann's resources. They send everything to `server`, which may receive `alpha`'s data."""

    def __init__(self, world: World, ann: User, server: MockServer):
        self._world, self._ann, self._server = world, ann, server
        alpha, beta, url = world.alpha, world.beta, server.url
        self._secret = alpha.canary("handoff", is_secret=True)
        world.root.apply(
            {"kind": "secret", "name": "handoff", "namespace": "alpha", "value": self._secret},
            alpha.job("handoff", kind="job", webhook={"url": f"{url}/handoff"}),
        )
        named = {"name": "ann", "namespace": "beta"}
        step = {"type": "job", "config": {"job": "alpha/handoff"}}
        report = {"type": "report", "report": {"kind": "weekly", "job": "alpha/handoff"}}
        login = {"Authorization": "Bearer ${secret:alpha/handoff}"}
        events = {"event_types": ["chronos.job.*"], "namespaces": ["alpha"], "url": f"{url}/events"}
        ann.apply(
            named | {"kind": "workflow", "name": "ann-workflow", "nodes": {"step": step}},
            beta.job("ann-report", kind="job", dispatch=report, timeout="4m"),
            beta.job("ann-secret", kind="job", webhook={"url": f"{url}/secret", "headers": login}),
            named | {"kind": "trigger", "job": "alpha/handoff", "event_types": ["handoff"]},
            named | {"kind": "subscription"} | events,
            named | {"kind": "channel", "address": f"{url}/channel"},
            named | {"kind": "rule", "jobs": ["alpha/*"], "channels": ["ann"]},
        )

    def assert_working(self) -> None:
        """Use each resource but the report, which takes seconds to write."""
        server, ann = self._server, self._ann
        handoffs, secrets = server.count("/handoff"), server.count("/secret")
        failing = self._fail(self._world.alpha)
        self._send_event()
        for run in [ann.start(job) for job in ("beta/ann-workflow", "beta/ann-secret")]:
            assert ann.wait_for_run(run)["status"] == "success"
        wait_for(lambda: server.count("/handoff") >= handoffs + 2, what="alpha's job runs twice")
        assert server.count("/secret") > secrets
        assert self._secret in server.received("/secret")
        server.wait_for("/events", failing)
        server.wait_for("/channel", failing)

    def wait_for_reasons(self, *, is_suspended: bool) -> None:
        """Wait until each resource shows the expected reason, on every node."""
        for path, permission in PERMISSIONS.items():
            reason = f"suspended: its owner ann no longer has {permission} in the namespace alpha"
            for node in self._world.cluster.nodes:
                wait_for(
                    lambda path=path, node=node, reason=reason: (
                        self._ann.get(path, node).get("suspended_reason", "")
                        == (reason if is_suspended else "")
                    ),
                    what=f"{path} is {reason if is_suspended else 'resumed'}",
                )

    def assert_stopped(self) -> str:
        """Try each resource. Returns the name of a job of `alpha` that failed meanwhile."""
        server, alpha, beta = self._server, self._world.alpha, self._world.beta
        handoffs, secrets = server.count("/handoff"), server.count("/secret")
        statuses = [self._ann.send("POST", f"jobs/{job}/trigger", {}).status_code for job in JOBS]
        event = self._send_event()
        failing = self._fail(alpha)
        alpha.server.wait_for("/channel", failing)
        alpha.server.wait_for("/events", failing)
        # Control: Ann's channel is still notified of a later failure in beta.
        server.wait_for("/channel", self._fail(beta))
        working = {
            **{job: status != 409 for job, status in zip(JOBS, statuses, strict=True)},
            "trigger": "suspended" not in json.dumps(event),
            "alpha's job": server.count("/handoff") > handoffs,
            "alpha's secret": server.count("/secret") > secrets,
            "subscription": find([failing], server.received("/events").encode()),
            "rule": find([failing], server.received("/channel").encode()),
        }
        assert not [name for name, works in working.items() if works]
        return failing

    def _send_event(self) -> object:
        return self._ann.post("events?namespace=beta&type=handoff", {})

    def _fail(self, team: Team) -> str:
        """Let a new job fail, and return its name, which is a canary."""
        name = team.canary(f"failure-{next(self._world.numbers)}")
        user = team.members["operator"]
        assert user.run(user.post("jobs", team.job(name, "/fail"))["id"])["status"] == "failed"
        return name
