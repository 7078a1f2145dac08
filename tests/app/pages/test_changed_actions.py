"""Tests that an action applies to what was shown, although the data changes before the click."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx
import pytest
from streamlit.testing.v1 import AppTest

from analytics.demo import facts
from app.console.session import Console
from app.features.regions.sharing import body_of
from app.features.templates.calls import publish_yaml
from engine.state.messages.findings import RecordFindings
from pages.notifications.notifications import TABLE as INCIDENTS
from tests.engine.history.events import make_finding
from tests.kit.console_forms import EDIT, assert_dropped, create
from tests.kit.features.regions import record_conflict
from tests.kit.features.templates import custom_template
from tests.kit.features.workflows import FakeLeader
from tests.kit.page_node import URL, PageNode, field, press
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        node.create_job("load")
        yield node


def open_capture(node: PageNode, name: str, view: str) -> tuple[AppTest, str]:
    """Show the latest request of a new request bin. Return the page and the bin's URL."""
    url = node.url + node.client.bins.create({"name": name})["capture_path"]
    httpx.post(url, json={"request": "shown"})
    at = node.pages.open("webhook_studio.webhooks", bin=f"default/{name}", capture="latest")
    at.session_state["capture_view"] = view
    return at.run(), url


def test_a_later_capture_is_not_resent(node: PageNode) -> None:
    at, url = open_capture(node, "resent", "Resend")
    field(at, "URL").set_value(url)
    httpx.post(url, json={"request": "later"})
    assert_dropped(press(at, "Send"))
    assert len(node.client.bins.list_captures("resent")["captures"]) == 2


@pytest.mark.parametrize("kind", ["job", "trigger"])
def test_a_later_capture_is_not_converted(node: PageNode, kind: str) -> None:
    at, url = open_capture(node, kind, "Convert")
    if kind == "trigger":
        at.button_group[-1].set_value("Trigger").run()
        field(at, "Secret of the sender").set_value("a-long-enough-token-for-a-test").run()
    httpx.post(url, json={"request": "later"})
    index = node.api_node.store.index
    assert_dropped(press(at, f"Create {kind}"))
    assert node.api_node.store.index == index


def test_the_chosen_job_is_captured(node: PageNode) -> None:
    node.client.bins.create({"name": "captured"})
    at = node.pages.open_part("webhook_studio.dialogs", "capture_job_dialog", "default/captured")
    at.selectbox[0].set_value("default/load").run()
    node.create_job("a-first", webhook={"url": URL, "body": "other"})
    press(at, "Capture request")
    assert "other" not in node.client.bins.read_capture("captured", "latest")["body"]


def test_the_password_of_an_edited_user_is_not_reset(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Console, "person", "root")
    create(node.pages, "users")
    at = node.pages.open("access.people", id="x")
    node.client.users.patch("x", {"roles": ["admin"]})
    index = node.api_node.store.index
    assert_dropped(press(at, "Reset password"))
    assert node.api_node.store.index == index


