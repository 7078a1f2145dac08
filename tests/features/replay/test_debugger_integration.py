"""Tests of stepping through failed runs of a real node with the debug adapter."""

from __future__ import annotations

import socket
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import pytest

from tests.features.replay.editor import Editor, Refusal
from tests.kit.cluster import ROOT, Node, cluster

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with cluster(tmp_path_factory.mktemp("debugged"), 1) as started:
        node = started.nodes[0]
        call = {"url": f"{node.url}/echo?status=503", "method": "POST", "body": '{"day": 1}'}
        retries = {"max_attempts": 2, "initial_interval": "100ms"}
        broken = {"name": "broken", "schedule": "@yearly", "webhook": call}
        node.request("POST", "/api/v1/jobs", json=broken | {"retry_policy": retries})
        steps = {
            "extract": {"type": "http", "config": {"url": f"{node.url}/echo", "method": "POST"}},
            "enough": {"type": "condition", "config": {"expression": "true"}},
            "load": {"type": "job", "config": {"job": "broken"}},
        }
        edges = ["extract -> enough", "enough -> load: true"]
        nightly = {"name": "nightly", "nodes": steps, "edges": edges}
        node.request("POST", "/api/v1/workflows", json=nightly)
        yield node


@pytest.fixture
def editor(node: Node) -> Iterator[Editor]:
    editor = Editor(node.url)
    yield editor
    assert editor.close() == 0


def trigger_failing_run(node: Node, job: str = "broken") -> str:
    path = f"/api/v1/jobs/default/{job}/trigger"
    run = node.request("POST", path, params={"wait": "60s"})
    assert run["status"] == "failed"
    return str(run["id"])


def test_a_failed_run_can_be_stepped_forward_and_backward(node: Node, editor: Editor) -> None:
    stopped = editor.open("failed", run=trigger_failing_run(node))
    assert (stopped["reason"], stopped["text"]) == ("exception", "#1 error HTTP 503")
    assert (
        "responding with 503 as requested" in editor.ask("exceptionInfo", threadId=1)["description"]
    )

    (source,) = editor.ask("loadedSources")["sources"]
    assert source["path"] == "default/broken.v1.yaml"
    text = editor.ask("source", source=source, sourceReference=1)["content"].splitlines()
    line_of = {line.split(":")[0].strip(): number for number, line in enumerate(text, 1)}

    assert editor.go("stepBack") == ("step", line_of["webhook"], "#1 response 503")
    assert editor.go("stepBack")[1] == line_of["url"]
    assert editor.go("next")[2] == "#1 response 503"
    assert editor.go("stepOut")[2].startswith("#2 schedule")
    assert editor.go("continue") == ("exception", line_of["webhook"], "#2 error HTTP 503")
    assert editor.go("reverseContinue")[2] == "#1 error HTTP 503"
    assert editor.go("reverseContinue") == ("entry", line_of["schedule"], "#1 schedule manual")

    breakpoints = [
        {"line": line_of["body"], "condition": "attempt == 2"},
        {"line": 1, "condition": "a"},
    ]
    valid, faulty = editor.ask("setBreakpoints", source=source, breakpoints=breakpoints)[
        "breakpoints"
    ]
    assert (valid["verified"], valid["line"]) == (True, line_of["url"]), "the request has that body"
    assert not faulty["verified"]
    assert "'a' is not a known name" in faulty["message"]
    editor.ask("setExceptionBreakpoints", filters=[])
    reason, line, name = editor.go("continue")
    assert (reason, line, name[:10]) == ("breakpoint", line_of["url"], "#2 request")
    assert editor.go("continue") == ("pause", line_of["webhook"], "#2 error HTTP 503")
    editor.ask("continue", threadId=1)
    assert editor.event("exited") == {"exitCode": 1}
    editor.event("terminated")


