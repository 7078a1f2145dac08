"""Tests that a team's selectors mean its own namespace, and that its limits affect no other."""

from __future__ import annotations

import asyncio
import threading
from contextlib import ExitStack, contextmanager
from functools import partial

import anyio
import pytest

from app.features.notifications.rules import rules_of
from app.features.triggers import internal_events
from app.features.triggers import writes as trigger_writes
from app.features.triggers.internal_events import InternalEventReader
from app.features.triggers.writes import EventWrites
from engine.core import limits
from engine.core.limits.limit import Limit, Scope
from engine.core.memory_budget import BUDGET
from engine.core.supervisor import spawn
from engine.guard.delegation import is_job_takeover
from engine.guard.namespace_set import NamespaceSet
from engine.model.incident import AlertKind
from engine.model.ownership import Ownership
from engine.state.levels import rules_at
from engine.state.migrations.stored_jobs import mark_stored_rules
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.cluster import wait_for
from tests.kit.engine.caps import CASES as STATE_CASES
from tests.kit.features.triggers import start_due_batches

TAGS = {"team": "data"}
CHANNEL = "http://127.0.0.1:9/pager"
JOB = {"schedule": "@yearly", "concurrency": "allow", "webhook": {"url": "http://127.0.0.1:9"}}


class Teams:
    """The namespaces `a` and `b` each have an operator, and a job called `backup`."""

    def __init__(self, api_node, client):
        self.api_node, self.client, self.view = api_node, client, api_node.store.view
        self.keys = {"root": bearer(ADMIN)}

    async def call(self, by, path, body=None, method="POST"):
        headers = self.keys[by]
        return await self.client.request(method, f"/api/v1/{path}", json=body, headers=headers)

    async def ok(self, by, path, body=None, method="POST"):
        response = await self.call(by, path, body, method)
        assert response.is_success, response.text
        return response.json()["data"]

    async def select(self, by, accept="application/json"):
        headers = self.keys[by] | {"Accept": accept}
        return await self.client.post("/api/v1/sql", json={"sql": "SELECT 4242"}, headers=headers)

    def covered(self, name):
        """Return the namespaces whose job an alert rule covers."""
        (rule,) = [rule for rule in rules_of(self.view) if rule.key == f"rule/{name}"]
        return "".join(team for team in "ab" if rule.covers(self.view.job(f"{team}/backup")))

    def waiting(self):
        return sorted(batch.trigger.split("/")[1] for batch in self.view.event_batches())