def test_a_resource_with_a_new_owner_is_not_transferred(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    owned = {
        "resource": "trigger/web/push",
        "owner": "ann",
        "permissions": [],
        "suspended_reason": "",
    }
    listed = {"resources": [owned], "total": 1}
    monkeypatch.setattr(type(node.client.owners), "list_owned_resources", lambda *_, **__: listed)
    at = node.pages.open("access.people", people_view="Owners")
    at.multiselect(key="owners_selected").select(owned["resource"])
    field(at, "New owner").set_value("finn").run()
    owned["owner"] = "bob"
    assert_dropped(press(at, "Transfer resources"))


def test_a_resource_with_a_newer_version_is_not_rolled_back(node: PageNode) -> None:
    semaphores = node.client.semaphores
    create(node.pages, "semaphores")
    semaphores.patch("x", {"permits": 2})
    at = node.pages.open("resources.resources", id="semaphore/default/x", resource_tab="Versions")
    semaphores.patch("x", {"permits": 3})
    press(at, "Roll back to version 1")
    assert semaphores.read("x")["permits"] == 3


def test_a_template_is_not_withdrawn_or_published_over_a_newer_version(node: PageNode) -> None:
    templates, ref = node.client.templates, ("reporting", "sales-digest")
    shown = publish_yaml(node.client, custom_template(), "default")
    withdrawing = node.pages.open_part("templates.template", "_confirm_withdraw", shown)
    publishing = node.pages.open_part("templates.marketplace", "_publish")
    publishing.text_area[0].set_value(custom_template("1.1.0").replace("[sales]", "[mine]"))
    theirs = publish_yaml(node.client, custom_template("1.1.0"), "default")
    assert press(withdrawing, "Withdraw").error
    assert press(publishing, "Publish").error
    assert templates.read(*ref, namespace="default")["tags"] == theirs["tags"]


@pytest.mark.parametrize(
    "label", ["Resolve", "Mute", "Not an anomaly", "This is expected", "Undo feedback"]
)
def test_another_users_decision_on_an_anomaly_is_not_overwritten(
    node: PageNode, label: str
) -> None:
    findings, job = node.client.findings, node.create_job(label.lower().replace(" ", "-"))
    finding = make_finding(id=f"fin_{job['name']}", job_id=job["id"])
    node.api_node.store.apply(RecordFindings(findings=(finding,)))
    if has_feedback := label == "Undo feedback":
        findings.give_feedback(finding.id, {"feedback": "expected"})
    at = node.pages.open_part(
        "anomalies.responses", "response_buttons", shown := findings.read(finding.id)
    )
    if has_feedback:
        findings.update_status(finding.id, "reopen")
        findings.give_feedback(finding.id, {"feedback": "false_positive"})
    else:
        findings.update_status(finding.id, "acknowledge", note="theirs")
    shown |= findings.read(finding.id)
    press(at, label)
    assert findings.read(finding.id) == shown


@pytest.mark.parametrize(
    ("part", "label", "path"),
    [("_confirm_done", "Mark as done", "done"), ("_confirm_again", "Run", "replay")],
)
def test_a_dialog_acts_on_its_run_and_not_a_later_one(
    node: PageNode, part: str, label: str, path: str
) -> None:
    job = node.create_job(path)
    run = node.client.executions.read(node.finished_run(job))
    at = node.pages.open_part("executions.run_actions", part, run["id"] if path == "done" else run)
    node.finished_run(job)
    for note in at.text_input:
        note.set_value("done by hand")
    assert not press(at, label).error
    created = node.client.executions.read(node.pages.went[-1][1]["id"])
    assert created["scheduled_time"] == run["scheduled_time"]


def test_cancel_does_not_reach_a_later_run(node: PageNode) -> None:
    job = node.create_job("cancelled")
    at = node.pages.open("executions.execution", id=(shown := node.start_run(job)))
    node.client.executions.cancel(shown)
    later = node.start_run(job)
    press(at, "Cancel now")
    assert node.client.executions.read(later)["status"] == "running"


def test_the_selected_job_is_disabled_and_not_one_added_before_it(node: PageNode) -> None:
    job = node.create_job("m-disabled", enabled=True)["id"]
    drawn = table_of(node.pages.open("jobs.jobs"), "jobs")
    added = node.create_job("a-added", enabled=True)["id"]
    press(drawn.act("Disable", job), "Disable · 1 job")
    assert [node.client.jobs.read(ref)["enabled"] for ref in (job, added)] == [False, True]


def test_a_job_that_was_edited_is_not_run_from_the_list(node: PageNode) -> None:
    job = node.create_job("edited")["id"]
    at = table_of(node.pages.open("jobs.jobs"), "jobs").act("Run now", job)
    node.client.jobs.patch(job, EDIT)
    index = node.api_node.store.index
    assert_dropped(press(at, "Run now · 1 job"))
    assert node.api_node.store.index == index


def test_the_bulk_change_that_was_shown_is_undone(node: PageNode) -> None:
    def change(name: str) -> str:
        job = node.create_job(name)["id"]
        node.client.bulk.apply(
            {"do": "change", "jobs": [job], "change": {"timezone": "Asia/Tokyo"}}
        )
        return job

    shown = change("shown")
    at = node.pages.open_part("jobs.bulk", "undoable_changes")
    later = change("later")
    press(at, "Undo")
    zones = [node.client.jobs.read(job)["timezone"] for job in (shown, later)]
    assert zones == ["UTC", "Asia/Tokyo"]


def test_a_newer_version_is_not_approved(node: PageNode) -> None:
    job = node.create_job("reviewed") | {"needs_review": True, "authored_by": ["ann"]}
    at = node.pages.open_part("jobs.review", "review_notice", job)
    job["version"] = node.client.jobs.patch(job["id"], EDIT)["version"]
    assert_dropped(press(at, "Approve version 1"))


def test_a_trial_is_not_started_on_an_edited_job(node: PageNode) -> None:
    job = node.create_job("tried")["id"]
    at = node.pages.open_part("advice.actions", "trial_form", job, 1, "30 4 * * *")
    node.client.jobs.patch(job, EDIT)
    assert press(at, "Start trial").error
    assert not node.client.jobs.read(job).get("canary")


def test_the_comment_that_was_shown_is_removed_and_others_stay(node: PageNode) -> None:
    comments, job = node.client.comments, node.create_job("discussed")["id"]
    about = f"job/{job}"
    comments.add({"about": about, "text": "shown"})
    at = node.pages.open("jobs.job", id=job)
    comments.add({"about": about, "text": "later"})
    press(at, "Remove")
    at = node.pages.open("jobs.job", id=job)
    comments.add({"about": about, "text": "last"})
    at.text_area[0].set_value("mine")
    press(at, "Comment")
    thread = comments.list(about=about)["comments"]
    assert [comment["text"] for comment in thread] == ["later", "last", "mine"]


@pytest.mark.parametrize("label", ["Save", "Save and resume"])
def test_an_edited_workflow_is_not_overwritten(node: PageNode, label: str) -> None:
    workflows, name = node.client.workflows, label.lower().replace(" ", "-")
    document = {"name": name, "nodes": {"load": {"type": "http", "config": {"url": URL}}}}
    workflow = workflows.create(document)["id"]
    leader = FakeLeader(node.api_node)
    leader.broken.add(f"{name}.load")
    run = workflows.trigger(workflow)["id"]
    leader.finish()
    node.wait_for_history()
    press(node.pages.open("executions.execution", id=run, step="load"), "Edit step")
    at = node.pages.open("jobs.job", **node.pages.went[-1][1])
    (url,) = (widget for widget in at.text_input if widget.value == URL)
    url.set_value(f"{URL}/mine").run()
    theirs = workflows.update(workflow, document | EDIT, if_match=1)
    press(at, label)
    assert workflows.read(workflow)["version"] == theirs["version"]
    assert not workflows.read_run(workflow, run).get("resumed_as")


def test_the_backup_that_was_shown_is_run(node: PageNode) -> None:
    create(node.pages, "backups", "m")
    at = node.pages.open("backups.backups")
    create(node.pages, "backups", "a")
    press(at, "Back up now")
    assert [len(node.requests("POST", f"backups/{name}/-/run")) for name in "am"] == [0, 1]


def test_undelivered_events_of_the_next_subscription_are_not_resent(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    subscriptions = node.client.subscriptions
    for name in "ab":
        create(node.pages, "subscriptions", name)
    status = subscriptions.status("a") | {"undelivered": [{}]}
    monkeypatch.setattr(type(subscriptions), "status", lambda *_, **__: status)
    monkeypatch.setattr("pages.subscriptions.subscriptions._table", lambda *_: None)
    at = node.pages.open("subscriptions.subscriptions")
    subscriptions.delete("a")
    index = node.api_node.store.index
    assert_dropped(press(at, "Resend undelivered events"))
    assert node.api_node.store.index == index


def test_stop_ends_its_experiment_and_stop_all_also_a_later_one(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    experiments = node.client.experiments
    for name in "ma":
        create(node.pages, "experiments", name)
    experiments.run("m")
    status = experiments.status("m") | {
        "notes": [{"at": "2026-01-01T00:00:00Z", "text": "started"}]
    }
    with monkeypatch.context() as patch:
        patch.setattr(type(experiments), "status", lambda *_, **__: status)
        stop, stop_all = (
            node.pages.open("chaos.experiments", experiment="default/m") for _ in range(2)
        )
        status["state"] = "begins"
        press(stop, "Stop")
    assert experiments.status("m")["state"] == "new"
    experiments.run("a")
    press(stop_all, "Stop all")
    assert experiments.status("a")["state"] == "new"


def test_a_version_that_was_not_shown_is_not_kept(node: PageNode) -> None:
    view = node.api_node.store.view
    conflict = record_conflict(
        node.api_node, body_of(view.job("default/load")) | {"schedule": "@daily"}
    )
    at = node.pages.open("regions.conflicts", conflict=conflict)
    node.client.jobs.patch("default/load", {"schedule": "@weekly"})
    assert_dropped(press(at, "Keep current version"))
    assert view.replicated.conflict(conflict).state == "open"


def test_a_location_is_not_taken_from_another_cluster(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    backups = node.client.backups
    create(node.pages, "backups", "shared")
    listed = backups.list_states()
    (status,) = (row for row in listed["backups"] if row["backup"] == "shared")
    status["error"] = "the cluster eu writes there: take-over shared"
    monkeypatch.setattr(type(backups), "list_states", lambda *_: listed)
    at = node.pages.open("backups.backups")
    status["error"] = "the cluster us writes there: take-over shared"
    assert_dropped(press(at, "Take over location now"))
    assert not node.requests("POST", "backups/shared/-/take-over")


def incident(identity: str) -> dict[str, Any]:
    empty = dict.fromkeys(("cause", "by", "execution_id"), "")
    return empty | {
        "id": identity,
        "title": identity,
        "state": "open",
        "opened_at": "2026-01-01T00:00:00Z",
    }


@pytest.fixture
def updated(node: PageNode, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The IDs of the incidents whose status the page updates."""
    ids: list[str] = []
    monkeypatch.setattr(
        type(node.client.incidents),
        "update_status",
        lambda _, identity, *__, **___: ids.append(identity),
    )
    return ids


@pytest.mark.parametrize("verb", ["Acknowledge", "Resolve"])
def test_only_the_selected_incidents_are_updated(
    node: PageNode, updated: list[str], verb: str
) -> None:
    listed = {"incidents": [incident("shown")], "total": 1}
    at = node.pages.open_part("notifications.notifications", "_incidents", listed, "")
    listed["incidents"].insert(0, incident("later"))
    press(table_of(at, INCIDENTS).act(verb), f"{verb} 1 incident")
    assert updated == ["shown"]


def test_another_incident_is_not_resolved(node: PageNode) -> None:
    chosen = incident("shown")
    at = node.pages.open_part("notifications.notifications", "_incident_actions", chosen)
    chosen |= incident("later")
    event = press(at, "Resolve").session_state[f"_{INCIDENTS}_event"]
    assert [item.id for item in event["items"]] == ["shown"]


@pytest.mark.parametrize(("label", "is_dismissed"), [("Dismiss", False), ("Restore", True)])
def test_a_recommendation_is_not_toggled_back(
    node: PageNode, label: str, is_dismissed: bool
) -> None:
    row = {
        "job_id": node.create_job(label.lower())["id"],
        "part": "retry",
        "schedule": None,
        "change": {},
        "dismissed": is_dismissed,
        "version": 1,
    }
    at = node.pages.open_part("advice.cards", "_buttons", row, "card")
    row["dismissed"] = not is_dismissed
    index = node.api_node.store.index
    assert not press(at, label).error
    assert node.api_node.store.index == index


def test_undoing_a_recommendation_does_not_discard_a_later_edit(node: PageNode) -> None:
    jobs, job = node.client.jobs, node.create_job("advised")["id"]
    row = dict.fromkeys(("predicted_gain", "measured_gain")) | {
        "job_id": job,
        "job_name": "advised",
        "namespace": "default",
        "by": "ann",
        "reason": "it failed",
        "at": "2027-01-01T00:00:00Z",
        "measured_runs": 0,
        "previous_version": 1,
        "version": jobs.patch(job, {"timeout": "9s"})["version"],
    }
    at = node.pages.open_part("advice.cards", "applied_card", row)
    row["version"] = jobs.patch(job, EDIT)["version"]
    assert_dropped(press(at, "Undo"))
    assert jobs.read(job)["version"] == row["version"]


def test_cancel_does_not_reach_a_later_workflow_run(node: PageNode) -> None:
    workflows = node.client.workflows
    nodes = {"sign": {"type": "approval", "config": {"message": "Publish?"}}}
    workflow = workflows.create({"name": "waiting", "nodes": nodes})["id"]
    at = node.pages.open("executions.execution", id=(shown := workflows.trigger(workflow)["id"]))
    workflows.cancel_run(workflow, shown)
    later = workflows.trigger(workflow)["id"]
    press(at, "Cancel now")
    assert workflows.read_run(workflow, later)["status"] != "cancelled"


def test_removing_the_demo_keeps_a_job_that_was_created_meanwhile(node: PageNode) -> None:
    node.client.demo.load(history="1d")
    at = node.pages.open_part("overview.demo_tour", "confirm_removal")
    job = node.create_job("mine", namespace=facts.NAMESPACE)["id"]
    press(at, "Remove")
    assert [row["id"] for row in node.client.jobs.list(namespace=facts.NAMESPACE)] == [job]
