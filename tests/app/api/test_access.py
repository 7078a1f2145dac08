"""Tests of permissions and tenant isolation on every route."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import httpx
import pytest
from starlette.routing import Route

from app.api.main import describe_app
from app.api.middleware.authenticate import is_open
from app.api.routing import GuardedRoute
from app.auth.scoped.view import VisibleView
from app.features.compliance.frameworks import frameworks
from app.node.current_jobs import CurrentJobs
from engine.guard.access import Access, Grant
from engine.guard.roles import BUILT_IN
from engine.model.incident import AlertKind, Incident
from engine.model.kinds import KINDS
from engine.state.messages.incidents import RecordIncidents
from engine.state.view import View
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.sizes import slow_cases

UNFILTERED_MEMBERS = frozenset(
    {
        *(
            "result_of_request",
            "request_digest",
            "changes",
            "resource_changes",
            "active_key",
            "applied_index",
            "record_change",
        ),
        *("epoch", "leader_node", "now_us", "clock", "set_back", "level", "older_than", "nodes"),
        "replaced_level",
        *("has_earlier_period_open", "has_run_to_recheck", "period_needs"),  # for the scheduler
        "jobs_changed_by_upgrade",  # its alarms are filtered by namespace
        *("has_explicit_defaults", "as_upgraded", "version_as_upgraded", "timezone"),
        "holds_events",
        *("awaits_migration", "is_migrated", "can_take_over", "wait_limit_us"),
        # These give only hashes and step names, of a job that the caller has looked up.
        *("has_working_folders", "folder_commits", "commits_for", "failed_run_commits"),
        *("steps_with_outdated_folder", "steps_with_unkept_files", "retained_layers"),
        *("builds_on_success", "failed_runs_within"),
        # `opened` decrypts a job that the caller already has. Only a node's own tasks use the rest.
        *("opened", "has_unsealed_jobs", "live_versions", "job_ciphertexts"),
        *("calendars", "calendar", "last_import", "latest_import_index", "last_use", "ended_until"),
        *("identity", "identities", "rules"),
        # Like `fires_of`, for a job that the caller has already found:
        *("handover", "calendar_handover", "move_to", "original_time", "stalled_run"),
        *("adoption_of", "runs_after_outage"),
        "released_adoption",  # only for adopting a machine, which needs `admin:cluster`
        *("history_quotas", "weight", "audit_head", "audit_signed", "audit_checks", "voter_ids"),
        *("members", "roster", "voter_count"),
        "erased_at",
        "erasure_scope",
        "names_erased_from_all_logs",
        # only for `RedactRuns`, which needs all namespaces
        *("redactions", "find_quotations", "unredacted_until_us"),
        *(
            "workers",
            "has_workers",
            "worker",
            "silent_workers",
            "stopped_workers",
            "outcome_for_backfill",
            "repair_position",
            "is_occupied",
            "running_repairs",
            "can_advance",
            "streak",
            "is_bound_to_worker",
            "is_event_accepted",
            "evicted_events_index",
        ),
        *(
            "job_completions_index",
            "held_completions",
            "register",
            "locator",
            "residency_violation",
            "residency_hint",
            "run_elsewhere",
            "is_referenced",
        ),
        *("fires", "fires_of", "jobs", "jobs_by_name", "replace_state"),
        *(
            "held_at",
            "holds_between",
            "denial_at",
            "next_run",
            "runs_from",
            "requested_version",
            "version_for_next_run",
        ),
        *("is_step_blocked", "deadlock", "has_queued_runs", "long_waits", "enclosing_runs"),
        *("job_changes", "denial_of_change", "is_active", "delegations"),
        *("gives_way", "why_in_use", "deleted_approvers", "rename_of"),
        *("pauses_for", "failing_jobs", "pending_approvals"),
        *("alerted_index", "worker_restrictions", "begin_command", "sealer", "sensitive_paths"),
    }
)
"""`View` members that need no filter: cluster-wide, public or built on filtered ones."""


ROUTES = [route for route in describe_app().routes if isinstance(route, GuardedRoute)]
NO_CHECK = "00000000-0000-0000-0000-000000000000"
JOB = {
    "name": "mine",
    "namespace": "red",
    "schedule": "@daily",
    "webhook": {"url": "http://127.0.0.1:9/"},
}
PLAIN = {name: value for name, value in JOB.items() if name != "webhook"}
REPORT = {"type": "report", "report": {"kind": "weekly", "namespace": "blue"}}
BLUE, RED = "canary-of-blue", "canary-of-red"


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


def test_every_route_needs_a_permission_or_is_public() -> None:
    for route in describe_app().routes:
        assert isinstance(route, Route)
        if not isinstance(route, GuardedRoute):
            assert is_open(route.path_format), route.path_format


@pytest.mark.slow
async def test_every_route_needs_a_key_and_a_403_names_the_permission(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    role = "worker"  # test_roles.py calls every route with the other roles
    _, client = pair
    headers = await issue_key(client, role, [role], "default", "demo")
    access = Access([Grant(BUILT_IN[role].permissions)])
    for route in ROUTES:
        (method,) = route.methods - {"HEAD"}
        if route.path_format == "/api/v1/events":  # the stream never ends
            continue
        path = route.path_format.replace("{code}", NO_CHECK).replace("{number}", "1")
        path = re.sub(r"\{\w+\}", "none", path)
        response = await client.request(method, path, headers=headers)
        needs = route.needs
        is_allowed = not needs or (access.namespaces_with(needs) and not route.is_cluster_wide)
        context = (
            f"{role} {method} {path} needs {needs!r}: {response.status_code} {response.text[:200]}"
        )
        if is_allowed:
            assert response.status_code not in (401, 403) or "permission" not in response.text, (
                context
            )
        else:
            assert response.status_code == 403, context
            assert needs in response.text, context
        if not is_open(route.path_format):
            assert (await client.request(method, path)).status_code == 401, context


def test_scoped_view_filters_or_explicitly_shares_every_member() -> None:
    public = {name for name in dir(View) if not name.startswith("_")}
    assert public <= set(vars(VisibleView)) | UNFILTERED_MEMBERS
    assert not UNFILTERED_MEMBERS & set(vars(VisibleView))


async def plant(
    api_node: ApiNode, client: httpx.AsyncClient, namespace: str, canary: str
) -> dict[str, str]:
    """Put a marker in every kind of resource of a namespace, and return the created IDs."""
    root, scope = bearer(ADMIN), {"namespace": namespace}

    async def made(path: str, body: dict[str, object], **how: object) -> dict[str, object]:
        response = await client.post(path, json=body, headers=root, **how)
        assert response.is_success, response.text
        return response.json()["data"]

    job = await made(
        "/api/v1/jobs",
        {
            "name": f"job-{canary}",
            "namespace": namespace,
            "description": canary,
            "schedule": "* * * * *",
            "webhook": {"url": f"http://127.0.0.1:9/{canary}", "body": canary},
            "tags": {"about": canary},
        },
    )
    run = await made(f"/api/v1/jobs/{job['id']}/trigger", {})
    api_node.begin(run["id"])
    api_node.finish(run["id"])
    waiting = await made(f"/api/v1/jobs/{job['id']}/trigger", {})
    pause = await made("/api/v1/pauses", {"scope": f"job:{job['id']}", "note": canary, "for": "1h"})
    policy = {"rules": [{"message": canary}], "namespaces": [namespace], "action": "warn"}
    until = {"until": "2200-01-01T00:00:00Z", "policy": f"p-{canary}"}
    for plural, body in {
        "policies": policy | {"name": canary, "description": canary},
        "teams": {"title": canary, "namespaces": [namespace]},
        "users": {"title": canary},
        "keys": {"description": canary, "namespaces": [namespace]},
        "roles": {"description": canary},
        "holds": {"reason": canary, "namespaces": [namespace]},
        "attestations": {"deed": "restore", "done_on": "2026-12-01", "evidence": canary},
        "chats": {"service": "slack", "secret": canary, "description": canary},
    }.items():
        identity = "id" if plural == "policies" else "name"
        await made(f"/api/v1/{plural}", body | {identity: f"{plural[0]}-{canary}"})
    for plural, body in {
        "secrets": {"value": canary},
        "channels": {"address": f"https://{canary}.test/hook"},
        "rules": {"jobs": [f"{namespace}/{canary}"]},
        "rotas": {"channels": [f"c-{canary}"], "since": "2026-01-01"},
        "semaphores": {"description": canary},
        "exceptions": until | {"about": [canary], "reason": canary, "owner": canary},
    }.items():
        await made(f"/api/v1/{plural}", scope | body | {"name": f"{plural[0]}-{canary}"})
    await made("/api/v1/namespaces", {"name": namespace, "description": canary, "title": canary})
    await made("/api/v1/queries", scope | {"name": f"q-{canary}", "sql": "SELECT 1"})
    shared = await made(
        "/api/v1/jobs",
        JOB
        | {"name": f"shared-{canary}", "namespace": namespace, "concurrency": "allow"}
        | {"semaphores": [f"s-{canary}"]},
    )
    for _ in range(2):  # one run holds the permit and the other waits for it
        api_node.begin((await made(f"/api/v1/jobs/{shared['id']}/trigger", {}))["id"])
    incident = Incident(
        id=f"inc_{namespace}",
        key=canary,
        kind=AlertKind.FAILED,
        title=canary,
        cause=canary,
        opened_us=1,
        last_us=1,
        jobs=(job["id"],),
        jobs_total=1,
    )
    api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(incident,)))
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    return {
        "job": job["id"],
        "run": run["id"],
        "open": waiting["id"],
        "pause": pause["id"],
        "incident": incident.id,
    }


def paths(ids: dict[str, str], canary: str, namespace: str) -> Iterator[str]:
    """Yield every GET path, filled in with another tenant's resources."""
    names = {
        "ref": (ids["job"], f"{namespace}/job-{canary}"),
        "incident_id": (ids["incident"],),
        "framework": tuple(frameworks()),
        "kind": ("weekly",),
        "execution_id": (ids["run"], ids["open"]),
        "other": (ids["open"],),
        "name": (f"q-{canary}",),
    }
    for route in ROUTES:
        if "GET" not in route.methods or route.path_format == "/api/v1/events":
            continue
        candidates = [route.path_format]
        for kind in KINDS.values():
            if candidates[0].startswith(f"/api/v1/{kind.plural}/{{ref}}"):
                resource_name = (
                    namespace if kind.name == "namespace" else f"{kind.plural[0]}-{canary}"
                )
                ref = resource_name if kind.is_global else f"{namespace}/{resource_name}"
                candidates = [candidates[0].replace("{ref}", ref)]
        for name in re.findall(r"\{(\w+)\}", route.path_format):
            candidates = [
                candidate.replace(f"{{{name}}}", value)
                for candidate in candidates
                for value in names.get(name, ("1",))
            ]
        yield from candidates


