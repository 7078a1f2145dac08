"""Tests that a secret reaches another step neither as itself nor as `***`."""

import json

import pytest

from tests.kit.features.files import workers_of
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

TOKEN = "s3cr3t-t0k3n"
SECRETS = {"token": TOKEN, "port": "5432", "schema": "sales", "url": "pg://etl:Jj8sKq2x@db"}
REPORT = """
    echo "{\\"rows\\": 3, \\"note\\": \\"***bold***\\", \\"paths\\": [\\"plain\\", \\"s3://$TOKEN/1\\"]}"
    echo "path=s3://$TOKEN/1" >> "$CHRONOS_OUTPUT"
    echo "note=***bold***" >> "$CHRONOS_OUTPUT"
"""
on_each_machine = pytest.mark.parametrize("labels", [{}, {"pool": "a"}], ids=["node", "worker"])


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    with nodes_with_commands(folder, 1) as nodes, workers_of(nodes, folder):
        for name, value in SECRETS.items():
            nodes.leader().request("POST", "/api/v1/secrets", json={"name": name, "value": value})
        yield nodes.leader()


@pytest.fixture
def run_steps(node, tmp_path):
    """Return a function that runs some steps after the first one, and returns their states."""

    def run(**steps):
        first, *others = steps
        name, project = tmp_path.name.lower().replace("_", "-"), Project(tmp_path / "project", node)
        edges = [f"{first} -> {other}" for other in others]
        node.request(
            "POST", "/api/v1/workflows", json={"name": name, "nodes": steps, "edges": edges}
        )
        run_id = project.run(name)["id"]
        return node.request("GET", f"/api/v1/workflows/default/{name}/runs/{run_id}")["node_states"]

    return run


def script(line, labels=None, **env):
    config = {"run": line, "env": env} | ({"labels": labels} if labels else {})
    return {"type": "script", "config": config, "retry_policy": {"max_attempts": 1}}


def reader(expression, received):
    return script(f'echo "$VALUE" >> {received}', VALUE=f"${{{{ {expression} }}}}")


@on_each_machine
def test_only_the_parts_of_an_output_without_a_secret_can_be_read(run_steps, labels, tmp_path):
    received = tmp_path / "received"
    usable = ["output.rows + 1", "output.note", "output.paths[0]", "outputs.note"]
    redacted = ["output", "output.paths[1]", "outputs.path", "outputs.path == 'x'", "outputs"]
    readers = {
        f"read{number}": reader(f"steps.report.{path}", received)
        for number, path in enumerate(usable + redacted)
    }
    steps = run_steps(report=script(REPORT, labels, TOKEN="${secret:token}"), **readers)
    assert sorted(received.read_text().split()) == ["***bold***", "***bold***", "4", "plain"]
    for name in [*readers][len(usable) :]:
        assert "had a secret" in steps[name]["error"], name
    assert steps["report"]["output"]["paths"] == ["plain", "s3://***/1"]


def test_a_text_with_a_secret_has_no_fields_to_test_for(run_steps, tmp_path):
    received = tmp_path / "received"
    steps = run_steps(
        report=script("echo rows on port $PORT", PORT="${secret:port}"),
        field=reader("steps.report.output.rows", received),
        test=reader("has(steps.report.output.rows)", received),
    )
    assert not received.exists()
    assert all("had a secret" in steps[name]["error"] for name in ("field", "test"))
    assert steps["report"]["output"] == "rows on port ***"


@on_each_machine
def test_a_secret_number_leaves_other_numbers_and_fields_usable(run_steps, labels, tmp_path):
    received = tmp_path / "received"
    line = """echo "{\\"rows\\": 1${PORT}1, \\"port\\": $PORT}" | tee $CHRONOS_FILES/log
        echo 0.7${PORT}1 > $CHRONOS_FILES/log"""
    steps = run_steps(
        report=script(line, labels, PORT="${secret:port}"),
        rows=reader("steps.report.output.rows", received),
        port=reader("steps.report.output.port", received),
    )
    assert received.read_text() == "154321\n"
    assert "had a secret" in steps["port"]["error"]


