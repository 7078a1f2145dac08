"""A cluster in which no compliance control fails, and ways to make each check fail."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import replace
from datetime import timedelta, timezone
from pathlib import Path
from typing import Any, NamedTuple

import httpx

from app.auth.callers import Callers
from app.auth.keys import digest
from app.auth.scoped.services import ServiceScopes
from app.config.component_settings import retention
from app.config.load import load_config
from engine.core.clock import to_datetime
from engine.model.backup_progress import BackupProgress
from engine.model.incident import AlertKind, Incident, Message, NotificationReason
from engine.model.kinds.attestation import Deed
from engine.model.kinds.user import Identity
from engine.state.messages.backups import NoteBackup
from engine.state.messages.callers import RecordIdentity
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer
from tests.kit.api_node import ApiNode
from tests.kit.shapes import ResponseValidator

SECURE = {"url": "https://server.test/"}
PLAIN = {"url": "http://server.test/"}
AUTH = {"type": "api_key"}
SSO = {"issuer": "https://127.0.0.1:9", "client_id": "chronos"}
SETTINGS_KEY = {"auth": AUTH | {"keys": [{"name": "deploy", "key": "k" * 32}]}}
RETENTION = {"keep": "3000d", "incidents": "365d"}
HAS_NAME = {"condition": {"field": "name", "operator": "not_equals", "value": "forbidden"}}


class Cluster:
    """A node with an administrator's client and a simulated status of its peers."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient):
        self.api_node = api_node
        self.client = client
        self.alarms: list[str] = []
        self.nodes = [
            {"node_id": f"n{n}", "address": f"n{n}.test:7000", "connected": True}
            | {"clock_agrees": True}
            for n in range(3)
        ]
        api_node.status = lambda *_: {"nodes": self.nodes, "alarms": self.alarms}

    async def controls(self, framework: str) -> dict[str, dict[str, Any]]:
        response = await self.client.get(f"/api/v1/compliance/{framework}")
        assert response.status_code == 200, response.text
        return {control["control_id"]: control for control in response.json()["data"]["controls"]}

    async def create(self, plural: str, **body: Any) -> dict[str, Any]:
        response = await self.client.post(f"/api/v1/{plural}", json=body)
        assert response.is_success, response.text
        return response.json()["data"]

    async def job(self, name: str = "bad", **fields: Any) -> dict[str, Any]:
        target = {} if "dispatch" in fields else {"webhook": SECURE}
        return await self.create("jobs", **{"name": name, "schedule": "@daily"} | target | fields)

    async def step(self, kind: str = "http", **config: Any) -> None:
        await self.create("workflows", name="flow", nodes={"bad": {"type": kind, "config": config}})

    def save(self, kind: str, name: str, namespace: str = "", own: Any = None, **body: Any) -> None:
        """Store a resource without the API, which would refuse it or is not reachable yet."""
        draft = Draft(kind=kind, namespace=namespace, name=name, body=body, own=own)
        self.api_node.store.apply(ApplyResources(save=(draft,)))

    def delete(self, *keys: str) -> None:
        self.api_node.store.apply(ApplyResources(delete=keys))

    def in_days(self, days: float, offset_hours: int = 0) -> str:
        moment = to_datetime(self.api_node.clock.now_us()) + timedelta(days=days)
        return moment.astimezone(timezone(timedelta(hours=offset_hours))).isoformat()

    def attest(self, days_from_now: int) -> None:
        day = self.in_days(days_from_now)[:10]
        for deed in Deed:
            self.save("attestation", deed.value, deed=deed.value, done_on=day, evidence="ticket 7")

    def deliver(self, error: str = "") -> None:
        """Record an attempt to send a message to the channel `ops`."""
        now = self.api_node.clock.now_us()
        result = {"error": error} if error else {"delivered_us": now}
        message = Message(
            id="m",
            channel="channel/default/ops",
            news=NotificationReason.OPENED,
            made_us=now,
            **result,
        )
        incident = Incident(
            id=f"inc_{now}",
            key=f"alarm:{now}",
            kind=AlertKind.ALARM,
            title="test",
            cause="",
            opened_us=now,
            last_us=now,
            messages=(message,),
        )
        epoch = self.api_node.store.view.epoch
        self.api_node.store.apply(RecordIncidents(epoch=epoch, incidents=(incident,)))

    def back_up(self, **state: Any) -> None:
        self.save("backup", "nightly", place="/mnt/backups")
        epoch, archived = self.api_node.store.view.epoch, BackupProgress(**state)
        self.api_node.store.apply(NoteBackup(epoch=epoch, backup="nightly", archived=archived))

    async def sign_audit(self) -> None:
        for _ in range(2):  # the second pass verifies the signature
            assert self.api_node.history.wait_for(self.api_node.store.index, 60)
            await self.api_node.audit_verifier.verify()


