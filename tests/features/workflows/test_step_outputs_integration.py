"""Tests that script and HTTP outputs reach later workflow steps intact, on a real node."""

from __future__ import annotations

import json
import threading
from contextlib import suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from tests.kit.cluster import cluster, wait_for

SHOPS = [f"shop-{number:05}" for number in range(15_000)]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
        with cluster(tmp_path_factory.mktemp("node"), 1) as nodes:
            yield nodes.leader()


@pytest.fixture
def files_url(tmp_path):
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def script(line):
    return {"type": "script", "config": {"run": line}, "retry_policy": {"max_attempts": 1}}


def expression(text):
    return {"type": "transform", "config": {"output": f"${{{{ {text} }}}}"}}


def start(node, name, nodes, edges):
    node.request("POST", "/api/v1/workflows", json={"name": name, "nodes": nodes, "edges": edges})
    path = f"/api/v1/workflows/default/{name}"
    return path, node.request("POST", f"{path}/trigger")["id"]


def final_steps(node, path, run):
    def finished():
        workflow_run = node.request("GET", f"{path}/runs/{run}")
        return workflow_run["ended_at"] and workflow_run["node_states"]

    return wait_for(finished, what="the run has ended")


@pytest.mark.slow
def test_script_outputs_keep_their_values_also_after_a_restart(node, tmp_path):
    scripts = {
        "many": script("seq 1 6000"),
        "word": script("echo ready"),
        "version": script("echo 1.10"),
        "total": script("echo 3"),
        "report": script("""echo '{"ok": true}'; echo deprecated >&2"""),
    }
    use = expression(
        "[steps.many.output.split('\\n').size(), steps.word.output, steps.version.output,"
        " steps.total.output, steps.report.output]"
    )
    nodes = scripts | {"use": use, "gate": script(f"test -e {tmp_path}/open"), "reuse": use}
    edges = [*(f"{name} -> use" for name in scripts), "use -> gate", "gate -> reuse"]
    path, run = start(node, "scripts", nodes, edges)
    expected = [6000, "ready", "1.10", 3, {"ok": True}]
    assert final_steps(node, path, run)["use"]["output"] == expected

    (tmp_path / "open").touch()
    restarted = node.request("POST", f"{path}/runs/{run}/restart")["id"]
    assert final_steps(node, path, restarted)["reuse"]["output"] == expected


@pytest.mark.slow
def test_an_output_over_the_limit_fails_the_step_that_refers_to_it(node, tmp_path, files_url):
    (tmp_path / "medium").write_text(json.dumps({"shops": SHOPS}))
    (tmp_path / "large").write_text(json.dumps({"shops": SHOPS * 6}))
    sources = {
        name: {"type": "http", "config": {"url": f"{files_url}/{name}", "method": "GET"}}
        for name in ("medium", "large")
    } | {"flood": script("seq 1 200000")}
    readers = {f"use-{name}": expression(f"steps.{name}.output.shops[14999]") for name in sources}
    edges = [f"{name} -> use-{name}" for name in sources]
    steps = final_steps(node, *start(node, "sizes", sources | readers, edges))
    assert steps["use-medium"]["output"] == SHOPS[-1]
    for name in ("large", "flood"):
        assert steps[name]["status"] == "success"
        error = steps[f"use-{name}"]["error"]
        assert error.startswith(f"the output of step {name} exceeds the limit of 1 MiB")


@pytest.mark.slow
def test_a_number_that_stays_text_can_be_used_in_arithmetic(node):
    readers = {
        "compare": expression("steps.price.output > 2.0"),
        "multiply": expression("steps['price'].output * 2.0"),
        "label": expression("'$' + steps.price.output"),
    }
    nodes = {"price": script("echo 10.50")} | readers
    steps = final_steps(node, *start(node, "prices", nodes, [f"price -> {n}" for n in readers]))
    assert [steps[name]["output"] for name in readers] == [True, 21.0, "$10.50"]


def reporting(*lines):
    return script(
        "echo working; " + "; ".join(f'echo {line} >> "$CHRONOS_OUTPUT"' for line in lines)
    )


