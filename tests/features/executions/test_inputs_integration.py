"""Tests of inputs and run values on a real node, judged by what the target received."""

from __future__ import annotations

import json
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from app.cli.run_inputs import inputs_of
from tests.kit.cluster import cluster, wait_for
from tests.kit.receiver import receiver
from tests.kit.workers import WorkerProcess

pytestmark = pytest.mark.slow

SECRET = "canary-5d1e9b"
PIN = {"name": "pin", "type": "string", "sensitive": True}
ONCE = {"retry_policy": {"max_attempts": 1}}
ECHO = (200, {}, json.dumps({"got": SECRET, "rows": 2}).encode())


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("node")


@pytest.fixture(scope="module")
def node(folder):
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
        with cluster(folder, 1) as nodes:
            yield nodes.leader()


def post(node, path, **body):
    return node.request("POST", f"/api/v1/{path}", json=body)


def create(node, name, **fields):
    kind = "workflows" if "nodes" in fields else "jobs"
    return post(node, kind, **{"name": name, "schedule": "@manually"} | ONCE | fields)


def webhook(host, path="", **fields):
    return {"url": f"http://{host}/{path}", "method": "POST", "body": "-"} | fields


def step(kind, each="", **config):
    sends = kind in ("http", "script")
    return {"type": kind, "config": config, "each": each} | (ONCE if sends else {})


def ended(node, identity):
    def read():
        document = node.request("GET", f"/api/v1/executions/{identity}")
        return document["completed_at"] and document

    return wait_for(read, what="the run has ended")


def run(node, name, **inputs):
    return ended(node, post(node, f"jobs/default/{name}/trigger", inputs=inputs)["id"])


def rerun(node, earlier):
    return ended(node, post(node, f"executions/{earlier['id']}/replay")["replay_execution_id"])


def bodies(received):
    return [body.decode() for _, _, body in received]


def assert_unreadable(node, folder):
    tables = "executions attempts run_contexts replay_changes workflow_steps workflow_records audit"
    for table in tables.split():
        assert SECRET not in str(post(node, "sql", sql=f"SELECT * FROM {table}")), table
    for path in filter(Path.is_file, folder.rglob("*")):
        with suppress(FileNotFoundError):  # the node replaces files meanwhile
            assert SECRET.encode() not in path.read_bytes(), path


@pytest.mark.parametrize(
    ("name", "declared", "request_fields"),
    [
        ("pin", [PIN], {"path": "${{ inputs.pin }}"}),
        ("password", [], {"body": "${{ inputs.password }}"}),
        ("header", [], {"headers": {"Authorization": "Bearer ${{ inputs.header }}"}}),
        ("query", [], {"path": "?api_key=${{ inputs.query.trim() }}"}),
        ("member", [], {"body": '{"login": {"secret": ${{ inputs.member }}}}'}),
    ],
)
def test_a_sensitive_input_reaches_only_the_target(node, folder, name, declared, request_fields):
    with receiver((500, *ECHO[1:])) as (host, received):
        job = create(node, name, inputs=declared, webhook=webhook(host, **request_fields))
        first = run(node, name, **{name: SECRET})
        second = rerun(node, first)
        post(node, "redrives", job=job["id"])
        wait_for(lambda: len(received) == 3)
    assert all(SECRET in str(request) for request in received)
    assert second["context"]["inputs"] == {name: "***"}
    assert SECRET not in str([first, second])
    assert_unreadable(node, folder)