@on_each_machine
@pytest.mark.parametrize(
    ("line", "read"),
    [
        ('echo "got $T"; echo "token=$T" >> $CHRONOS_OUTPUT', "outputs.token"),
        ('echo "{\\"access_token\\": \\"$T\\"}"', "output.access_token"),
    ],
)
def test_a_token_is_protected_whatever_its_reader_calls_it(
    run_steps, node, labels, line, read, tmp_path
):
    received = tmp_path / "received"
    steps = run_steps(
        login=script(f"T=$(echo n3k0t-nig0l | rev); {line}", labels),
        use=reader(f"steps.login.{read}", received),
    )
    assert received.read_text() == "l0gin-t0k3n\n"
    run_id = steps["login"]["execution_id"]
    log = Project(tmp_path, node).ctl("run", "logs", run_id).stdout
    run = node.request("GET", f"/api/v1/executions/{run_id}")
    assert "l0gin-t0k3n" not in json.dumps([steps, run, log])


def test_a_fan_out_reads_the_other_fields_of_its_entries(run_steps, tmp_path):
    received, each = tmp_path / "received", {"each": "steps.report.output"}
    line = """echo "[{\\"id\\": 7, \\"link\\": \\"?k=$TOKEN\\"}]" """
    steps = run_steps(
        report=script(line, TOKEN="${secret:token}"),
        ids=reader("item.id", received) | each,
        whole=reader("item", received) | each,
    )
    assert received.read_text() == "7\n"
    assert "item.link had a secret" in steps["whole"]["error"]
    assert "$chronos" not in json.dumps(steps)


def test_a_parent_does_not_take_an_output_with_a_secret_for_absent(run_steps, node, tmp_path):
    outputs = {"path": "${{ steps.a.outputs.path }}", "rows": "${{ steps.a.output.rows }}"}
    nodes = {"a": script(REPORT, TOKEN="${secret:token}")}
    node.request(
        "POST", "/api/v1/workflows", json={"name": "sub", "nodes": nodes, "outputs": outputs}
    )
    received = tmp_path / "received"
    steps = run_steps(
        sub={"type": "sub_workflow", "config": {"workflow": "sub"}},
        test=reader("has(steps.sub.outputs.path)", received),
        rows=reader("steps.sub.output.rows", received),
    )
    assert received.read_text() == "3\n"
    assert "steps.sub.outputs.path had a secret" in steps["test"]["error"]
    assert steps["sub"]["output"] == {"path": "***", "rows": 3}


@on_each_machine
def test_a_name_keeps_a_secret_word_and_a_value_loses_an_inner_password(
    run_steps, node, labels, tmp_path
):
    line = (
        'echo Jj8"sKq2x"; printf \'%s\\n\' "$SCHEMA"_rows=5 login=Jj8"sKq2x" >> "$CHRONOS_OUTPUT"'
    )
    received = tmp_path / "received"
    steps = run_steps(
        report=script(line, labels, SCHEMA="${secret:schema}", URL="${secret:url}"),
        rows=reader("steps.report.outputs.sales_rows", received),
        whole=reader("steps.report.output", received),
    )
    assert received.read_text() == "5\n"
    run = node.request("GET", f"/api/v1/executions/{steps['report']['execution_id']}")
    assert "Jj8sKq2x" not in json.dumps([steps, run])


@on_each_machine
def test_a_condition_does_not_pass_because_a_secret_was_redacted(run_steps, labels):
    step = script("echo $SCHEMA failed", labels, SCHEMA="${secret:schema}")
    step["success_condition"] = "!response.body.contains('sales failed')"
    assert "depends on a secret" in run_steps(a=step)["a"]["error"]


@on_each_machine
def test_the_token_of_a_login_reaches_its_reader_and_no_log(run_steps, node, labels, tmp_path):
    received = tmp_path / "received"
    steps = run_steps(
        login=script("echo working >&2; echo n3k0t-nig0l | rev", labels),
        use=script(f"echo $API_TOKEN > {received}", API_TOKEN="${{ steps.login.output }}"),
    )
    assert received.read_text() == "l0gin-t0k3n\n"
    log = Project(tmp_path, node).ctl("run", "logs", steps["login"]["execution_id"]).stdout
    assert sorted(log.split()) == ["***", "working"]


@pytest.mark.parametrize(
    ("line", "read"),
    [
        ('echo "$T"', "output"),
        ("""echo "{\\"t\\": \\"$T\\", \\"link\\": \\"/files/$T\\"}" """, "output.t"),
        ('printf "t=$T\\nheader=Bearer $T\\nrefresh_token=2$T" >> $CHRONOS_OUTPUT', "outputs.t"),
    ],
)
def test_a_token_in_a_command_s_header_is_hidden_wherever_its_login_repeats_it(
    run_steps, node, line, read, tmp_path
):
    received = tmp_path / "received"
    use = f'echo -H "Authorization: Bearer $PAT" > {received}'
    steps = run_steps(
        login=script(f"T=$(echo n3k0t-nig0l | rev); {line}"),
        use=script(use, PAT=f"${{{{ steps.login.{read} }}}}"),
    )
    assert received.read_text() == "-H Authorization: Bearer l0gin-t0k3n\n"
    run = node.request("GET", f"/api/v1/executions/{steps['login']['execution_id']}")
    assert "l0gin-t0k3n" not in json.dumps([steps, run])