@pytest.fixture
async def teams(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        teams = Teams(api_node, client)
        for name in ("a", "b", "ab"):
            teams.keys[name] = await issue_key(client, name, ["operator"], *name)
        for team in "ab":
            await teams.ok(team, "jobs", JOB | {"name": "backup", "namespace": team, "tags": TAGS})
        yield teams


async def test_alert_rules_cover_their_namespace_unless_an_administrator_widens_them(teams):
    for number, selectors in enumerate(({"jobs": ["backup"]}, {"tags": ["team:data"]}, {})):
        own = {"kind": "rule", "name": f"own{number}", "namespace": "b"} | selectors
        assert (await teams.ok("b", "rules", own))["namespaces"] == ["b"]
        await teams.ok("root", f"rules/b/own{number}", own, "PUT")
        assert teams.covered(f"b/own{number}") == "b"
        shared = own | {"name": f"all{number}"}
        await teams.ok("root", "rules", shared | {"namespaces": []})
        await teams.ok("root", f"rules/b/all{number}", shared, "PUT")
        assert (await teams.call("b", f"rules/b/all{number}", shared, "PUT")).status_code == 403
        assert teams.covered(f"b/all{number}") == "ab"
    await teams.ok("root", "rules/b/own2", own | {"namespaces": []}, "PUT")
    assert teams.covered("b/own2") == "ab"
    for selectors in ({"jobs": ["backup", "a/*"]}, {"jobs": ["*/backup"]}, {"namespaces": ["a"]}):
        response = await teams.call("b", "rules", {"name": "x", "namespace": "b"} | selectors)
        assert response.status_code == 403


@pytest.fixture
async def bea(teams):
    """Adds the caller `bea`, who is a viewer in all namespaces and an operator in `b`."""
    await teams.ok("root", "users", {"name": "bea", "roles": ["viewer"]})
    team = {"name": "b", "namespaces": ["b"], "members": {"bea": "operator"}}
    await teams.ok("root", "teams", team)
    key = await teams.ok("root", "keys", {"name": "beas", "owner": "bea"})
    teams.keys["bea"] = bearer(key["secret"])


async def test_the_rule_of_a_team_that_reads_everything_covers_what_it_names(teams, bea):
    await teams.ok("b", "channels", {"name": "pager", "namespace": "b", "address": CHANNEL})
    await teams.ok("root", "rules", {"name": "default"})

    async def save(name, by="bea", **fields):
        rule = {"kind": "rule", "name": name, "namespace": "b", "channels": ["pager"]} | fields
        response = await teams.call(by, "apply", {"documents": [rule]})
        assert response.is_success, response.text
        return teams.covered(f"b/{name}"), response.headers.get("X-Chronos-Warnings", "")

    for _ in range(2):
        covered, warning = await save("tagged", tags=["team:data"])
        assert covered == "b"
        assert "only the jobs of b" in warning
    assert await save("explicit", tags=["team:data"], namespaces=["b"]) == ("b", "")
    assert await save("named", jobs=["a/backup"]) == ("a", "")
    assert await save("teams", by="b", jobs=["backup"]) == ("b", "")
    for name, by, fields in (
        ("teams", "bea", {"jobs": ["backup"]}),  # keeps its stored scope
        ("outputs", "bea", {"jobs": ["backup"], "on": ["succeeded"]}),
        ("plain", "bea", {}),
    ):
        covered, warning = await save(name, by, **fields)
        assert covered == "b"
        assert "only the jobs of b" in warning
    await save("alarms", on=["alarm"], namespaces=["*"])
    (rule,) = [rule for rule in rules_of(teams.view) if rule.key == "rule/b/alarms"]
    assert rule.spec.covers_namespace("")
    assert rule.may_notify("channel/b/pager", "")


async def test_a_rule_of_0_1_2_keeps_paging_for_all_teams_if_it_has_an_owner(teams):
    await teams.ok("b", "channels", {"name": "pager", "namespace": "b", "address": CHANNEL})
    rule = {"name": "all", "namespace": "b", "channels": ["pager"]}
    await teams.ok("root", "rules", rule | {"namespaces": []})
    state = teams.view._state
    for level, covered in ((5, "b"), (4, "ab")):
        mark_stored_rules(state, rules_at(level))
        assert teams.covered("b/all") == covered
    assert (await teams.call("b", "rules/b/all", rule | {"after": 2}, "PUT")).status_code == 403
    edited = await teams.call("root", "rules/b/all", rule | {"after": 2}, "PUT")
    assert edited.is_success
    assert teams.covered("b/all") == "ab"
    state.ownerships["rule/b/all"] = Ownership(owner="")
    assert teams.covered("b/all") == "b"


async def test_the_report_of_a_team_that_reads_everything_covers_its_namespace(teams, bea):
    await teams.ok("b", "channels", {"name": "pager", "namespace": "b", "address": CHANNEL})
    for name, fields in (("plain", {}), ("sent", {"channel": "pager"})):
        dispatch = {"type": "report", "report": {"kind": "weekly"} | fields}
        job = {"name": name, "namespace": "b", "schedule": "@daily", "dispatch": dispatch}
        response = await teams.call("bea", "jobs", job)
        assert teams.view.job(f"b/{name}").spec.report.scope == "b"
        assert "only the jobs of b" in response.headers["X-Chronos-Warnings"]


async def test_only_a_report_in_the_namespace_default_covers_all_namespaces(teams):
    await teams.ok("root", "channels", {"name": "pager", "address": CHANNEL})
    dispatch = {"type": "report", "report": {"kind": "weekly", "channel": "pager"}}
    for namespace, scope in (("b", "b"), ("default", "")):
        job = {"name": "r", "namespace": namespace, "schedule": "@daily", "dispatch": dispatch}
        await teams.ok("root", "jobs", job)
        assert teams.view.job(f"{namespace}/r").spec.report.scope == scope


async def test_a_team_that_reads_everything_takes_no_alerts_from_another(teams, bea):
    await teams.ok("root", "rules", {"name": "default"})

    def left_to_default():
        (rule,) = [rule for rule in rules_of(teams.view) if rule.key == "rule/default/default"]
        jobs = (teams.view.job(f"{team}/backup") for team in "ab")
        return "".join(job.namespace for job in jobs if rule.applies_to(job, AlertKind.FAILED))

    for name, jobs, covered in (("own", ["backup"], "b"), ("other", ["a/backup"], "a")):
        await teams.ok("bea", "rules", {"name": name, "namespace": "b", "jobs": jobs})
        assert (teams.covered(f"b/{name}"), left_to_default()) == (covered, "a")
    await teams.ok("bea", "rules", {"name": "all", "namespace": "b", "jobs": ["*/backup"]})
    assert (teams.covered("b/all"), left_to_default()) == ("ab", "a")
    await teams.ok("bea", "rules", {"name": "later", "namespace": "b"})
    await teams.ok("bea", "rules/b/later", {"jobs": ["backup"]}, "PATCH")
    assert (teams.covered("b/later"), left_to_default()) == ("b", "a")
    for name in ("own", "all"):
        widened = await teams.call("bea", f"rules/b/{name}", {"namespaces": []}, "PATCH")
        assert widened.status_code == 403
    for wide in ({"jobs": ["*/backup"]}, {"namespaces": ["*"]}):
        rule = {"name": "wide", "namespace": "b"} | wide
        assert (await teams.call("b", "rules", rule)).status_code == 403
    earlier = {"name": "earlier", "namespace": "b", "jobs": ["backup"]}
    await teams.ok("root", "rules", earlier | {"namespaces": []})  # stored as releases store it
    await teams.ok("bea", "rules/b/earlier", earlier, "PUT")
    assert (teams.covered("b/earlier"), left_to_default()) == ("ab", "")

    assert (await teams.ok("bea", "pauses", {"scope": "tag:team:data"}))["namespace"] == "b"


async def test_an_explicit_scope_is_stored_or_refused_and_an_omitted_one_is_kept(teams):
    async def roll_back(path):
        assert teams.api_node.history.wait_for(teams.api_node.store.index, 60)
        await teams.ok("root", path)

    path = "rules/b/r"
    rule = {"name": "r", "namespace": "b", "jobs": ["backup"], "namespaces": []}
    await teams.ok("root", "rules", rule)
    for empty in (None, []):
        await teams.ok("root", path, {"namespaces": ["b"]}, "PATCH")
        assert (await teams.call("b", path, {"namespaces": empty}, "PATCH")).status_code == 403
        assert (await teams.ok("root", path, {"after": 2}, "PATCH"))["namespaces"] == ["b"]
        assert (await teams.ok("root", path, {"namespaces": empty}, "PATCH"))["namespaces"] == []
    await teams.ok("root", path, {"namespaces": ["b"]}, "PATCH")
    await roll_back(f"{path}/-/rollback/1")
    assert teams.covered("b/r") == "ab"

    def report(**fields):
        return {"dispatch": {"type": "report", "report": {"kind": "weekly"} | fields}}

    path, job = "jobs/b/weekly", {"name": "weekly", "namespace": "b", "schedule": "@daily"}
    await teams.ok("b", "jobs", job | report())
    await teams.ok("root", "apply", {"documents": [{"kind": "job"} | job | report()]})
    assert teams.view.job("b/weekly").version == 1
    for empty in (None, ""):
        assert (await teams.call("b", path, report(namespace=empty), "PATCH")).status_code == 403
        await teams.ok("root", path, report(namespace=empty), "PATCH")
        assert teams.view.job("b/weekly").spec.report.scope == ""
        await teams.ok("root", path, report(namespace="b"), "PATCH")
    await roll_back(f"jobs/{teams.view.job('b/weekly').id}/rollback/2")
    assert teams.view.job("b/weekly").spec.report.scope == ""


async def test_report_jobs_and_tag_pauses_cover_the_namespace_of_a_team(teams):
    for by, filters, scope in (("b", {}, "b"), ("b", {"tags": TAGS}, "b"), ("root", {}, "b")):
        dispatch = {"type": "report", "report": {"kind": "weekly"} | filters}
        name = f"{by}{len(filters)}"
        job = {"name": name, "namespace": "b", "schedule": "@daily", "dispatch": dispatch}
        await teams.ok(by, "jobs", job)
        assert (await teams.ok(by, f"jobs/b/{name}", job, "PUT"))["version"] == 1
        assert teams.view.job(f"b/{name}").spec.report.scope == scope

    tag = {"scope": "tag:team:data"}
    pause = await teams.ok("b", "pauses", tag)
    paused = [
        (await teams.ok(team, f"jobs/{team}/backup", method="GET"))["paused"] for team in "ab"
    ]
    assert (pause["namespace"], paused) == ("b", [None, pause])
    assert (await teams.ok("a", "pauses", method="GET"))["pauses"] == []
    assert (await teams.call("a", f"pauses/{pause['id']}", method="DELETE")).status_code == 403
    await teams.ok("b", f"pauses/{pause['id']}", method="DELETE")
    assert (await teams.call("b", "pauses", tag | {"namespace": "a"})).status_code == 403
    assert (await teams.call("ab", "pauses", tag)).status_code == 400
    assert (await teams.ok("ab", "pauses", tag | {"namespace": "a"}))["namespace"] == "a"
    assert (await teams.ok("root", "pauses", tag))["namespace"] == ""


async def test_a_full_backlog_refuses_only_the_events_of_its_namespace(teams, set_limit):
    set_limit("WAITING_EVENT_RUNS", 3)
    for team in "ab":
        await teams.ok(team, "triggers", {"name": "orders", "namespace": team, "job": "backup"})

    def send(by, *ids):
        return teams.call(by, "events", [{"id": id_, "source": "/", "type": "x"} for id_ in ids])

    await send("b", "1", "2", "3")
    own, other, both = await asyncio.gather(send("b", "4"), send("a", "5"), send("ab", "6"))
    assert [response.status_code for response in (own, other, both)] == [429, 202, 429]
    assert "b/orders" in own.text
    assert "other namespaces accepted" in both.text
    assert teams.waiting() == [*"aabbb"]
    start_due_batches(teams.api_node)
    assert (await send("ab", "6")).status_code == 202
    assert teams.waiting() == ["b"]


async def test_job_chains_wait_only_in_a_full_namespace_and_survive_a_new_leader(
    teams, monkeypatch, set_limit
):
    monkeypatch.setattr(internal_events, "EDIT_LOOKBACK_US", 1)
    set_limit("WAITING_EVENT_RUNS", 1)
    api_node, types = teams.api_node, ["chronos.job.succeeded"]
    for team in "ab":
        trigger = {"name": "next", "namespace": team, "job": "backup", "event_types": types}
        await teams.ok(team, "triggers", trigger)

    def new_leader():
        return InternalEventReader(
            "n", api_node.store, api_node.history, api_node.gate.writer(EventWrites)
        )

    reader = new_leader()
    for team in "bba":
        await teams.ok(team, f"jobs/{team}/backup/trigger")
        (run,) = teams.view.open_executions()
        api_node.begin(run.id)
        api_node.finish(run.id)
        assert api_node.history.wait_for(api_node.store.index, 60)
        await reader.forward_events()
    await reader.catch_up("b")
    assert teams.waiting() == ["a", "b"]
    start_due_batches(api_node)
    await teams.ok("b", "triggers/b/next", {"description": "edited"}, "PATCH")
    await teams.ok("b", "triggers", trigger | {"name": "later"})  # gets no earlier event
    set_limit("WAITING_EVENT_RUNS", 10)
    reader = new_leader()
    reader.restore_positions()
    await reader.catch_up("b")
    assert teams.waiting() == ["b"]


async def test_a_slow_filter_delays_only_its_own_teams_job_chains(teams, monkeypatch):
    api_node, released, match = teams.api_node, threading.Event(), trigger_writes.match_trigger

    def match_slowly_in_b(listener, *arguments):
        if listener.resource.namespace == "b":
            released.wait(60)
        return match(listener, *arguments)

    async def wait_until_waiting(namespaces):
        async with asyncio.timeout(50):
            while teams.waiting() != namespaces:  # noqa: ASYNC110
                await asyncio.sleep(0.01)

    monkeypatch.setattr(trigger_writes, "match_trigger", match_slowly_in_b)
    monkeypatch.setattr(internal_events, "POLL_INTERVAL_S", 0.01)
    monkeypatch.setattr(internal_events, "OFFER_TIMEOUT_S", 0.05)
    reader = InternalEventReader(
        "n", api_node.store, api_node.history, api_node.gate.writer(EventWrites)
    )
    task = spawn("internal events", reader.run)
    try:
        for team in "ba":
            trigger = {"name": "next", "job": "backup", "event_types": ["chronos.job.succeeded"]}
            await teams.ok(team, "triggers", trigger | {"namespace": team})
            await teams.ok(team, f"jobs/{team}/backup/trigger")
            (run,) = teams.view.open_executions()
            api_node.begin(run.id)
            api_node.finish(run.id)
        await wait_until_waiting(["a"])
        released.set()
        await wait_until_waiting(["a", "b"])
    finally:
        released.set()
        task.cancel()
        await asyncio.wait([task])


async def test_only_the_team_above_its_event_rate_waits(teams, set_limit):
    set_limit("EVENT_RATE", 100)
    sending = {}
    for team, data in (("b", "x" * 100_000), ("a", "")):
        await teams.ok(team, "triggers", {"name": "t", "namespace": team, "job": "backup"})
        event = {"id": "1", "source": "/", "type": "x", "data": data}
        sending[team] = spawn("sender", partial(teams.call, team, "events", event), may_return=True)
    await sending["a"]
    assert (teams.waiting(), sending["b"].done()) == (["a"], False)
    sending["b"].cancel()
    await asyncio.wait(sending.values())


async def test_teams_can_save_queries_under_the_same_name(teams):
    for team in "ab":
        query = {"name": "q", "namespace": team, "sql": f"SELECT '{team}'"}
        await teams.ok(team, "queries", query)
    for team in "ab":
        assert (await teams.ok(team, "queries/q", method="GET"))["sql"] == f"SELECT '{team}'"


@contextmanager
def occupied_by_b(workers):
    team = NamespaceSet(frozenset("b"))
    with ExitStack() as stack:
        for _ in range(BUDGET.parallelism):
            stack.enter_context(BUDGET.reserve(team, workers.workload, 0))
        yield


async def exceed_streamed_exports(teams, monkeypatch, set_limit):
    workers = teams.api_node.services.sandbox._stream_workers
    monkeypatch.setattr(workers, "queue_seconds_max", -60)
    with occupied_by_b(workers):
        return await teams.select("b", "text/csv"), await teams.select("a", "text/csv")


async def exceed_waiting_queries(teams, monkeypatch, set_limit):
    set_limit("WAITING_QUERIES", 1)
    anyio.to_thread.current_default_thread_limiter().total_tokens = 1
    workers = teams.api_node.services.sandbox._query_workers
    with occupied_by_b(workers):
        waiting = asyncio.gather(teams.select("b"), teams.select("a"))
        await asyncio.to_thread(wait_for, lambda: len(BUDGET._waiting) == 2)
        refused = await teams.select("b")
    own, other = await waiting
    assert own.is_success
    return refused, other


async def test_only_new_work_of_the_team_over_its_memory_share_is_refused(teams, monkeypatch):
    start = partial(teams.client.post, "/api/v1/jobs/b/backup/trigger")
    repeatable = teams.keys["b"] | {"Idempotency-Key": "first"}
    assert (await start(headers=repeatable)).is_success
    trigger = {"name": "t", "namespace": "b", "job": "backup", "event_types": ["order"]}
    await teams.ok("b", "triggers", trigger)
    monkeypatch.setattr(BUDGET, "held", lambda: {"b": BUDGET.size})
    monkeypatch.setattr(BUDGET, "_refused_at", {})
    for path, body in (("jobs/b/backup/trigger", None), ("events", {"type": "order", "data": {}})):
        refused = await teams.call("b", path, body)
        assert "b has used its share" in refused.text
        assert (refused.status_code, refused.headers["Retry-After"]) == (429, "1")
    assert (await start(headers=repeatable)).is_success
    await teams.ok("a", "jobs/a/backup/trigger")


@pytest.mark.parametrize(
    ("exceed", "reason"),
    [
        (exceed_streamed_exports, "processes for this kind of work"),
        (exceed_waiting_queries, "1 waiting queries"),
    ],
)
async def test_only_the_team_at_a_sql_limit_is_refused(
    teams, monkeypatch, set_limit, exceed, reason
):
    own, other = await exceed(teams, monkeypatch, set_limit)
    assert (own.status_code, own.headers["Retry-After"]) == (429, "1")
    assert reason in own.text
    assert other.is_success
    assert "4242" in other.text


@pytest.mark.parametrize(
    "name",
    [
        name
        for name, row in vars(limits).items()
        if isinstance(row, Limit) and row.scope is Scope.NAMESPACE
    ],
)
def test_a_case_exceeds_each_limit_of_a_namespace(name):
    assert name in {
        "EVENT_RATE",
        "REPAIRS",
        "WAITING_QUERIES",
        *(case[0] for case in STATE_CASES),
    }


async def test_each_team_sees_its_part_of_a_repair_and_learns_that_another_remains(teams):
    await teams.ok(
        "root", "jobs/b/backup", {"dependencies": ["a/backup"], "enabled": True}, "PATCH"
    )
    request = {"jobs": ["a/backup"], "since": "2024-01-01", "until": "2024-01-02", "which": "all"}
    request |= {"downstream": True, "note": "for both teams"}
    previewed = await teams.call("a", "repairs?dry_run=true", request)
    assert "dependents in another namespace" in str(previewed.headers)

    path = f"repairs/{(await teams.ok('root', 'repairs', request))['id']}"
    for team in "ab":
        seen = await teams.ok(team, path, method="GET")
        assert ([item["job"] for item in seen["items"]], seen["note"]) == ([f"{team}/backup"], "")
        assert (await teams.call(team, path, method="DELETE")).status_code == 403


async def test_an_edit_cannot_take_days_from_a_follower_of_another_team(teams):
    daily = JOB | {"schedule": "@daily", "covers": "previous-day", "enabled": True}
    await teams.ok("a", "jobs", daily | {"name": "extract", "namespace": "a"})
    follower = {"name": "report", "namespace": "b", "url": CHANNEL, "dependencies": ["a/extract"]}
    await teams.ok("ab", "jobs", follower)
    await teams.ok("a", "jobs/a/extract", {"schedule": "0 5 * * *"}, "PATCH")
    weekly = {"schedule": "0 2 * * MON", "covers": "previous-week"}
    for patch in ({"schedule": "@weekly"}, {"schedule": "@manually"}, {"covers": None}, weekly):
        refused = await teams.call("a", "jobs/a/extract", patch, "PATCH")
        assert "a dependent that you may not edit" in refused.text
        assert "report" not in refused.text
    await teams.ok("ab", "jobs/a/extract", {"schedule": "@weekly"}, "PATCH")


async def test_waiting_for_another_team_gives_an_editor_none_of_its_results(teams):
    follower = {"name": "report", "namespace": "b", "url": CHANNEL, "dependencies": ["a/backup"]}
    await teams.ok("ab", "jobs", follower)
    await teams.ok("b", "jobs/b/report", {"webhook": {"url": f"{CHANNEL}/other"}}, "PATCH")

    reading = {"webhook": {"url": CHANNEL + '?n=${{ run.upstream["a/backup"].outputs.n }}'}}
    refused = await teams.call("b", "jobs/b/report", reading, "PATCH")
    assert "execution:read in the namespace a" in refused.text
    before = teams.view.job("b/report").spec
    await teams.ok("root", "jobs/b/report", reading, "PATCH")
    after = teams.view.job("b/report").spec
    assert is_job_takeover(after, before)
    assert not is_job_takeover(after, before, counts_upstream=False), "as earlier releases decided"
    await teams.ok("b", "jobs/b/report", {"description": "Sends the total."}, "PATCH")


async def test_a_blocked_rename_does_not_blame_a_dependent_that_would_follow_it(teams):
    for team in "ab":
        dependent = JOB | {"name": "report", "namespace": team, "dependencies": ["a/backup"]}
        await teams.ok("ab", "jobs", dependent)
    refused = await teams.call("a", "jobs/a/backup", {"name": "dump"}, "PATCH")
    assert "jobs or resources that you may not see" in refused.text