def test_sensitive_values_pass_through_steps_and_a_resume(node, folder):
    with receiver(ECHO, 200, 500, 200) as (host, received):
        body = "${{ inputs.pin }} ${{ steps.echo.output.got }}"
        create(node, "child", inputs=[PIN], webhook=webhook(host, body=body))
        entries = ["a${{ steps.echo.output.got }}", "b${{ variables.copy }}"]
        nodes = {
            "echo": step("http", **webhook(host, body="${{ inputs.code }}")),
            "list": step("transform", output=entries),
            "use": step("job", "steps.list.output", job="child", inputs={"pin": "${{ item }}"}),
        }
        fields = {"inputs": {"code": ""}, "variables": {"copy": "${{ inputs.code }}"}}
        create(node, "chain", nodes=nodes, edges=["echo -> list", "list -> use"], **fields)
        path = f"workflows/default/chain/runs/{run(node, 'chain', code=SECRET)['id']}"
        shown = node.request("GET", f"/api/v1/{path}")
        resumed = ended(node, post(node, f"{path}/restart", inputs=shown["inputs"])["id"])
    assert resumed["status"] == "success"
    assert bodies(received) == [SECRET, *(f"{entry}{SECRET} {SECRET}" for entry in "abb")]
    assert shown["inputs"] == {"code": "***"}
    assert shown["node_states"]["echo"]["output"] == {"got": "***", "rows": 2}
    assert_unreadable(node, folder)


def test_a_login_token_is_unreadable_and_reused_by_a_resume(node, folder):
    with receiver(ECHO, 500, 200) as (host, received):
        headers = {"Authorization": "Bearer ${{ steps.login.output.got }}"}
        nodes = {
            "login": step("http", **webhook(host)),
            "call": step("http", **webhook(host, headers=headers)),
        }
        create(node, "login", nodes=nodes, edges=["login -> call"])
        path = f"workflows/default/login/runs/{run(node, 'login')['id']}/restart"
        ended(node, post(node, path)["id"])
    sent = [headers.get("Authorization") for _, headers, _ in received]
    assert sent == [None, f"Bearer {SECRET}", f"Bearer {SECRET}"]
    assert_unreadable(node, folder)


def test_commands_pass_a_sensitive_value_on(node, folder, tmp_path):
    def script(line, value, **options):
        return step("script", run=line, env={"V": f"${{{{ {value} }}}}"}, **options)

    nodes = {
        "a": script('echo "1$V"; echo "$V" >&2', "inputs.pin", labels={"pool": "test"}),
        "b": script('echo "2$V"', "steps.a.output"),
        "c": script(f'echo "$V" | tee {tmp_path}/out', "steps.b.output"),
    }
    create(node, "scripts", inputs=[PIN], nodes=nodes, edges=["a -> b", "b -> c"])
    worker = WorkerProcess(folder, "w1", node).start()
    try:
        assert run(node, "scripts", pin=SECRET)["error"] == ""
    finally:
        worker.stop()
    assert (tmp_path / "out").read_text() == f"21{SECRET}\n"
    assert_unreadable(node, folder)


def test_a_workflow_reads_an_event_whose_data_the_history_omits(node):
    with receiver() as (host, received):
        nodes = {"a": step("http", **webhook(host, body="${{ event.data.i }} ${{ inputs.i }}"))}
        create(node, "evented", inputs={"i": "${{ event.data.i }}"}, nodes=nodes, enabled=True)
        post(node, "triggers", name="evented", job="evented", event_types=["order"])
        data = {"i": 7, "rest": "private" * 20_000}
        post(node, "events", specversion="1.0", id="e1", source="shop", type="order", data=data)
        wait_for(lambda: received)
        [first] = node.request("GET", "/api/v1/workflows/default/evented/runs")["runs"]
        assert rerun(node, ended(node, first["id"]))["context"]["events"] == ["e1"]
    assert bodies(received) == ["7 7"] * 2
    assert "private" not in str(post(node, "sql", sql="SELECT data FROM run_contexts"))
    longest = "SELECT max(length(text)) FROM run_context_parts"
    assert wait_for(lambda: post(node, "sql", sql=longest)["rows"][0][0]) == 4_000


def test_fire_times_get_their_dates_and_the_values_of_their_schedule(node):
    with receiver() as (host, received):
        create(
            node,
            "daily",
            schedule="0 1 1 3 *; 0 1 2 3 *",
            timezone="Asia/Tokyo",
            inputs={"shop": "all"},
            schedule_inputs={"0 1 2 3 *": {"shop": "north"}},
            webhook=webhook(
                host, "${{ run.date }}/${{ inputs.shop }}", body="${{ run.previous_time }}"
            ),
        )
        period = {"from": "2024-02-01T00:00:00Z", "until": "2024-04-01T00:00:00Z"}
        post(node, "jobs/default/daily/backfill", which="all", **period)
        wait_for(lambda: len(received) == 2)
    assert [path for path, _, _ in received] == ["/2024-03-01/all", "/2024-03-02/north"]
    assert bodies(received) == ["2023-03-01T16:00:00Z", "2024-02-29T16:00:00Z"]