@on_each_machine
@pytest.mark.parametrize(
    ("line", "read"),
    [
        ('echo "$T"', "output"),
        ("""echo "{\\"t\\": \\"$T\\", \\"user\\": \\"reporting\\"}" """, "output.t"),
        ('echo "t=$T" >> $CHRONOS_OUTPUT', "outputs.t"),
        ("""echo "{\\"t\\": \\"$T\\", \\"user\\": \\"reporting\\"}" """, "output"),
    ],
    ids=["text", "field", "named", "whole"],
)
def test_a_login_s_file_with_its_token_is_not_stored(run_steps, node, labels, line, read, tmp_path):
    files = 'echo "got $T" > $CHRONOS_FILES/session; echo reporting > $CHRONOS_FILES/user'
    steps = run_steps(
        login=script(f"T=$(echo 1zW4tRv7PmL2qK9x | rev); {files}; {line}", labels),
        use=script("true", API_TOKEN=f"${{{{ steps.login.{read} }}}}"),
    )
    run = node.request("GET", f"/api/v1/executions/{steps['login']['execution_id']}")
    assert run["status"] == "failed"
    assert Project(tmp_path, node).files(run) == {"user": b"reporting\n"}
    assert "x9Kq2LmP7vRt4Wz1" not in json.dumps([steps, run])


@on_each_machine
def test_a_login_that_fails_before_it_returns_its_token_stores_no_file(run_steps, node, labels):
    line = "echo 1zW4tRv7PmL2qK9x | rev > $CHRONOS_FILES/session; echo no such field; exit 1"
    steps = run_steps(
        login=script(line, labels), use=script("true", API_TOKEN="${{ steps.login.output }}")
    )
    path = f"/api/v1/executions/{steps['login']['execution_id']}"
    assert node.request("GET", f"{path}/files")["files"] == []
    assert node.request("GET", path)["error"] == "exit status 1"


@on_each_machine
@pytest.mark.parametrize(
    ("printed", "read"),
    [
        ('{"data": {"accessToken": "%s"}}', "output"),
        ('{"token": {"value": "%s", "user": "reporting"}}', "output"),
        ("token=%s", "outputs"),
    ],
    ids=["field", "object", "named"],
)
def test_a_token_is_hidden_in_an_output_that_is_passed_whole(
    run_steps, node, labels, printed, read, tmp_path
):
    received, project = tmp_path / "received", Project(tmp_path, node)
    line = f"printf '{printed}' $(echo 1zW4tRv7PmL2qK9x | rev)"
    line += " >> $CHRONOS_OUTPUT" if read == "outputs" else ""
    steps = run_steps(login=script(line, labels), use=reader(f"steps.login.{read}", received))
    assert "x9Kq2LmP7vRt4Wz1" in received.read_text()
    runs = [step["execution_id"] for step in steps.values()]
    shown = [node.request("GET", f"/api/v1/executions/{run}") for run in runs]
    log = project.ctl("run", "logs", steps["login"]["execution_id"]).stdout
    assert "x9Kq2LmP7vRt4Wz1" not in json.dumps([steps, shown, log])


def test_a_token_that_is_passed_whole_is_not_stored_in_a_file(run_steps, node, tmp_path):
    line = """printf '{"token": "%s"}' $(echo n3k0t-nig0l | rev) | tee $CHRONOS_FILES/r.json"""
    steps = run_steps(login=script(line), use=reader("steps.login.output", tmp_path / "received"))
    assert "r.json was not stored" in steps["login"]["error"]


def test_a_short_access_token_is_hidden_too(run_steps, tmp_path):
    login = script("""printf '{"access_token": "%s"}' $(echo 7q-zX | rev)""")
    steps = run_steps(login=login, use=reader("steps.login.output", tmp_path / "received"))
    assert "Xz-q7" in (tmp_path / "received").read_text()
    assert "Xz-q7" not in json.dumps(steps)


def test_files_are_not_stored_if_there_are_too_many_tokens_to_search_for(run_steps, tmp_path):
    line = """seq -f '{"token": "l0gin-t0k3n-%g"}' 201; echo l0gin-t0k3n-201 > $CHRONOS_FILES/t"""
    steps = run_steps(login=script(line), use=reader("steps.login.output", tmp_path / "received"))
    assert "returned more than 200 credentials" in steps["login"]["error"]


