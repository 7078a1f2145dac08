"""A cluster of three nodes with authentication, and two teams whose data is full of canaries.

Most jobs and resources exist twice. The one named `known` is what outsiders request by name. The
other has a canary as its name, which no outsider sends, so that no error message can echo it.
"""

from __future__ import annotations

import hashlib
import io
import itertools
import json
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import httpx

from engine.core.version import VERSION
from engine.files.code_archive import NewMember, write_archive
from engine.files.folder_layers import Entry, Kind, encode_layer
from engine.model.kinds import KINDS
from tests.cluster.two_teams.canaries import Canaries, MockServer
from tests.cluster.two_teams.users import User
from tests.kit import chats
from tests.kit.access import ADMIN
from tests.kit.cluster import PATIENCE_S, Cluster, wait_for
from tests.kit.modules import constant_plugin
from tests.kit.servers.clouds import Clouds

Document = dict[str, Any]

ROLES = ("viewer", "developer", "operator", "admin")
FILE = "orders.csv"
LABELS = {"pool": "shared"}
"""The workers of both teams have the same labels."""
CONFIG = {
    "auth": {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]},
    "scheduler": {"wait_alarm": "1s"},
}


class World:
    """The cluster and its teams."""

    def __init__(self, cluster: Cluster, http: httpx.Client, servers: ExitStack):
        self.cluster, self.http, self.vault = cluster, http, Clouds()
        servers.callback(self.vault.stop)
        self.root = User("root", ADMIN, cluster.nodes, http)
        self.numbers = itertools.count()
        self.alpha, self.beta = teams = [Team(self, name) for name in ("alpha", "beta")]
        for team in teams:
            servers.callback(team.server.close)
        self.root.apply(
            {"kind": "chat", "name": "slack", "service": "slack", "secret": chats.SECRET},
            {"kind": "chat", "name": "teams", "service": "teams", "secret": chats.TOKEN},
        )
        for team in teams:
            team.create()
        for team in teams:
            team.create_history()
        # The cluster is its own fleet, so the fleet's status has the data of both teams.
        login = {"url": cluster.nodes[0].url, "auth": "bearer", "password": ADMIN}
        self.root.apply(
            {"kind": "connection", "name": "self"} | login,
            {"kind": "cluster", "name": "self", "connection": "default/self"},
        )
        for team in teams:
            team.wait_for_alerts()
        self.wait_for_nodes()

    def add_key(self, name: str, **fields: Any) -> User:
        key = self.root.post("keys", {"name": name} | fields)["secret"]
        self.wait_for_nodes()
        return User(name, key, self.cluster.nodes, self.http)

    def add_user(self, name: str) -> User:
        """A user with a personal key, and with accounts of that name in Slack and Teams."""
        self.root.post("users", {"name": name, "chat": [f"slack:T1/{name}", f"teams:t-1/{name}"]})
        return self.add_key(name, owner=name)

    def wait_for_nodes(self) -> None:
        """Wait until every node has applied all earlier writes."""
        for node in self.cluster.nodes:
            self.root.get("jobs?limit=1", node)

    def leader(self) -> Any:
        name = wait_for(lambda: self.root.get("cluster/status")["leader"], what="a leader")
        return next(node for node in self.cluster.nodes if node.name == name)

    def change_leader(self) -> None:
        old = self.leader()

        def transfer() -> bool:
            self.root.send("POST", "cluster/transfer", {})
            return self.leader() is not old

        wait_for(transfer, what="another node leads")