@pytest.mark.slow
async def test_tenants_never_see_each_others_data(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    blue = await plant(api_node, client, "blue", BLUE)
    await plant(api_node, client, "red", RED)
    red = await issue_key(client, "red", ["admin"], "red")
    params = {"/api/v1/search": {"q": "canary"}, "/api/v1/auth/can-i": {"permission": "job:read"}}
    own_count = 0
    for path in paths(blue, BLUE, "blue"):
        response = await client.get(path, headers=red, params=params.get(path))
        body = response.text.replace(path, "")
        assert not re.search(f"(?<!/){BLUE}(?!')", body) or response.status_code == 404, (
            f"{path}: {body[:3000]}"
        )
        own_count += RED in response.text
    assert own_count > 10
    for path in (f"/api/v1/jobs/{blue['job']}", f"/api/v1/jobs/blue/job-{BLUE}"):
        assert (await client.get(path, headers=red)).status_code == 404


async def test_other_tenants_resources_cannot_be_changed_or_guessed(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    blue = await plant(api_node, client, "blue", BLUE)
    red = await issue_key(client, "red", ["admin"], "red")
    job, location = f"/api/v1/jobs/{blue['job']}", {"namespace": "blue", "name": f"s-{BLUE}"}
    secret = {"kind": "secret", "value": BLUE, **location}
    for method, path, body in (
        ("DELETE", job, None),
        ("PATCH", job, {"description": "mine"}),
        ("POST", f"{job}/trigger", None),
        ("POST", f"{job}/disable", None),
        ("POST", f"/api/v1/executions/{blue['open']}/cancel", None),
        ("POST", f"/api/v1/executions/{blue['run']}/replay", None),
        ("DELETE", f"/api/v1/pauses/{blue['pause']}", None),
        ("POST", "/api/v1/pauses", {"scope": f"job:{blue['job']}", "for": "1h"}),
        ("POST", "/api/v1/pauses", {"scope": "all", "for": "1h"}),
        ("DELETE", f"/api/v1/secrets/blue/s-{BLUE}", None),
        ("POST", "/api/v1/apply", {"documents": [secret]}),
        ("POST", "/api/v1/apply?dry_run=true", {"documents": [secret]}),
        ("POST", "/api/v1/jobs", JOB | {"namespace": "blue"}),
        ("POST", "/api/v1/jobs", JOB | {"webhook": {"url": f"http://a/${{secret:blue/s-{BLUE}}}"}}),
        ("POST", "/api/v1/jobs", {**PLAIN, "dispatch": REPORT}),
        ("POST", "/api/v1/rules", {"name": "all", "namespace": "red", "jobs": ["*/*"]}),
        ("POST", "/api/v1/users", {"name": "me", "roles": ["admin"]}),
    ):
        response = await client.request(method, path, json=body, headers=red)
        assert response.status_code in (403, 404), f"{method} {path}: {response.text}"
    assert (await client.get(job, headers=bearer(ADMIN))).json()["data"]["version"] == 1
    created = await client.post("/api/v1/jobs", json=JOB, headers=red)
    assert created.status_code == 201, created.text


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT * FROM executions",
        *slow_cases(
            "SELECT * FROM attempts a JOIN executions e ON a.execution_id = e.id",
            "SELECT max(job_name) FROM executions",
            "SELECT count(DISTINCT namespace) FROM executions",
            "SELECT * FROM job_versions",
            "SELECT * FROM jobs",
            "SELECT * FROM steps",
            "SELECT * FROM audit",
            "SELECT * FROM resource_versions",
            "SELECT config FROM resource_versions WHERE kind = 'rule'",
            "SELECT job_name::INT FROM executions",
            "SELECT 1 FROM executions WHERE namespace = 'blue' AND url::INT > 0",
            "SELECT 1 FROM jobs WHERE CASE WHEN namespace = 'blue' THEN error(name) ELSE true END",
        ),
    ],
)
async def test_sql_does_not_expose_other_tenants(
    pair: tuple[ApiNode, httpx.AsyncClient], sql: str
) -> None:
    api_node, client = pair
    blue = await plant(api_node, client, "blue", BLUE)
    api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))
    api_node.export()
    red = await issue_key(client, "red", ["viewer"], "red")
    visible, hidden = [
        (await client.post("/api/v1/sql", json={"sql": sql}, headers=headers)).text
        for headers in (bearer(ADMIN), red)
    ]
    assert any(marker in visible for marker in (BLUE, blue["job"], '"blue"', "[1]"))
    assert not any(marker in hidden for marker in (BLUE, blue["job"], '"blue"', "[1]")), hidden


@pytest.mark.slow
async def test_a_streamed_result_has_only_the_rows_that_the_caller_may_see(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    await plant(api_node, client, "blue", BLUE)
    api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))
    api_node.export()
    red = await issue_key(client, "red", ["viewer"], "red")
    for table in ("executions", "attempts", "jobs"):
        body = {"sql": f"SELECT namespace FROM {table} LEFT JOIN (FROM steps LIMIT 1) ON true"}
        for headers, is_visible in ((bearer(ADMIN), True), (red, False)):
            accept = headers | {"Accept": "text/csv"}
            response = await client.post("/api/v1/sql", json=body, headers=accept)
            assert (response.status_code, "blue" in response.text) == (200, is_visible)


@pytest.mark.slow
async def test_a_query_report_has_only_the_rows_that_the_caller_may_see(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    await plant(api_node, client, "blue", BLUE)
    api_node.export()
    red = await issue_key(client, "red", ["viewer"], "red")
    body = {"sql": "SELECT job_name FROM executions", "format": "html"}
    for headers, is_visible in ((bearer(ADMIN), True), (red, False)):
        response = await client.post("/api/v1/sql/report", json=body, headers=headers)
        assert (response.status_code, BLUE in response.text) == (200, is_visible)