@pytest.mark.parametrize(("name", "variable"), [("resume_token", "FROM"), ("path", "S3_KEY")])
def test_a_step_with_an_ordinary_output_keeps_its_log(run_steps, node, name, variable, tmp_path):
    steps = run_steps(
        load=script(f"seq 5000; echo {name}=a/b >> $CHRONOS_OUTPUT"),
        use=script("true", **{variable: f"${{{{ steps.load.outputs.{name} }}}}"}),
    )
    log = Project(tmp_path, node).ctl("run", "logs", steps["load"]["execution_id"]).stdout
    assert len(log.splitlines()) == 5000


@on_each_machine
def test_a_login_that_fails_shows_its_error_but_not_its_token(run_steps, node, labels):
    steps = run_steps(
        login=script("echo 1zW4tRv7PmL2qK9x | rev; echo no space left >&2; exit 1", labels),
        use=script("true", API_TOKEN="${{ steps.login.output }}"),
    )
    run = node.request("GET", f"/api/v1/executions/{steps['login']['execution_id']}")
    assert "no space left" in run["response"]
    assert "x9Kq2LmP7vRt4Wz1" not in json.dumps([steps, run])


@pytest.mark.parametrize(
    "fields",
    [
        {"variables": {"url": "${secret:url}"}},
        {"inputs": {"url": "${secret:url}"}},
        {"nodes": {"a": {"type": "job", "config": {"job": "b", "inputs": {"u": "${secret:url}"}}}}},
    ],
)
def test_a_reference_that_would_be_sent_as_text_is_refused(node, fields):
    workflow = {"name": "text", "nodes": {"a": script("true")}} | fields
    with pytest.raises(AssertionError, match="a secret reference is not expanded here"):
        node.request("POST", "/api/v1/workflows", json=workflow)


def test_a_trial_refuses_what_the_cluster_refuses(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    received, project = tmp_path / "received", Project(tmp_path / "project", node)
    steps = {
        "report": script(REPORT, TOKEN="${secret:token}"),
        "rows": reader("steps.report.output.rows", received),
        "path": reader("steps.report.outputs.path", received),
    }
    workflow = {
        "kind": "workflow",
        "name": "w",
        "nodes": steps,
        "edges": ["report -> rows", "rows -> path"],
    }
    project.write({"w.yaml": json.dumps(workflow)})
    tried = project.try_ctl("try", project.folder / "w.yaml", "--secret", f"token={TOKEN}")
    assert "steps.report.outputs.path had a secret" in tried.output
    assert received.read_text() == "3\n"


@on_each_machine
def test_a_step_redacts_the_secrets_that_others_have_left(run_steps, node, labels, tmp_path):
    profile, received = tmp_path / "profile", tmp_path / "received"
    secrets = {"TOKEN": "${secret:token}", "PORT": "${secret:port}"}
    printer = {"name": f"printer{len(labels)}", "schedule": "@manually"}
    printer["command"] = script(f"cat {profile}", labels)["config"]
    node.request("POST", "/api/v1/jobs", json=printer)
    steps = run_steps(
        login=script(f"echo $TOKEN > {profile}", labels, **secrets),
        job={"type": "job", "config": {"job": printer["name"]}},
        show=script(f'echo "<$(cat {profile})> 254329"; env > {received}', labels),
        broken=script("true", labels, TOKEN="${env:UNAVAILABLE}"),
    )
    shown = node.request("GET", f"/api/v1/executions/{steps['show']['execution_id']}")
    assert (shown["status"], shown["response"]) == ("success", "<***> 254329\n")
    assert steps["job"]["status"] == "success"
    assert TOKEN not in received.read_text() + json.dumps(node.executions())


@pytest.mark.parametrize(("pool", "is_sent"), [("a", True), ("b", False)])
def test_a_worker_gets_only_the_secrets_of_steps_that_it_could_run(run_steps, node, pool, is_sent):
    # A worker redacts every secret that it was sent, so a harmless text shows whether it has one.
    node.request("POST", "/api/v1/secrets", json={"name": f"probe-{pool}", "value": "pr0be-t3xt-1"})
    steps = run_steps(
        login=script("true", {"pool": "a"}, PROBE=f"${{secret:probe-{pool}}}"),
        show=script("echo 1-tx3t-eb0rp | rev", {"pool": pool}),
    )
    shown = node.request("GET", f"/api/v1/executions/{steps['show']['execution_id']}")
    assert (shown["status"], shown["response"] == "***\n") == ("success", is_sent)
