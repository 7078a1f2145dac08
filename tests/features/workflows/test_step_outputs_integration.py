"""Tests that script and HTTP outputs reach later workflow steps intact, on a real node."""

from __future__ import annotations

import json
import threading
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
