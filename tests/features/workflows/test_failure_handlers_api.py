"""Tests that a failed step fails its run, unless the workflow has made up for it."""

import pytest

from tests.kit.features.workflows import Workflows, call, response_data

NOTIFIED = "charge -> copy, copy -> pub, copy -> notify: failure"
MIRRORED = "copy -> mirror: failure, copy -> load, mirror -> load"
ALWAYS = {"condition": "all_complete"}
RECOVERS = {"recovers": True}
NEVER = {"type": "condition", "config": {"expression": "false"}}


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


async def create(workflows, edges, **fields):
    """Create a workflow whose steps send requests, unless their `fields` have a type."""
    names = edges.replace(",", "").replace(":", "").split()
    nodes = {
        name: call(name) for name in names if name not in ("->", "failure", "complete", "true")
    }
    for name, own in fields.items():
        nodes[name] = own if "type" in own else nodes[name] | own
    await workflows.create(nodes, *edges.split(", "))


@pytest.mark.parametrize(
    ("edges", "fields", "broken", "called", "cause"),
    [
        (NOTIFIED, {}, "copy", "charge copy notify", "copy"),
        (NOTIFIED, {}, "copy notify", "charge copy notify", "copy"),
        ("copy -> notify: failure", {}, "copy", "copy notify", "copy"),
        ("copy -> notify: complete", {}, "copy", "copy notify", "copy"),
        ("copy -> notify", {"notify": ALWAYS}, "copy", "copy notify", "copy"),
        (f"{NOTIFIED}, pub -> notify", {}, "copy", "charge copy notify", "copy"),
        (f"{NOTIFIED}, pub -> notify: failure", {}, "copy", "charge copy notify", "copy"),
        (
            f"{NOTIFIED}, pub -> tidy, notify -> tidy",
            {"tidy": ALWAYS},
            "copy",
            "charge copy notify tidy",
            "copy",
        ),
        (
            f"{NOTIFIED}, copy -> tidy: complete, notify -> tidy",
            {},
            "copy",
            "charge copy notify tidy",
            "copy",
        ),
        (
            f"{NOTIFIED}, pub -> end, notify -> end",
            {"end": {"type": "join"}},
            "copy",
            "charge copy notify",
            "copy",
        ),
        (f"{NOTIFIED}, pub -> mail, notify -> mail", {}, "copy", "charge copy notify mail", "copy"),
        (
            f"lock -> copy, {MIRRORED}",
            {"load": {"undoes": "lock"}},
            "copy",
            "lock copy mirror load",
            "copy",
        ),
        (MIRRORED, {}, "copy", "copy mirror load", ""),
        (MIRRORED, {"load": {"condition": "any_success"}}, "copy", "copy mirror load", ""),
        (f"{MIRRORED}, load -> pub", {"load": {"type": "join"}}, "copy", "copy mirror pub", ""),
        (MIRRORED, {}, "copy mirror", "copy mirror", "copy"),
        (MIRRORED, {}, "copy load", "copy mirror load", "load"),
        (
            f"{MIRRORED}, mirror -> tape: failure, tape -> load",
            {},
            "copy mirror",
            "copy mirror tape load",
            "",
        ),
        (NOTIFIED, {"notify": RECOVERS}, "copy", "charge copy notify", ""),
        (NOTIFIED, {"notify": RECOVERS}, "copy notify", "charge copy notify", "notify"),
        (
            f"{NOTIFIED}, ok -> notify: true",
            {"notify": RECOVERS, "ok": NEVER},
            "copy",
            "charge copy",
            "copy",
        ),
    ],
)
async def test_a_run_succeeds_only_if_it_made_up_for_a_failure(
    workflows, client, edges, fields, broken, called, cause
):
    await create(workflows, edges, **fields)
    run = await workflows.start(broken=broken.split())
    assert workflows.called == called.split()
    ended = await response_data(client.get(f"/api/v1/executions/{run['id']}"))
    assert ended["status"] == ("failed" if cause else "success")
    assert not cause or f"{cause}: HTTP 400" in ended["reason"]


async def test_a_resume_finishes_the_work_after_a_notification(workflows):
    await create(workflows, NOTIFIED, notify={"undoes": []})
    run = await workflows.resume(await workflows.start(broken=["copy"]))
    assert (run["status"], workflows.called) == ("success", ["copy", "pub"])


async def test_only_the_step_after_a_failure_edge_can_recover(client):
    nodes = {"copy": call("copy"), "tidy": call("tidy", **RECOVERS)}
    document = {"name": "nightly", "nodes": nodes, "edges": ["copy -> tidy: complete"]}
    response = await client.post("/api/v1/workflows", json=document)
    assert (response.status_code, "no failure edge" in response.text) == (400, True)