@contextmanager
def node(folder: Path) -> Iterator[ApiNode]:
    """A node that requires authentication."""
    api_node = ApiNode(
        folder, load_config(None, {"auth": AUTH, "cluster": {"data_dir": str(folder)}})
    )
    api_node.start()
    try:
        yield api_node
    finally:
        api_node.stop()


@asynccontextmanager
async def empty_cluster(api_node: ApiNode, **settings: Any) -> AsyncIterator[Cluster]:
    """Reset a node to one administrator and `settings`, which is faster than a new node."""
    config = load_config(None, {"auth": AUTH, "history": {"retention": RETENTION}} | settings)
    api_node.history.node_retention = retention(config)
    callers = Callers(
        config.auth, api_node.store, api_node.clock, api_node.services.callers.sessions
    )
    api_node.app.state.visible = ServiceScopes(
        replace(api_node.services, config=config, callers=callers)
    )
    view = api_node.store.view
    for job in view.jobs():
        api_node.store.apply(DeleteJob(id=job.id))
    transport = httpx.ASGITransport(app=ResponseValidator(api_node.app))
    async with httpx.AsyncClient(
        transport=transport, base_url="http://127.0.0.1", headers=bearer(ADMIN)
    ) as client:
        cluster = Cluster(api_node, client)
        cluster.delete(*(resource.key for resource in view.resources()))
        assert (view.resources(), view.jobs()) == ([], ())
        cluster.save("user", "root", roles=["admin"])
        key_state = {"hashes": {digest(ADMIN): ""}}
        cluster.save("key", "root", own=key_state, owner="root", expires_at=cluster.in_days(30))
        yield cluster


async def make_compliant(cluster: Cluster) -> None:
    cluster.save("role", "reviewed", permissions=["job:enable"], not_own=["job:enable"])
    cluster.save("user", "dev", roles=["developer", "reviewed"])
    cluster.save("policy", "names", namespaces=["default"], rules=[HAS_NAME])
    await cluster.job("good")
    await cluster.create("channels", name="ops", address="https://127.0.0.1:9/")
    cluster.deliver()
    cluster.attest(0)


class Violation(NamedTuple):
    """A change that makes a check fail, with its expected evidence and required settings."""

    name: str
    evidence: str
    change: Callable[[Cluster], Awaitable[object] | object]
    settings: dict[str, Any]


IRREVERSIBLE_VIOLATIONS = ("expired run", "altered audit log")
"""The violations that `empty_cluster` cannot undo."""
VIOLATIONS: defaultdict[str, list[Violation]] = defaultdict(list)
"""Violations by the name of the check that they fail."""


def violates(
    checks: str, name: str, evidence: str, change: Any = lambda _: None, **settings: Any
) -> None:
    violation = Violation(name, evidence, change, settings)
    for check in checks.split():
        VIOLATIONS[check].append(violation)


async def admin_keys(cluster: Cluster) -> None:
    for number in range(5):
        await cluster.create("keys", name=f"ci{number}", roles=["admin"])