def test_a_command_gets_a_sensitive_input_as_its_password(node, tmp_path):
    line, env = f"echo $PGPASSWORD | tee {tmp_path}/out", {"PGPASSWORD": "${{ inputs.login }}"}
    create(node, "psql", dispatch={"type": "command", "command": {"run": line, "env": env}})
    run = post(node, "jobs/default/psql/trigger", inputs={"login": "canary"})
    assert "canary" not in str(ended(node, run["id"]))
    assert (tmp_path / "out").read_text() == "canary\n"


def test_a_queued_run_sends_the_version_that_it_records(node, tmp_path):
    def command(line):
        return {"type": "command", "command": {"run": line, "env": {"N": "${{ inputs.n }}"}}}

    line = f"touch {tmp_path}/begun; until test -e {tmp_path}/go; do sleep 0.05; done"
    job = create(node, "queued", concurrency="queue", dispatch=command(line))
    runs = [post(node, "jobs/default/queued/trigger", inputs={"n": n}) for n in (1, 2)]
    wait_for((tmp_path / "begun").exists)
    edited = job | {"dispatch": command("echo $N ${{ run.date }}")}
    node.request("PUT", "/api/v1/jobs/default/queued", json=edited)
    (tmp_path / "go").touch()
    last = ended(node, runs[1]["id"])
    assert (last["job_version"], last["response"]) == (2, f"2 {last['scheduled_time'][:10]}\n")


@pytest.mark.parametrize(
    ("name", "inputs", "error"),
    [
        ("missing", {}, "is required"),
        ("mistyped", {"n": "three"}, "is not of the type integer"),
        ("misspelled", {"n": 1, "m": 2}, "is not an input"),
    ],
)
def test_wrong_inputs_are_refused_before_anything_is_sent(node, name, inputs, error):
    with receiver() as (host, received):
        create(node, name, inputs=[{"name": "n", "type": "integer"}], webhook=webhook(host))
        url = f"{node.url}/api/v1/jobs/default/{name}/trigger"
        assert error in httpx.post(url, json={"inputs": inputs}).text
        create(node, f"{name}-flow", nodes={"a": step("job", job=name, inputs=inputs)})
        assert error in run(node, f"{name}-flow")["error"]
    assert received == []


@pytest.mark.parametrize("kind", ["job", "workflow"])
def test_command_line_values_arrive_as_typed(node, kind):
    typed = {"v": "3.10", "commit": "84512e3", "n": "3", "rows": "[1]", "id": "7", "rate": "1.50"}
    inputs = [{"name": name} for name in ("v", "commit", "n", "rows")]
    inputs += [{"name": "id", "type": "string"}, {"name": "rate", "default": 1}]
    with receiver() as (host, received):
        request = webhook(host, body="${{ inputs }}")
        fields = (
            {"webhook": request} if kind == "job" else {"nodes": {"a": step("http", **request)}}
        )
        create(node, kind, inputs=inputs, **fields)
        options = [f"--input={name}={value}" for name, value in typed.items()]
        program = [Path(sys.executable).with_name("chronosctl"), "--url", node.url]
        subprocess.run([*program, kind, "run", f"default/{kind}", *options], check=True)
        wait_for(lambda: received)
    assert json.loads(received[0][2]) == typed | {"n": 3, "rows": [1], "rate": 1.5}


