"""Tests that every interface shows the same health, on a real node without channels."""

import json
import re

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.main import app
from app.features.assistant.questions.planner import plan_question
from tests.kit.access import ADMIN, bearer
from tests.kit.chats import SECRET, from_slack, reply_text, slash_command_body
from tests.kit.cluster import Cluster, wait_for
from tests.kit.features.questions import CATALOG, NOW

pytestmark = pytest.mark.cluster
HEALTH = {
    "fine": "healthy",
    "repaired": "healthy",
    "broken": "failing",
    "halted": "failing",
    "silent": "missed",
    "gated": "waiting_for_approval",
    "resting": "paused",
    "retired": "disabled",
}
FAILING = {"broken", "halted", "silent"}


def call(node, path, body=None, *, method="", key=ADMIN):
    method = method or ("GET" if body is None else "POST")
    return node.request(method, f"/api/v1/{path}", json=body, headers=bearer(key))


def health_of(jobs):
    return {job["name"]: job["health"] for job in jobs}


def sql_health(node, key=ADMIN):
    return dict(call(node, "sql", {"sql": "SELECT name, health FROM jobs"}, key=key)["rows"])


def create_jobs(node):
    def run_once(name, status, **fields):
        job = {"name": name, "schedule": "@at 2099-01-01T00:00:00Z", "enabled": True}
        webhook = {"url": f"{node.url}/live", "success_codes": [status]}
        call(node, "jobs", job | {"webhook": webhook, "retry_policy": {"max_attempts": 1}} | fields)
        run = call(node, f"jobs/default/{name}/trigger", {})["id"]
        wait_for(lambda: call(node, f"jobs/default/{name}")["last_status"])
        return run

    for name in ("fine", "resting"):
        run_once(name, 200)
    for name in ("broken", "retired", "deleted"):
        run_once(name, 204)
    run_once("halted", 204, pause_after_failures=1)
    call(node, f"executions/{run_once('repaired', 204)}/mark-done", {"note": "done by hand"})
    call(node, "jobs/default/retired/disable", {})
    call(node, "jobs/default/deleted", method="DELETE")
    call(node, "pauses", {"scope": "job:default/resting"})
    call(node, "workflows", {"name": "gated", "nodes": {"ask": {"type": "approval"}}})
    call(node, "jobs/default/gated/trigger", {})
    heartbeat = {"type": "heartbeat", "heartbeat": {"grace": "1s"}}
    job = {"name": "silent", "namespace": "bank", "schedule": "*/2 * * * * *", "enabled": True}
    ping = call(node, "jobs", job | {"dispatch": heartbeat})["ping"]
    httpx.get(node.url + ping).raise_for_status()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("health")
    (node,) = Cluster(folder, 1).nodes
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]}
    (folder / "chronos.yaml").write_text(json.dumps({"auth": auth}))
    node.flags = ("--config", str(folder / "chronos.yaml"))
    node.start()
    try:
        wait_for(node.healthy)
        create_jobs(node)
        wait_for(lambda: sql_health(node) == HEALTH)
        yield node
    finally:
        node.stop()


def test_the_api_shows_and_filters_health(node):
    assert health_of(call(node, "jobs")["jobs"]) == HEALTH
    for state in set(HEALTH.values()):
        expected = {name: health for name, health in HEALTH.items() if health == state}
        assert health_of(call(node, f"jobs?health={state}")["jobs"]) == expected
    assert {*health_of(call(node, "jobs?failing=true")["jobs"])} == FAILING
    assert {*health_of(call(node, "jobs?failing=false")["jobs"])} == {*HEALTH} - FAILING
    assert call(node, "jobs/default/halted")["paused"]["by"] == "pause_after_failures"
    assert call(node, "workflows")["workflows"][0]["health"] == HEALTH["gated"]


@pytest.mark.parametrize("path", ["jobs/default/halted", "workflows/default/gated"])
def test_a_document_can_be_sent_back_with_its_health(node, path):
    document = call(node, path)
    assert call(node, path, document, method="PUT")["health"] == document["health"]


def test_chronosctl_filters_by_health(node):
    env = {"CHRONOS_URL": node.url, "CHRONOS_API_KEY": ADMIN}
    for option, names in (("--failing", FAILING), ("--health=paused", {"resting"})):
        result = CliRunner().invoke(app, ["job", "list", option, "-o", "json"], env=env)
        assert {*health_of(json.loads(result.stdout))} == names


def test_metrics_agree(node):
    text = httpx.get(f"{node.url}/metrics", headers=bearer(ADMIN)).text
    series = re.findall(r'chronos_job_health\{health="(\w+)".*job_name="(?:\w+/)?(\w+)"', text)
    assert {name: health for health, name in series} == HEALTH
    assert f"chronos_jobs_failing {len(FAILING)}" in text
    assert len(re.findall(r"chronos_job_consecutive_failures\{.*\} [1-9]", text)) == len(FAILING)


@pytest.mark.parametrize("state", ["failing", "missed", "healthy", "waiting_for_approval"])
def test_search_and_questions_agree(node, state):
    names = FAILING if state == "failing" else {name for name in HEALTH if HEALTH[name] == state}
    results = call(node, f"search?q=state:{state}")["results"]
    assert {row["title"] for row in results if row["kind"] in ("job", "workflow")} == names
    question = f"which jobs are {state.replace('_', ' ')}?"
    sql = plan_question(question, NOW, CATALOG).sql()
    assert {row[1] for row in call(node, "sql", {"sql": sql})["rows"]} == names


async def test_chat_agrees(node):
    call(node, "chats", {"name": "slack", "service": "slack", "secret": SECRET})
    call(node, "users", {"name": "ann", "chat": ["slack:T1/U1"], "roles": ["operator"]})
    async with httpx.AsyncClient(base_url=node.url) as client:
        for name, health in HEALTH.items():
            reply = reply_text(await from_slack(client, slash_command_body(f"status {name}")))
            assert f"Health: {health.replace('_', ' ')}" in reply
        assert "3 failing" in reply_text(await from_slack(client, slash_command_body("status")))


def test_a_missed_ping_is_a_failure_in_the_overview_statistics_and_report(node):
    wait_for(lambda: call(node, "jobs/bank/silent/stats")["missed"])
    failing = {row["job_name"]: row for row in call(node, "overview")["failing"]}
    assert {name: row["health"] for name, row in failing.items()} == {
        name: HEALTH[name] for name in FAILING
    }
    assert "no ping came" in failing["silent"]["reason"]
    for path in ("overview?namespace=bank", "jobs/bank/silent/stats"):
        figures = call(node, path)
        assert figures["success_rate"] == 1 / (1 + figures["missed"])
    url = f"{node.url}/api/v1/reports/reliability?namespace=bank"
    wait_for(lambda: "was missed" in httpx.get(url, headers=bearer(ADMIN), timeout=60).text)


def test_a_caller_sees_the_health_of_its_own_namespaces_only(node):
    key = call(node, "keys", {"name": "bank", "roles": ["operator"], "namespaces": ["bank"]})
    assert sql_health(node, key["secret"]) == {"silent": "missed"}
    assert call(node, "overview", key=key["secret"])["failing_total"] == 1