def sso_administrators(cluster: Cluster) -> None:
    for number in range(5):
        identity = Identity(groups=("admins",))
        cluster.api_node.store.apply(RecordIdentity(name=f"ann{number}", identity=identity))


async def workflow_author(cluster: Cluster) -> None:
    await cluster.create("roles", name="flows", permissions=["workflow:*", "job:enable"])
    await cluster.create("teams", name="data", namespaces=["etl"], members={"ann": "flows"})


async def certificate_without_tls(cluster: Cluster) -> None:
    cluster.save("connection", "k8s", "default", ca="a certificate", **PLAIN)
    options = {"connection": "k8s", "image": "alpine"}
    await cluster.job(dispatch={"type": "kubernetes", "kubernetes": options})


async def plain_canary_base(cluster: Cluster) -> None:
    job = await cluster.job(webhook=PLAIN, enabled=True)
    await cluster.create(f"jobs/{job['id']}/canary", changes={"webhook": SECURE})


async def step_before_policy(cluster: Cluster) -> None:
    await cluster.step(method="DELETE", **SECURE)
    rule = {"condition": {"field": "webhook.method", "operator": "not_equals", "value": "DELETE"}}
    await cluster.create("policies", id="no-delete", rules=[rule])


async def step_routed_nowhere(cluster: Cluster) -> None:
    await cluster.step(**SECURE)
    await cluster.create("rules", name="default", jobs=["good"])


async def expired_run(cluster: Cluster) -> None:
    run = await cluster.create("jobs/default/good/trigger")
    execution = run.get("execution_id") or run["id"]
    cluster.api_node.begin(execution)
    cluster.api_node.finish(execution)
    assert cluster.api_node.history.wait_for(cluster.api_node.store.index, 60)
    with cluster.api_node.history.cursor() as db:
        db.execute("UPDATE executions SET recorded_at = TIMESTAMP '2000-01-01'")


async def altered_audit(cluster: Cluster) -> None:
    await cluster.sign_audit()
    with cluster.api_node.history.cursor() as db:
        db.execute("UPDATE audit SET actor = 'eve'")
    await cluster.sign_audit()
    await cluster.job("later")
    await cluster.sign_audit()


def on_one_host(cluster: Cluster) -> None:
    cluster.nodes[1]["address"] = "n0.test:7001"


def policy(**fields: Any) -> Callable[[Cluster], None]:
    fields.setdefault("rules", [HAS_NAME])
    return lambda cluster: cluster.save("policy", "names", **fields)


# fmt: off
violates("login named_callers few_administrators few_run_commands four_eyes",
         "no authentication", "auth.type is none", auth={"type": "none"})
violates("named_callers keys_expire four_eyes", "key in the settings", "deploy", **SETTINGS_KEY)
violates("few_administrators few_run_commands four_eyes keys_expire",
         "API keys", "key:ci0", admin_keys)
violates("few_administrators few_run_commands", "single sign-on users", "ann0", sso_administrators,
         auth=AUTH | {"oidc": SSO | {"roles": {"admin": ["admins"]}}})
violates("four_eyes", "single sign-on group", "group ops",
         auth=AUTH | {"oidc": SSO | {"roles": {"operator": ["ops"]}}})
violates("four_eyes", "API key of a developer", "key:ci",
         lambda c: c.create("keys", name="ci", roles=["developer"], owner="root"))
violates("four_eyes", "team member who writes workflows", "ann", workflow_author)
violates("keys_expire", "expiry in another time zone", "key:late",
         lambda c: c.create("keys", name="late", expires_at=c.in_days(365.25, -12)))

violates("encrypted_api", "API without TLS", "does not use TLS",
         server={"http": {"address": "node.test:8080"}})
violates("sealed_log", "no Raft secret", "secret is not set",
         cluster={"raft": {"peers": ["127.0.0.1:7001"]}})