def test_inputs_survive_copies_of_a_job(node):
    fields = {
        "inputs": [{"name": "rows", "type": "list", "default": [1]}, PIN | {"default": None}],
        "schedule_inputs": {"@daily": {"rows": [2]}},
    }
    path, headers = "jobs/default/copied", {"Authorization": "Bearer ${{ inputs.pin }}"}
    with receiver() as (host, received):
        request = webhook(host, body="${{ inputs.rows }}", headers=headers)
        job = create(node, "copied", schedule="@daily", webhook=request, **fields)
        bare = {"name": "copied", "schedule": "@daily", "webhook": webhook(host)}
        assert "inputs" not in node.request("PUT", f"/api/v1/{path}", json=bare)
        post(node, f"{path}/rollback/1")
        post(node, f"{path}/canary", changes={"timeout": "1m"})
        post(node, "jobs", **job | {"name": "imported"})
        template = bare | fields | {"webhook": request}
        about = {"category": "backup", "name": "t", "title": "T", "description": "T"}
        post(node, "templates", **about, version="1.0.0", job=template)
        post(node, "templates/backup/t/install", name="deployed", enabled=False)
        for name in ("copied", "imported", "deployed"):
            assert fields.items() <= node.request("GET", f"/api/v1/jobs/default/{name}").items()
            run(node, name, pin="1")
    sent = [(headers["Authorization"], body) for _, headers, body in received]
    assert sent == [("Bearer 1", b"[1]")] * 3


def test_a_request_bin_previews_the_default_inputs(node):
    request = webhook("127.0.0.1:9", "${{ inputs.shop }}")
    create(node, "previewed", inputs={"shop": "north"}, webhook=request)
    post(node, "bins", name="b")
    assert "/north" in str(post(node, "bins/default/b/-/captures", job="default/previewed"))


def test_a_mapping_of_declarations_is_refused(node):
    nodes, inputs = {"a": step("transform", output=1)}, {"day": {"type": "date"}}
    workflow = {"name": "mapped", "nodes": nodes, "inputs": inputs}
    response = httpx.post(f"{node.url}/api/v1/workflows", json=workflow)
    assert (response.status_code, "declared in a list" in response.text) == (400, True)


def test_errors_and_edited_reruns_do_not_expose_or_replace_a_sensitive_input(node, folder):
    with receiver() as (host, received):
        request = webhook(host, body="${{ {'good': 1}[inputs.pin] }}")
        inputs = [PIN, {"name": "otp", "type": "integer", "default": None}]
        create(node, "errors", inputs=inputs, webhook=request)
        first = run(node, "errors", pin="good")
        for path, body in [
            ("jobs/default/errors/trigger", {"inputs": {"pin": SECRET}}),
            ("jobs/default/errors/trigger", {"inputs": {"pin": "good", "otp": SECRET}}),
            (f"executions/{first['id']}/replay", {"change": {"body": "pin ***"}}),
        ]:
            response = httpx.post(f"{node.url}/api/v1/{path}", json=body)
            assert (response.status_code, SECRET in response.text) == (400, False)
    assert bodies(received) == ["1"]
    assert_unreadable(node, folder)


def test_another_leader_repeats_a_run_with_its_sensitive_input(tmp_path):
    with cluster(tmp_path, 3) as nodes, receiver() as (host, received):
        follower = nodes.followers()[0]
        create(follower, "pay", inputs=[PIN], webhook=webhook(host, body="${{ inputs.pin }}"))
        first = run(follower, "pay", pin=SECRET)
        nodes.leader().stop()
        rerun(nodes.leader(), first)
        assert bodies(received) == [SECRET] * 2
        assert_unreadable(follower, tmp_path)


@pytest.mark.parametrize("declared", [{}, {"default": "none"}, {"type": "integer"}])
def test_a_long_integer_and_a_computed_date_arrive_exactly(node, declared):
    name, digits = "-".join(["long", *declared]), "89490200001234567890"
    path = "${{inputs.v}}/${{format_date(add_days('2027-01-01',-1),'%Y%m%d')}}"
    with receiver(ECHO) as (host, seen):
        inputs = [{"name": "v"} | declared] if declared else []
        job = create(node, name, webhook=webhook(host, path), inputs=inputs)
        post(node, f"jobs/{job['id']}/trigger", inputs=inputs_of([f"v={digits}"], lambda: job))
        assert f"/{digits}/20261231" in str(wait_for(lambda: seen))
