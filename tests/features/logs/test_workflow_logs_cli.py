"""Tests for `chronosctl logs` with a workflow."""

import json
import re

import pytest

from app.features.logs import workflow_steps
from tests.kit.features.workflows import FakeLeader


def call(**fields):
    return {"type": "http", "config": {"url": "http://127.0.0.1:9/"}} | fields


@pytest.fixture
def leader(run, served_api_node):
    nodes = {
        "publish": call(retry_policy={"max_attempts": 1}),
        "inner": {"type": "sub_workflow", "config": {"workflow": "a"}},
        "load": call(each="[1, 2]"),
        "extract": call(),
        "tidy": call(),
    }
    edges = ["extract -> load", "load -> inner", "inner -> publish", "publish -> tidy"]
    for workflow in (
        {"name": "a", "nodes": {"check": call()}},
        {"name": "nightly", "nodes": nodes, "edges": edges},
    ):
        applied = run("apply", "-f", "-", stdin=json.dumps({"kind": "workflow"} | workflow))
        assert applied.exit_code == 0, applied.output
    leader = FakeLeader(served_api_node)
    leader.responses = {name: f"{name} said" for name in (*nodes, "check")}
    return leader


def lines(result):
    return re.sub(r"exe_\w+", "RUN", result.stdout).splitlines()


def test_the_logs_of_the_steps_are_printed_in_order(run, leader):
    leader.broken = {"publish"}
    failed = run("workflow", "run", "nightly").stdout.split()[0]
    leader.finish()
    printed = run("logs", "nightly")
    assert lines(printed) == [
        *("==> extract: RUN <==", "extract said"),
        *("==> load[0]: RUN <==", "load said"),
        *("==> load[1]: RUN <==", "load said"),
        "==> inner: RUN <==",
        *("==> inner/check: RUN <==", "check said"),
        *("==> publish: RUN <==", "publish said"),
        "==> tidy: skipped <==",
    ]
    assert f"{failed} failed: " in printed.stderr
    assert (printed.exit_code, run("logs", failed).stdout) == (0, printed.stdout)
    assert run("logs", failed, "--follow").exit_code == 1
    matches = [line for line in lines(run("logs", failed, "--grep", "^c")) if line[0] != "="]
    assert matches == ["1:check said"]

    for _ in range(2):
        failed = run("workflow", "resume", "nightly", failed).stdout.split()[0]
        leader.finish()
    resumed = lines(run("logs", "nightly"))
    assert resumed[:4] == [
        *("==> extract: reused from RUN <==", "extract said"),
        *("==> load[0]: reused from RUN <==", "load said"),
    ]
    assert resumed[-4:] == lines(printed)[-4:]


def test_an_open_run_is_printed_so_far_or_followed_to_its_end(run, leader, monkeypatch):
    run("workflow", "run", "nightly")
    assert "no output yet" in run("logs", "nightly").stderr
    while "extract" not in leader.called:
        leader.step()
    assert lines(run("logs", "nightly")) == ["==> extract: RUN <==", "extract said"]

    def step_until(read, is_done, **_options):
        while not is_done(result := read()):
            leader.finish()
        return result

    monkeypatch.setattr(workflow_steps, "wait_until", step_until)
    followed = run("logs", "nightly", "--follow")
    assert (followed.stdout, followed.exit_code) == (run("logs", "nightly").stdout, 0)
    assert lines(followed)[-1] == "tidy said"
