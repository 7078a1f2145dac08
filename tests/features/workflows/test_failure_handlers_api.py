"""Tests that a failed step fails its run, unless the workflow has made up for it."""

import pytest

from tests.kit.features.workflows import PATH, Workflows, call, response_data

NOTIFIED = "charge -> copy, copy -> pub, copy -> notify: failure"
MIRRORED = "copy -> mirror: failure, copy -> load, mirror -> load"
ALWAYS = {"condition": "all_complete"}
RECOVERS = {"recovers": True}
MIRROR = {"mirror": RECOVERS}
NEVER = {"type": "condition", "config": {"expression": "false"}}


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


def nodes_of(edges, **fields):
    """Return the steps of some edges, which send requests unless their `fields` have a type."""
    names = edges.replace(",", "").replace(":", "").split()
    nodes = {
        name: call(name) for name in names if name not in ("->", "failure", "complete", "true")
    }
    for name, own in fields.items():
        nodes[name] = own if "type" in own else nodes[name] | own
    return nodes


async def create(workflows, edges, **fields):
    await workflows.create(nodes_of(edges, **fields), *edges.split(", "))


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
        (
            f"{NOTIFIED}, pub -> mail, notify -> mail",
            {"notify": {"recovers": False}},
            "copy",
            "charge copy notify mail",
            "copy",
        ),
        (
            f"lock -> copy, {MIRRORED}",
            {"load": {"undoes": "lock"}},
            "copy",
            "lock copy mirror load",
            "copy",
        ),
        (MIRRORED, MIRROR, "copy", "copy mirror load", ""),
        (MIRRORED, MIRROR | {"load": {"condition": "any_success"}}, "copy", "copy mirror load", ""),
        (
            f"{MIRRORED}, load -> pub",
            MIRROR | {"load": {"type": "join"}},
            "copy",
            "copy mirror pub",
            "",
        ),
        (MIRRORED, MIRROR, "copy mirror", "copy mirror", "mirror"),
        (MIRRORED, MIRROR, "copy load", "copy mirror load", "load"),
        (
            f"{MIRRORED}, mirror -> tape: failure, tape -> load",
            MIRROR | {"tape": RECOVERS},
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


async def test_a_resume_tries_an_optional_step_again(workflows):
    await create(
        workflows, f"{NOTIFIED}, charge -> other", notify={"recovers": "until_retry", "undoes": []}
    )
    run = await workflows.resume(await workflows.start(broken=["copy", "other"]))
    assert (run["status"], sorted(workflows.called)) == ("success", ["copy", "other", "pub"])


async def test_a_resume_repeats_the_work_that_went_on_without_the_failed_step(workflows):
    await create(workflows, MIRRORED, mirror={"recovers": False, "undoes": []})
    await workflows.resume(await workflows.start(broken=["copy"]))
    assert workflows.called == ["copy", "load"]


async def test_a_branch_that_merges_again_cannot_recover_until_a_retry(client):
    nodes = nodes_of(MIRRORED, mirror={"recovers": "until_retry"})
    document = {"name": "nightly", "nodes": nodes, "edges": MIRRORED.split(", ")}
    response = await client.post("/api/v1/workflows", json=document)
    assert (response.status_code, "mirror.recovers" in response.text) == (400, True)


async def test_only_the_step_after_a_failure_edge_can_recover(client):
    nodes = {"copy": call("copy"), "tidy": call("tidy", **RECOVERS)}
    document = {"name": "nightly", "nodes": nodes, "edges": ["copy -> tidy: complete"]}
    response = await client.post("/api/v1/workflows", json=document)
    assert (response.status_code, "no failure edge" in response.text) == (400, True)


@pytest.mark.parametrize(
    "edges", [MIRRORED, "copy -> mirror: failure, copy -> a, a -> load, mirror -> load"]
)
async def test_a_handler_whose_branch_merges_again_must_say_whether_it_recovers(client, edges):
    document = {"name": "nightly", "nodes": nodes_of(edges), "edges": edges.split(", ")}
    response = await client.post("/api/v1/workflows", json=document)
    assert (response.status_code, "mirror.recovers" in response.text) == (400, True)


FALLBACK = RECOVERS | {"undoes": []}
TAPED = f"{MIRRORED}, mirror -> tape: failure, tape -> load"


@pytest.mark.parametrize(
    ("edges", "broken", "called"),
    [
        (MIRRORED, "copy load", "load"),
        (MIRRORED, "copy mirror", "copy load"),
        (TAPED, "copy mirror load", "load"),
        (
            "copy -> mirror: failure, mirror -> check, copy -> load, check -> load",
            "copy check",
            "check load",
        ),
    ],
)
async def test_a_resume_does_not_repeat_what_a_fallback_has_done(workflows, edges, broken, called):
    fallbacks = {name: FALLBACK for name in ("mirror", "tape") if name in edges}
    await create(workflows, edges, **fallbacks)
    run = await workflows.resume(await workflows.start(broken=broken.split()))
    assert (run["status"], workflows.called) == ("success", called.split())


async def test_a_failure_stands_through_several_resumes(workflows, client):
    await create(workflows, f"{MIRRORED}, load -> pub", mirror=FALLBACK)
    run = await workflows.resume(await workflows.start(broken=["copy", "load"]), broken=["pub"])
    run = await workflows.resume(run)
    assert (run["status"], workflows.called) == ("success", ["pub"])
    assert run["node_states"]["copy"]["is_recovered"]
    assert [run["node_states"][name]["status"] for name in ("copy", "mirror")] == [
        "failed",
        "reused",
    ]


async def test_a_user_can_try_the_failed_step_again(workflows):
    await create(workflows, MIRRORED, mirror=FALLBACK)
    await workflows.resume(await workflows.start(broken=["copy", "load"]), **{"from": ["copy"]})
    assert workflows.called == ["copy", "load"]


async def test_a_failed_step_runs_again_if_its_fallback_was_undone(workflows):
    nodes = nodes_of(MIRRORED, mirror=FALLBACK) | {"undo": call("undo", compensates="mirror")}
    await workflows.create(nodes, *MIRRORED.split(", "))
    await workflows.resume(await workflows.start(broken=["copy", "load"]))
    assert workflows.called == ["copy", "load"]


async def test_a_sub_workflow_keeps_the_work_of_its_fallback(workflows):
    await workflows.create(nodes_of(MIRRORED, mirror=FALLBACK), *MIRRORED.split(", "), name="a")
    await workflows.create({"inner": {"type": "sub_workflow", "config": {"workflow": "a"}}})
    run = await workflows.resume(await workflows.start(broken=["copy", "load"]))
    assert (run["status"], workflows.called) == ("success", ["load"])


async def test_a_failure_stands_while_an_earlier_step_is_repeated(workflows):
    edges = f"lock -> copy, {MIRRORED}, load -> unlock: complete"
    await create(workflows, edges, mirror=FALLBACK, unlock={"undoes": "lock"})
    await workflows.resume(await workflows.start(broken=["copy", "load"]))
    assert workflows.called == ["lock", "mirror", "load", "unlock"]


async def test_a_resume_after_the_renaming_of_a_fallback_needs_consent(workflows, client):
    await create(workflows, MIRRORED, mirror=FALLBACK)
    run = await workflows.start(broken=["copy", "load"])
    edges = MIRRORED.replace("mirror", "tape")
    renamed = {
        "name": "nightly",
        "nodes": nodes_of(edges, tape=FALLBACK),
        "edges": edges.split(", "),
    }
    await response_data(client.put(PATH, json=renamed))
    assert "mirror has done the work of copy" in await workflows.rejection(run)


CHECKED = "copy -> ok: failure, ok -> mirror: true, copy -> load, mirror -> load"


@pytest.mark.parametrize(
    ("expression", "called", "status"),
    [("true", "copy mirror load", "success"), ("false", "copy", "failed")],
)
async def test_a_fallback_behind_a_condition_counts_only_if_it_runs(
    workflows, expression, called, status
):
    condition = {"type": "condition", "config": {"expression": expression}}
    await create(workflows, CHECKED, ok=condition, mirror=RECOVERS)
    run = await workflows.start(broken=["copy"])
    assert (workflows.called, run["status"]) == (called.split(), status)


async def test_a_condition_cannot_recover(client):
    nodes = nodes_of(CHECKED, ok=NEVER | RECOVERS)
    document = {"name": "nightly", "nodes": nodes, "edges": CHECKED.split(", ")}
    response = await client.post("/api/v1/workflows", json=document)
    assert (response.status_code, "a condition does no work" in response.text) == (400, True)