class Team:
    """A team with a namespace of the same name, and one member for each role."""

    def __init__(self, world: World, name: str):
        self.name, self._world, self._root = name, world, world.root
        self.canary = Canaries(name)
        self.server = MockServer(self.canary("response"))
        self.members = {role: world.add_user(f"{name}-{role}") for role in ROLES}
        self.worker = world.add_key(f"{name}-worker", roles=["worker"], namespaces=[name])
        self.ids: dict[str, str] = {}
        self._turn = 1

    def job(self, name: str, path: str = "/job", **fields: Any) -> Document:
        """The document of a job that runs only on request."""
        return {
            "name": name,
            "namespace": self.name,
            "schedule": "@manually",
            "enabled": True,
            "concurrency": "allow",
            "retry_policy": {"max_attempts": 1},
            **({} if "dispatch" in fields else {"webhook": {"url": self.server.url + path}}),
        } | fields

    def create(self) -> None:
        """Create the team, its resources and its jobs."""
        canary, team = self.canary, self.name
        members = {user.name: role for role, user in self.members.items()}
        self._world.vault.secrets[f"{team}/db"] = {"password": canary("vault", is_secret=True)}
        self._root.apply(
            {"kind": "team", "name": team, "namespaces": [team], "members": members},
            {"kind": "namespace", "name": team, "description": canary("namespace")},
            *self._resources("known"),
            *self._resources(canary("resource")),
        )
        self._create_plugin()
        for purpose, document in self._jobs().items():
            self._remember(purpose, self._root.post("jobs", document)["id"])
        trigger = {"kind": "trigger", "namespace": team, "description": canary("trigger")}
        self._root.apply(
            trigger | {"name": "known", "job": "known", "event_types": ["order.*"]},
            trigger
            | {"name": canary("silent"), "job": "known", "event_types": ["x"], "silence": "1s"},
        )

    def _resources(self, name: str) -> Iterator[Document]:
        canary, url, namespaces = self.canary, self.server.url, {"namespaces": [self.name]}
        vault = self._world.vault
        for kind, fields in {
            "secret": {"value": canary("secret", is_secret=True)},
            "connection": {
                "url": url,
                "auth": "bearer",
                "password": canary("password", is_secret=True),
            },
            "channel": {"address": f"{url}/channel/{canary('address', is_secret=True)}"},
            "subscription": {
                "event_types": ["*", "chronos.*"],
                "connection": name,
                "topic": "/events",
            },
            "semaphore": {},
            "bin": {},
            "scaler": {"enabled": False},
            "experiment": {"fault": "fails", "jobs": ["none"]},
            "vault": {"provider": "kubernetes", "url": vault.url, "password": vault.token()}
            | namespaces,
            "budget": {"amount": 10} | namespaces,
            "baseline": {"documents": [self.job(name) | {"kind": "job"}]},
        }.items():
            fields |= {"kind": kind, "description": canary(kind + "-description")}
            if KINDS[kind].is_global:
                yield fields | {"name": f"{self.name}-{name}"}
            else:
                yield fields | {"name": name, "namespace": self.name}

    def _create_plugin(self) -> None:
        """A plugin that adds a header to the requests of the team's jobs."""
        change = {"request": {"headers": {"X-Plugin": self.canary("plugin", is_secret=False)}}}
        module = self._root.post(
            "plugins/-/modules", constant_plugin(json.dumps(change), "request")
        )
        name = f"{self.name}-known"
        self.ids["module"] = module["module"]
        self._root.post(
            "plugins",
            {"name": name, "module": module["module"], "namespaces": [self.name], "timeout": "1s"}
            | {"settings": {"note": self.canary("plugin")}},
        )

        def is_ready() -> bool:
            plugins = self._root.get("plugins/-/status")["plugins"]
            return any(plugin["name"] == name and plugin["state"] == "on" for plugin in plugins)

        wait_for(is_ready, what=f"the plugin {name} is compiled")

    def _upload_code(self) -> str:
        archive = io.BytesIO()
        write_archive(archive, [NewMember("main.sh", self.canary("code").encode())])
        return upload(self._root, f"code/{self.name}", archive.getvalue())

    def _jobs(self) -> dict[str, Document]:
        canary = self.canary
        webhook = {
            "url": f"{self.server.url}/job/{canary('path')}",
            "method": "POST",
            "body": canary("body"),
            "headers": {
                "Authorization": "Bearer ${secret:known}",
                "X-Vault": f"${{secret:{self.name}-known/{self.name}/db#password}}",
            },
        }
        described = {
            "webhook": webhook,
            "description": canary("description"),
            "tags": {"owner": canary("tag")},
            # It appears in forecasts, but is not due while the test runs.
            "schedule": f"0 {(time.gmtime().tm_hour + 12) % 24} * * *",
        }
        command = {"run": canary("script"), "labels": LABELS, "env": {"TOKEN": "${secret:known}"}}
        approval = {"type": "approval", "config": {"message": canary("question")}}
        locked = {"semaphores": [canary("resource")]}
        return {
            "known": self.job("known", **described),
            "job": self.job(canary("job"), **described),
            "failing": self.job(canary("failing"), "/fail"),
            "waiting": self.job(canary("waiting"), **locked),
            "command": self.job(
                canary("command"),
                dispatch={"type": "command", "command": command},
                code={"digest": self._upload_code()},
            ),
            "workflow": self.job(
                canary("workflow"),
                dispatch={"type": "workflow", "workflow": {"nodes": {"sign": approval}}},
                concurrency="forbid",
                **locked,
            ),
            "heartbeat": self.job(
                canary("heartbeat"),
                dispatch={"type": "heartbeat"},
                schedule=described["schedule"],
                concurrency="forbid",
            ),
        }

    def create_history(self) -> None:
        """Generate history as the team's members: runs, comments, an event and so on."""
        canary, ids, user = self.canary, self.ids, self.members["operator"]
        in_namespace, about = {"namespace": self.name}, f"job/{ids['job']}"
        for purpose in ("job", "failing", "command", "workflow"):
            self._remember(f"{purpose}_run", user.start(ids[purpose]))
        assert user.wait_for_run(ids["job_run"])["status"] == "success"
        self.worker.call(
            "PUT",
            f"workers/{self.name}",
            {"session": self.name, "labels": LABELS, "version": VERSION},
        )
        (order,) = self.claim()
        table = f"{canary('column')}\n{canary('cell')}\n".encode()
        attempt = f"workers/{self.name}/attempts/{order['execution_id']}/1/content"
        file = {
            "name": FILE,
            "size_bytes": len(table),
            "digest": upload(self.worker, attempt, table),
        }
        self.report(order, canary("output"), files=[file], folder=self._upload_folder(attempt))
        wait_for(lambda: "waiting" in json.dumps(user.get(self.workflow_run)["node_states"]))
        self._remember("waiting_run", user.start(ids["waiting"]))
        self._remember("open_command_run", user.start(ids["command"]))

        (comment,) = user.post("comments", {"about": about, "text": canary("comment")})["comments"]
        ids["comment"] = comment["id"]
        pause = {"scope": f"job:{ids['job']}", "for": "1h", "note": canary("pause")}
        self._remember("pause", user.post("pauses", pause)["id"])
        user.call("PATCH", f"jobs/{ids['job']}?comment={canary('edit')}", {"timeout": "59s"})
        for name in (f"{self.name}-known", canary("query")):
            user.post("queries", in_namespace | {"name": name, "sql": f"SELECT '{canary('sql')}'"})
            template = {"category": "reporting", "name": name, "version": "1.0.0"}
            job = {"schedule": "@daily", "webhook": {"url": self.server.url}}
            user.post(
                f"templates?namespace={self.name}",
                template | {"title": canary("template"), "job": job},
            )
        self._install_template_with_code()
        self.send_event("order.paid", canary("event"))

        ping = user.get(f"jobs/{ids['heartbeat']}")["ping"]
        self._remember("ping", ping.removeprefix("/ping/"))
        assert user.send("POST", ping, canary("ping-body").encode()).is_success
        path = user.get(f"bins/{self.name}/known")["capture_path"]
        captured = user.send("POST", path, {"order": canary("capture")})
        ids["capture"] = captured.headers["x-chronos-capture"]

    def _upload_folder(self, attempt: str) -> Document:
        """Upload a file of an attempt's working folder, and return the changes to report."""
        content = self.canary("working-folder").encode()
        digest = upload(self.worker, attempt, content, "&folder=true")
        layer = {FILE: Entry(kind=Kind.FILE, size=len(content), digest=digest).succeeding(None)}
        return {"layer": upload(self.worker, attempt, encode_layer(layer), "&folder=true")}

    def _install_template_with_code(self) -> None:
        name, query = f"{self.name}-code", f"?namespace={self.name}"
        job = {"schedule": "@daily", "command": {"run": "sh main.sh", "labels": LABELS}}
        template = {"category": "reporting", "name": name, "version": "1.0.0", "job": job}
        template |= {"title": self.canary("template"), "code": {"digest": self._upload_code()}}
        self._root.post(f"templates{query}", template)
        request = {"name": self.canary("installed"), "namespace": self.name, "enabled": False}
        installed = self._root.post(f"templates/reporting/{name}/install{query}", request)
        self._remember("installed", installed["id"])

    def wait_for_alerts(self) -> None:
        """Wait for the incident, alarms and deliveries that the team's history causes."""
        canary = self.canary
        self.server.wait_for("/channel", canary("failing"))
        self.server.wait_for("/events", canary("event"))
        (incident,) = self._root.get(f"incidents?job_id={self.ids['failing']}")["incidents"]
        self._remember("incident", incident["id"])
        for subject in (canary("silent"), canary("resource")):
            wait_for(
                lambda: subject in str(self._root.get("cluster/status", self._world.leader())),  # noqa: B023
                what=f"an alarm about {subject}",
            )

    @property
    def workflow_run(self) -> str:
        """The path of the workflow run that waits for approval."""
        return f"workflows/{self.ids['workflow']}/runs/{self.ids['workflow_run']}"

    def claim(self) -> list[Document]:
        """Claim all runs offered to the team's worker, waiting for at least one."""
        claim = {"session": self.name, "turn": self._turn, "most": 100, "wait_s": 5}
        handed = wait_for(
            lambda: (
                (response := self.worker.post(f"workers/{self.name}/claim", claim))["orders"]
                and response
            )
        )
        self._turn = handed["turn"]
        return list(handed["orders"])

    def report(
        self,
        order: Document,
        output: str,
        by: User | None = None,
        files: Sequence[Document] = (),
        folder: Document | None = None,
    ) -> bool:
        """Report a command's end as the team's worker, and return whether it was accepted."""
        ran = {"began": True, "exit_status": 0, "output": output, "report": {"files": files}}
        ran |= {"folder": folder, "step_output": output}
        ended = {"execution_id": order["execution_id"], "attempt": 1, "took_us": 1, "ran": ran}
        return not (by or self.worker).post(f"workers/{self.name}/report", {"ended": [ended]})[
            "late"
        ]

    def send_event(self, event_type: str, text: str) -> None:
        number = next(self._world.numbers)
        event = {"id": str(number), "source": text, "type": event_type, "data": {"text": text}}
        self.members["operator"].post("events", event)

    def run_control_job(self) -> str:
        """Run a job, wait until the team's subscription has delivered that, and return its ID."""
        run = self.members["operator"].start(f"{self.name}/known")
        self.members["operator"].wait_for_run(run)
        self.server.wait_for("/events", run)
        return run

    def _remember(self, purpose: str, identity: str) -> None:
        self.ids[purpose] = identity
        self.canary.readable.add(identity)


def upload(user: User, path: str, content: bytes, query: str = "") -> str:
    """Send code or a file, and return its hash."""
    digest = hashlib.sha256(content).hexdigest()
    user.call("PUT", f"{path}/{digest}?size={len(content)}{query}", content)
    return digest


@contextmanager
def guarded_cluster(folder: Path, count: int) -> Iterator[Cluster]:
    """A running cluster that requires authentication."""
    config = folder / "config.yaml"
    config.write_text(json.dumps(CONFIG))
    cluster = Cluster(folder, count)
    try:
        for node in cluster.nodes:
            node.flags = ("--config", str(config))
            node.start()
        for node in cluster.nodes:
            wait_for(node.healthy, what=f"{node.name} is healthy: {node.data_dir}")
        yield cluster
    finally:
        cluster.stop()


@contextmanager
def two_teams(folder: Path) -> Iterator[World]:
    # The client closes idle connections before the nodes do.
    limits = httpx.Limits(keepalive_expiry=1)
    with (
        httpx.Client(verify=False, trust_env=False, timeout=PATIENCE_S, limits=limits) as http,
        ExitStack() as servers,
        guarded_cluster(folder, 3) as cluster,
    ):
        yield World(cluster, http, servers)