def test_variables_are_shown_for_each_step(node: Node, editor: Editor) -> None:
    trigger_failing_run(node)
    editor.open("failed", job="broken")
    frames = editor.ask("stackTrace", threadId=1)["stackFrames"]
    assert [frame["name"].split()[1] for frame in frames] == [
        *("error", "response", "request", "prepare", "schedule")
    ]

    def inside(number: int) -> dict[str, Any]:
        variables = editor.ask("variables", variablesReference=number)["variables"]
        return {variable["name"]: variable for variable in variables}

    scopes = {
        scope["name"]: inside(scope["variablesReference"])
        for scope in editor.ask("scopes", frameId=frames[0]["id"])["scopes"]
    }
    assert scopes["Detail"]["error"]["value"] == '"HTTP 503"'
    assert scopes["Answer"]["status"]["value"] == "503"
    assert {"late_ms", "first_byte_us"} <= scopes["Waits"].keys()
    assert inside(scopes["Request"]["body"]["variablesReference"])["day"]["value"] == "1"
    kind = scopes["Answer"]["headers"]
    kind = inside(kind["variablesReference"])["content-type"]
    assert editor.ask("evaluate", expression=kind["evaluateName"])["result"] == kind["value"]

    early = frames[-1]["id"]
    assert editor.ask("evaluate", expression="state.status", frameId=early)["result"] == "null"
    pointed = editor.ask("evaluate", expression="method", context="hover")
    assert (pointed["result"], pointed["type"]) == ('"POST"', "string")
    with pytest.raises(Refusal, match="not a known name"):
        editor.ask("evaluate", expression="method", context="watch")
    editor.ask("restartFrame", frameId=frames[2]["id"])
    assert editor.event("stopped")["reason"] == "restart"
    source, line = frames[1]["source"], frames[1]["line"]
    targets = editor.ask("gotoTargets", source=source, line=line)["targets"]
    assert [target["label"] for target in targets] == [
        *("#1 response 503", "#1 error HTTP 503", "#2 response 503", "#2 error HTTP 503")
    ]
    editor.ask("goto", threadId=1, targetId=targets[-1]["id"])
    assert editor.event("stopped")["reason"] == "goto"
    latest = trigger_failing_run(node)
    editor.ask("restart")
    assert latest in editor.event("output")["output"], "the job has a later failure"
    assert editor.event("stopped")["reason"] == "exception"
    with pytest.raises(Refusal, match="has moved to another step"):
        editor.ask("variables", variablesReference=1)


def test_workflow_steps_are_threads_on_one_timeline(node: Node, editor: Editor) -> None:
    stopped = editor.open("failed", run=trigger_failing_run(node, "nightly"))
    names = {thread["id"]: thread["name"] for thread in editor.ask("threads")["threads"]}
    assert [*names.values()] == ["extract", "enough", "load"]
    assert names[stopped["threadId"]] == "load"
    paths = [source["path"] for source in editor.ask("loadedSources")["sources"]]
    assert paths == ["default/nightly.v1.yaml", "default/broken.v1.yaml"]
    assert editor.go("reverseContinue", 3)[0] == "entry"
    assert [thread["name"] for thread in editor.ask("threads")["threads"]] == ["extract"]
    editor.ask("setFunctionBreakpoints", breakpoints=[{"name": "request"}])
    assert [editor.go("continue")[2].split()[0] for _ in range(2)] == ["request", "#1"]
    assert len(editor.ask("threads")["threads"]) == 3


def test_unknown_runs_and_invalid_requests_are_rejected(editor: Editor) -> None:
    editor.ask("initialize", adapterID="chronos")
    with pytest.raises(Refusal, match="no run is open"):
        editor.ask("threads")
    with pytest.raises(Refusal, match="exe_none"):
        editor.ask("launch", run="exe_none")
    with pytest.raises(Refusal, match="Expected `str`"):
        editor.ask("launch", run=7)
    with pytest.raises(Refusal, match="is not supported"):
        editor.ask("disassemble", memoryReference="0")


def test_the_port_accepts_editors_and_rejects_http_requests(node: Node) -> None:
    command = [
        sys.executable,
        "-m",
        "app.cli.main",
        "--url",
        node.url,
        "run",
        "debug",
        "--port",
        "0",
    ]
    server = subprocess.Popen(command, cwd=ROOT, stderr=subprocess.PIPE, text=True)
    try:
        assert server.stderr is not None
        port = int(server.stderr.readline().partition("127.0.0.1:")[2].partition(";")[0])
        request = b'{"seq": 1, "type": "request", "command": "initialize"}'
        length = b"Content-Length: %d\r\n\r\n%b" % (len(request), request)
        for head, expects_response in ((b"", True), (b"POST / HTTP/1.1\r\nHost: a\r\n", False)):
            with socket.create_connection(("127.0.0.1", port)) as editor:
                editor.sendall(head + length)
                editor.shutdown(socket.SHUT_WR)
                response = b"".join(iter(lambda: editor.recv(65_536), b""))
            assert (b"supportsStepBack" in response) is expects_response
    finally:
        server.terminate()
        server.wait()
        assert server.stderr is not None
        server.stderr.close()
