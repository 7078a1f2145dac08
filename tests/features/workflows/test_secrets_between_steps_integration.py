"""Tests that a secret reaches another step neither as itself nor as `***`."""

import json

import pytest

from tests.kit.features.files import workers_of
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

TOKEN = "s3cr3t-t0k3n"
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
        for name, value in {"token": TOKEN, "port": "5432"}.items():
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
    readers["each"] = reader("item", received) | {"each": "steps.report.output.paths"}
    steps = run_steps(report=script(REPORT, labels, TOKEN="${secret:token}"), **readers)
    assert sorted(received.read_text().split()) == ["***bold***", "***bold***", "4", "plain"]
    for name in [*readers][len(usable) :]:
        assert "this value had a secret" in steps[name]["error"], name
    assert steps["report"]["output"]["paths"] == ["plain", "s3://***/1"]


def test_a_text_with_a_secret_has_no_fields_to_test_for(run_steps, tmp_path):
    received = tmp_path / "received"
    steps = run_steps(
        report=script("""echo "{\\"rows\\": 2${PORT}9}" """, PORT="${secret:port}"),
        field=reader("steps.report.output.rows", received),
        test=reader("has(steps.report.output.rows)", received),
    )
    assert not received.exists()
    assert all("this value had a secret" in steps[name]["error"] for name in ("field", "test"))
    assert steps["report"]["output"] == '{"rows": 2***9}'


@on_each_machine
def test_a_step_redacts_the_secrets_that_others_have_left(run_steps, node, labels, tmp_path):
    profile, received = tmp_path / "profile", tmp_path / "received"
    secrets = {"TOKEN": "${secret:token}", "PORT": "${secret:port}"}
    steps = run_steps(
        login=script(f"echo $TOKEN > {profile}", labels, **secrets),
        show=script(f'echo "<$(cat {profile})> 254329"; env > {received}', labels),
        broken=script("true", labels, TOKEN="${env:UNAVAILABLE}"),
    )
    shown = node.request("GET", f"/api/v1/executions/{steps['show']['execution_id']}")
    assert (shown["status"], shown["response"]) == ("success", "<***> 254329\n")
    assert TOKEN not in received.read_text() + json.dumps(node.executions())


def test_a_worker_is_not_told_the_secrets_of_steps_that_it_cannot_run(run_steps, node, tmp_path):
    profile = tmp_path / "profile"  # both workers are on this machine, which shows what each knows
    steps = run_steps(
        login=script(f"echo $TOKEN > {profile}", {"pool": "a"}, TOKEN="${secret:token}"),
        show=script(f"cat {profile}", {"pool": "b"}),
    )
    shown = node.request("GET", f"/api/v1/executions/{steps['show']['execution_id']}")
    assert shown["response"] == f"{TOKEN}\n"
