"""Tests for `chronosctl workflow`: applying, running, restarting and approving."""

from __future__ import annotations

import json
from pathlib import Path

import httpx
import pytest

from app.features.resources import stored
from engine.state.messages.workers import RegisterWorker
from tests.kit.api_node import ApiNode
from tests.kit.features.workers import STEP
from tests.kit.features.workflows import NIGHTLY, FakeLeader
from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode


@pytest.mark.slow
def test_a_workflow_is_applied_run_restarted_and_approved(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    leader, file = FakeLeader(served_api_node), tmp_path / "nightly.json"
    file.write_text(json.dumps({"kind": "workflow"} | NIGHTLY))
    assert "created" in run("apply", "-f", str(file)).output
    assert "unchanged" in run("apply", "-f", str(file)).output
    assert "nightly" in run("workflow", "list").output
    assert "extract" in run("get", "workflow", "nightly").output

    planned = run("workflow", "plan", "nightly", "--by", "06:00").output
    assert "finishes in time for" in planned
    assert "extract" in run("workflow", "plan", "-f", str(file)).output

    leader.broken = {"publish"}
    broke = run("workflow", "run", "nightly", "-i", "day=2026-01-31").output.split()[0]
    leader.finish()
    waits = run("workflow", "status", "nightly").output
    assert "sign" in waits
    assert "waiting" in waits
    assert "2 of 2" in waits
    assert run("workflow", "approve", "nightly", broke, "sign", "--note", "fine").exit_code == 0
    leader.finish()
    assert f"{broke} failed: " in run("workflow", "status", "nightly", broke).output

    leader.broken.clear()
    leader.called.clear()
    preview = " ".join(run("workflow", "resume", "nightly", broke, "--dry-run").output.split())
    assert "sign reuse it has succeeded publish run it did not succeed" in preview
    restarted = run("workflow", "resume", "nightly", broke).output.split()[0]
    leader.finish()
    assert leader.called == ["publish"]
    assert served_api_node.history.wait_for(served_api_node.store.view.applied_index, 60)
    runs = json.loads(run("workflow", "runs", "nightly", "--output", "json").output)
    assert [(item["id"], item["status"]) for item in runs] == [
        (restarted, "success"),
        (broke, "failed"),
    ]
    assert f"resumed as {restarted}: success" in run("workflow", "status", "nightly", broke).output
    assert "--force" in run("workflow", "resume", "nightly", broke).output
    assert "pending" in run("workflow", "resume", "nightly", broke, "--force").output
    for action in ("skip", "mark-done"):
        leader.finish()
        marked = run("workflow", action, "nightly", broke, "publish", "--note", "sent", "--force")
        assert "note on publish: sent" in marked.output
    assert run("delete", "workflow", "nightly").exit_code == 0


WRITTEN = """\
# for the warehouse
kind: workflow
name: told  # by night
schedule: "0 2 * * *"
nodes:
  load: {type: http, config: {url: "http://h/load"}}  # slow
  tell:
    # its address changes
    type: http
    config: {url: "http://h/tell"}
edges:
  - load -> tell  # at once
"""


@pytest.mark.slow
def test_workflow_yaml_keeps_its_comments_and_formatting(
    run: Run, served: ServedNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "told.yaml"
    file.write_text(f"kind: channel\nname: ops\naddress: https://h/x\n---\n{WRITTEN}")
    run("apply", "-f", str(file))
    assert run("get", "workflow", "told").output == WRITTEN
    assert run("apply", "-f", str(file)).output.count("unchanged") == 2
    file.write_text(WRITTEN.replace("# slow", "# quick"))
    assert '+  load: {type: http, config: {url: "http://h/load"}}  # quick' in (
        run("diff", "-f", str(file)).output
    )

    monkeypatch.setenv("VISUAL", "sed -i s/slow/late/")
    assert "workflow told is at version 2" in run("edit", "workflow", "told").output
    late = WRITTEN.replace("slow", "late")
    assert run("get", "workflow", "told").output == late
    patch = {"nodes": {"tell": {"config": {"url": "http://h/2"}}}, "schedule": "0 3 * * *"}
    assert httpx.patch(f"{served.url}/api/v1/workflows/default/told", json=patch).is_success
    changed = late.replace('"http://h/tell"', "'http://h/2'").replace('"0 2 * * *"', "0 3 * * *")
    assert run("get", "workflow", "told").output == changed


def test_the_status_of_a_broadcast_lists_its_workers(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    leader, file = FakeLeader(served_api_node), tmp_path / "nightly.json"
    file.write_text(json.dumps({"kind": "workflow", "name": "nightly", "nodes": {"rotate": STEP}}))
    run("apply", "-f", str(file))
    served_api_node.store.apply(
        RegisterWorker(worker="web1", session="s", labels=("role=web",), version="", places=1)
    )
    run("workflow", "run", "nightly")
    leader.finish()
    last_line = run("workflow", "status", "nightly").output.splitlines()[-1]
    assert last_line.split()[:3] == ["rotate", "web1", "pending"]


def test_get_lists_the_workflows_of_all_pages(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stored, "PAGE_SIZE", 2)
    documents = (json.dumps(NIGHTLY | {"kind": "workflow", "name": name}) for name in "abc")
    run("apply", "-f", "-", stdin="\n---\n".join(documents))
    listed = json.loads(run("get", "workflow", "-o", "json").output)
    assert [workflow["name"] for workflow in listed] == list("abc")


@pytest.mark.slow
def test_declared_inputs_are_applied_compared_and_exported(run: Run, tmp_path: Path) -> None:
    file = tmp_path / "nightly.yaml"
    for default, result in [("a", "created"), ("a", "unchanged"), ("b", "updated")]:
        inputs = [{"name": "day", "type": "string", "default": default}]
        file.write_text(json.dumps({"kind": "workflow"} | NIGHTLY | {"inputs": inputs}))
        assert result in run("apply", "-f", str(file)).output
    file.write_text(run("get", "workflow", "nightly", "-o", "yaml").output)
    assert "unchanged" in run("apply", "-f", str(file)).output