@pytest.mark.slow
def test_named_outputs_reach_later_steps_parents_and_resumes(node, tmp_path):
    outputs = {"rows": "${{ steps.a.outputs.rows }}", "lost": "${{ steps.a.outputs.other }}"}
    child = {"name": "child", "nodes": {"a": reporting("rows=5")}, "outputs": outputs}
    node.request("POST", "/api/v1/workflows", json=child)
    plain = {"name": "plain", "schedule": "@manually", "metrics": {"n": {"pattern": r"n: (\S+)"}}}
    command = {"type": "command", "command": {"run": "seq 9000; echo n: 1,200 >&2; seq 9000"}}
    node.request("POST", "/api/v1/jobs", json=plain | {"dispatch": command})
    fan = reporting("n=$ITEM")
    fan["config"]["env"] = {"ITEM": "${{ item }}"}
    sources = {
        "load": reporting("rows=12", "ratio=0.50"),
        "fan": fan | {"each": "[1, 2]"},
        "none": fan | {"each": "[]"},
        "sub": {"type": "sub_workflow", "config": {"workflow": "child"}},
        "job": {"type": "job", "config": {"job": "plain"}},
    }
    use = expression(
        "[steps.load.outputs.rows + 1, steps.load.outputs.ratio > 0.4, steps.fan.outputs.n,"
        " steps.fan.output, steps.none.outputs.n, steps.sub.outputs.rows, steps.sub.output.rows,"
        " steps.job.outputs.n, has(steps.load.outputs.other)]"
    )
    nodes = sources | {"use": use, "gate": script(f"test -e {tmp_path}/open"), "reuse": use}
    edges = [*(f"{name} -> use" for name in sources), "use -> gate", "gate -> reuse"]
    path, run = start(node, "named", nodes, edges)
    steps = final_steps(node, path, run)
    expected = [13, True, [1, 2], ["working"] * 2, [], 5, 5, 1200, False]
    assert steps["use"]["output"] == expected, [step["error"] for step in steps.values()]
    assert steps["load"]["output"] == {"rows": 12, "ratio": "0.50"}
    sub_run = node.request("GET", f"/api/v1/executions/{steps['sub']['execution_id']}")
    assert sub_run["metrics"] == {"rows": 5}
    assert "step a reported the outputs: rows" in sub_run["warnings"][0]

    (tmp_path / "open").touch()
    restarted = node.request("POST", f"{path}/runs/{run}/restart")["id"]
    assert final_steps(node, path, restarted)["reuse"]["output"] == expected


@pytest.mark.slow
def test_a_named_output_that_is_used_as_a_credential_is_not_shown(node, tmp_path):
    use = script(f'echo "$API_TOKEN" > {tmp_path}/received')
    use["config"]["env"] = {"API_TOKEN": "${{ steps.login.outputs.code }}"}
    nodes = {"login": reporting("code=$((7000 + 391))", "rows=2"), "use": use}
    path, run = start(node, "credential", nodes, ["login -> use"])
    steps = final_steps(node, path, run)
    assert (tmp_path / "received").read_text() == "7391\n"
    assert steps["login"]["output"] == {"code": "***", "rows": 2}
    login = node.request("GET", f"/api/v1/executions/{steps['login']['execution_id']}")
    assert login["attempts_detail"][0]["outputs"] == {"code": "***", "rows": "2"}
    assert login["metrics"] == {"rows": 2}


@pytest.mark.slow
def test_a_field_of_text_points_to_the_output_file_and_a_mark_supplies_outputs(node):
    nodes = {
        "a": script("echo loading; echo {}"),
        "path": expression("steps.a.output.rows"),
        "cel": expression("steps.a.output.rows > 0"),
    }
    steps = final_steps(node, *start(node, "text", nodes, ["a -> path", "a -> cel"]))
    assert all("$CHRONOS_OUTPUT" in steps[name]["error"] for name in ("path", "cel")), steps

    nodes = {"a": script("false"), "use": expression("steps.a.outputs.rows")}
    path, run = start(node, "marked", nodes, ["a -> use"])
    final_steps(node, path, run)
    mark = {"note": "done by hand", "output": {"rows": 3}}
    resumed = node.request("POST", f"{path}/runs/{run}/nodes/a/mark-done", json=mark)["id"]
    assert final_steps(node, path, resumed)["use"]["output"] == 3


@pytest.mark.slow
def test_a_sub_workflow_passes_on_a_credential_without_storing_it(node, tmp_path):
    nodes = {"login": reporting("code=canary-$((7000 + 392))")}
    child = {"name": "login", "nodes": nodes, "outputs": {"token": "${{steps.login.outputs.code}}"}}
    node.request("POST", "/api/v1/workflows", json=child)
    use = script(f'echo "$VALUE" | tee {tmp_path}/received')
    use["config"]["env"] = {"VALUE": "${{ steps.sub.outputs.token }}"}
    nodes = {"sub": {"type": "sub_workflow", "config": {"workflow": "login"}}, "use": use}
    steps = final_steps(node, *start(node, "caller", nodes, ["sub -> use"]))
    assert (tmp_path / "received").read_text() == "canary-7392\n"
    assert steps["sub"]["output"] == {"token": "***"}
    files = [path for path in tmp_path.parent.glob("node*/**/*") if path.is_file()]
    assert files
    for path in files:
        with suppress(FileNotFoundError):  # the running node has renamed a temporary file
            assert b"canary-7392" not in path.read_bytes(), path


@pytest.mark.slow
@pytest.mark.parametrize(("name", "extract"), [("id", "success"), ("work_id", "reused")])
def test_a_resumed_step_finds_the_files_of_an_earlier_step(node, tmp_path, name, extract):
    folder = f"{tmp_path}/${{{{ run.{name} }}}}"
    nodes = {
        "extract": script(f"mkdir {folder} && touch {folder}/orders.csv"),
        "load": script(f"test -e {tmp_path}/up && ls {folder} > {tmp_path}/loaded"),
    }
    path, run = start(node, f"staging-{extract}", nodes, ["extract -> load"])
    assert final_steps(node, path, run)["load"]["status"] == "failed"
    (tmp_path / "up").touch()
    resumed = node.request("POST", f"{path}/runs/{run}/restart")["id"]
    assert final_steps(node, path, resumed)["extract"]["status"] == extract
    assert (tmp_path / "loaded").read_text() == "orders.csv\n"