violates("encrypted_targets", "plain step", "default/flow.bad", lambda c: c.step(**PLAIN))
violates("encrypted_targets", "plain disabled job", "default/bad",
         lambda c: c.job(webhook=PLAIN, enabled=False))
violates("encrypted_targets", "plain status URL", "default/bad", lambda c: c.job(
    guarantee="effect_once", webhook=SECURE | {"status_url": "http://server.test/{execution_id}"}))
violates("encrypted_targets", "certificate without TLS", "default/bad", certificate_without_tls)
violates("encrypted_targets", "plain version beside a canary", "default/bad", plain_canary_base)
violates("encrypted_targets", "plain channel", "channel default/bad",
         lambda c: c.create("channels", name="bad", address=PLAIN["url"]))
violates("encrypted_targets", "plain subscription", "subscription default/bad",
         lambda c: c.create("subscriptions", name="bad", event_types=["order"], **PLAIN))

violates("secrets_apart", "credential in a header", "default/bad",
         lambda c: c.job(webhook=SECURE | {"headers": {"Authorization": "Bearer hunter2"}}))
violates("secrets_apart", "credential in a step", "default/flow.bad",
         lambda c: c.step(method="POST", body='{"password": "hunter2"}', **SECURE))
violates("secrets_apart", "credential in a variable", "default/flow", lambda c: c.create(
    "workflows", name="flow", variables={"db_password": "hunter2"}, nodes={"a": {"type": "join"}}))
violates("secrets_apart", "credential in the inputs of a step", "default/flow",
         lambda c: c.step("job", job="good", inputs={"api_token": "hunter2"}))
violates("secrets_apart", "credential in a SQL parameter", "default/bad", lambda c: c.job(
    dispatch={"type": "sql", "sql": {"url": "postgresql://127.0.0.1/a", "statement": "CALL a(:pw)",
                                     "parameters": {"pw": "hunter2"}}}))

violates("policies_hold", "namespace without a policy", "etl/bad", lambda c: c.job(namespace="etl"))
violates("policies_hold", "policy for no job", "default/good", policy(namespaces=["empty"]))
violates("policies_hold", "policy that only warns", "default/good", policy(action="warn"))
violates("policies_hold", "policy for one hour", "default/good", policy(hours="03:00-04:00"))
violates("policies_hold", "step older than a policy", "default/flow.bad", step_before_policy)

violates("failures_reported", "no channel", "no working", lambda c: c.delete("channel/default/ops"))
violates("failures_reported", "default rule disabled", "default/good",
         lambda c: c.create("rules", name="default", enabled=False))
violates("failures_reported", "default rule without failures", "default/good",
         lambda c: c.create("rules", name="default", on=["alarm"]))
violates("failures_reported", "step without a rule", "default/flow.bad", step_routed_nowhere)
violates("failures_reported", "failed delivery", "default/good", lambda c: c.deliver("refused"))

violates("history_kept", "short retention rule", "after 7 days",
         history={"retention": RETENTION | {"rules": [{"namespace": "etl", "keep": "7d"}]}})
violates("history_ends", "no retention", "indefinitely", history={})
violates("history_ends", "expired run", "have not been deleted: 1", expired_run)
violates("audit_proven", "altered audit log", "audit", altered_audit)
violates("attested restore_tested", "old attestations", "days ago", lambda c: c.attest(-400))
violates("attested restore_tested", "attested in advance", "been attested", lambda c: c.attest(3))
violates("restore_tested", "failing backup", "nightly", lambda c: c.back_up(fault="disk full"))

violates("several_nodes", "node down", "2 of 3", lambda c: c.nodes[2].update(connected=False))
violates("several_nodes", "two nodes on one host", "hosts: 2", on_one_host)
violates("clocks_agree", "wrong clock", "n1", lambda c: c.nodes[1].update(clock_agrees=False))
violates("no_alarm", "alarm", "disk is full", lambda c: c.alarms.append("disk is full"))
# fmt: on
