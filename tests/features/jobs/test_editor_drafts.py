"""Tests of the job editor's two views, and of duplicates, restored jobs, templates and exports."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx
import pytest
from streamlit.testing.v1 import AppTest

from app.console.session import WRITE_TIMEOUT_S, Console, shared_client
from app.formats.document import parse
from pages.jobs.definition import editable_fields
from pages.jobs.export import jobs_yaml
from tests.kit.fixtures.pages import write, written
from tests.kit.page_node import URL, PageNode, buttons, field, press, texts, unescaped_texts

pytestmark = pytest.mark.slow

SECRET_WEBHOOK = {
    "url": f"{URL}?token=in-url",
    "headers": {"X-Api-Key": "in-header"},
    "auth": {"type": "bearer", "token": "in-auth"},
}
PING_KEY = "6f1c2d3e-4a5b-4c6d-8e7f-901234567890"
STEP = {"type": "delay", "config": {"duration": "1s"}}
WORKFLOW = {"name": "flow", "schedule": "@daily", "nodes": {"one": STEP}}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def show(app: AppTest, view: str) -> AppTest:
    return app.button_group(key="view").set_value(view).run()


def warnings(app: AppTest) -> str:
    return "\n".join(warning.value for warning in app.warning).replace("\\", "")


def job_names(node: PageNode) -> set[str]:
    return {job["name"] for job in node.client.jobs.list()}


def test_form_and_yaml_are_views_of_one_draft(node: PageNode) -> None:
    job = node.create_job("views")["id"]
    app = node.pages.open("jobs.editor", id=job)
    field(app, "Description").set_value("from the form")  # arrives together with the click
    assert "description: from the form" in written(show(app, "YAML"))
    write(app, written(app).replace("timeout: 5m", "timeout: 9m  # slow"))
    assert field(show(app, "Form"), "Timeout").value == "9m"
    field(app, "Timeout").set_value("8m").run()
    assert "timeout: 8m  # slow" in written(app)
    press(app, "Save")
    saved = node.client.jobs.read(job)
    assert (saved["description"], saved["timeout"]) == ("from the form", "8m")


def test_pasted_yaml_keeps_what_the_form_does_not_edit(node: PageNode) -> None:
    node.create_job("upstream")
    app = node.pages.open("jobs.editor", view="YAML")
    write(
        app,
        "kind: job\nid: job_1\nname: pasted\nschedule: '@daily'\ndepends_on: [upstream]\n"
        f"webhook: {{url: '{URL}', method: put}}\n",
    )
    show(app, "Form")
    assert "cannot show depends_on" in warnings(app)
    assert [box.value for box in app.selectbox if box.label == "Method"] == ["PUT"]
    press(field(app, "Description").set_value("mine").run(), "Save")
    saved = node.client.jobs.read("default/pasted")
    assert (saved["description"], saved["dependencies"]["depends_on"]) == ("mine", ["upstream"])


@pytest.mark.parametrize(
    "text",
    [
        "",
        "name: [1]\nconcurrency: maybe\nretry_policy: 3\ntags: [a]\nenabled: 2\ninputs: 5",
        "webhook: {auth: {type: [x]}, headers: 1, accepted: {}, success_codes: 7, method: 1}",
        "webhook: text\ndependencies: {condition: x}\nregion_config: 1\npause_after_failures: -1",
        "dispatch: {type: command, command: {run: 5, labels: 1}}",
        "dispatch: {type: report, report: {slo: high}}",
        "dispatch: {type: unheard-of}\ntimezone: Nowhere\nstarts_at: soon",
        "dispatch: [1]",
    ],
)
def test_form_shows_any_document_without_changing_it(node: PageNode, text: str) -> None:
    app = node.pages.open("jobs.editor", view="YAML")
    write(app, text)
    assert not app.exception
    assert not show(app, "Form").exception
    assert written(show(app, "YAML")) == text


def test_invalid_yaml_is_reported_and_kept(node: PageNode) -> None:
    app = node.pages.open("jobs.editor", view="YAML")
    write(app, "name: [")
    press(show(app, "Form"), "Save")
    assert "is not YAML" in texts(app)
    assert (written(app), app.button_group(key="view").value) == ("name: [", "YAML")


def test_secrets_typed_into_the_form_are_saved_but_stay_out_of_the_yaml(node: PageNode) -> None:
    job = node.create_job("typed", webhook=SECRET_WEBHOOK)["id"]
    app = node.pages.open("jobs.editor", id=job)
    field(app, "Token").set_value("hunter2")
    (headers,) = (area for area in app.text_area if area.label == "Headers")
    headers.set_value("X-Api-Key: hunter3").run()
    assert "hunter" not in written(show(app, "YAML"))
    press(show(app, "Form"), "Save")
    assert "hunter" not in written(app)
    typed = {"auth": {"token": "hunter2"}, "headers": {"X-Api-Key": "hunter3"}}
    assert node.client.jobs.patch(job, {"webhook": typed})["version"] == 2, "this is no change"


def test_saving_keeps_a_rename_and_a_disable_that_happened_meanwhile(node: PageNode) -> None:
    jobs = node.client.jobs
    for name, change in {
        "disabled": jobs.disable,
        "renamed": lambda job: jobs.patch(job, {"name": "other-name", "enabled": False}),
    }.items():
        job = node.create_job(name, enabled=True)["id"]
        app = node.pages.open("jobs.editor", id=job)
        change(job)
        field(app, "Description").set_value("mine")
        press(app, "Save")
        assert (jobs.read(job)["description"], jobs.read(job)["enabled"]) == ("mine", False)
    assert "other-name" in job_names(node)


def test_draft_is_not_saved_over_a_job_that_took_the_name(node: PageNode) -> None:
    first = node.create_job("reborn")["id"]
    app = node.pages.open("jobs.editor", id="default/reborn")
    field(app, "Description").set_value("mine").run()
    node.client.jobs.delete(first)
    second = node.create_job("reborn")["id"]
    assert "was deleted" in warnings(press(app, "Save"))
    assert "description: mine" in texts(app)
    assert node.client.jobs.read(second)["version"] == 1


def test_save_and_run_starts_nothing_unseen_and_asks_for_inputs(node: PageNode) -> None:
    job = node.create_job("asking", inputs={"shop": "north"})["id"]
    app = node.pages.open("jobs.editor", id=job)
    node.client.jobs.patch(job, {"webhook": {"url": f"{URL}/other"}})
    press(app, "Save and run now")
    assert node.pages.went[-1] == ("job", {"id": job})

    press(node.pages.open("jobs.editor", id=job), "Save and run now")
    app = node.pages.open("jobs.job", **node.pages.went[-1][1])
    assert field(app, "shop").value == "north"
    assert not node.requests("POST", f"jobs/{job}/trigger")


def test_duplicate_needs_its_own_secrets_and_leaves_the_original(node: PageNode) -> None:
    node.client.channels.create({"name": "ops", "address": URL})
    job = node.create_job("original", webhook=SECRET_WEBHOOK, enabled=True, timeout="7m")
    rule = {"name": "job.original", "jobs": ["default/original"], "channels": ["default/ops"]}
    node.client.rules.create(rule)
    press(node.pages.open("jobs.job", id=job["id"]), "Duplicate")
    app = node.pages.open("jobs.editor", **node.pages.went[-1][1])
    assert "webhook.url, webhook.headers.X-Api-Key, webhook.auth.token" in warnings(app)
    assert "Not saved: 3 errors" in texts(press(app, "Save"))

    field(app, "URL").set_value(URL)
    field(app, "Token").set_value("new")
    next(area for area in app.text_area if area.label == "Headers").set_value("").run()
    node.client.jobs.patch(job["id"], {"timeout": "1m"})
    press(app, "Save")
    copy = node.client.jobs.read("default/original-copy")
    assert (copy["timeout"], copy["enabled"]) == ("7m", False)
    assert node.client.jobs.read(job["id"])["version"] == 2
    for name in ("original", "original-copy"):
        assert node.client.rules.read(f"default/job.{name}")["channels"] == ["default/ops"]


def test_duplicate_of_a_heartbeat_has_its_own_ping_url(node: PageNode) -> None:
    job = node.create_job("beat", dispatch={"type": "heartbeat", "heartbeat": {"key": PING_KEY}})
    app = node.pages.open("jobs.editor", copy=job["id"])
    node.client.jobs.delete(job["id"])
    press(app, "Save")
    assert PING_KEY not in node.client.jobs.read("default/beat-copy")["ping"]


def test_workflow_is_duplicated(node: PageNode) -> None:
    original = node.client.workflows.create(WORKFLOW)
    press(node.pages.open("jobs.editor", copy=original["id"]), "Save")
    assert node.client.workflows.read("default/flow-copy")["nodes"] == original["nodes"]


def test_deleted_job_shows_its_history_and_is_copied(node: PageNode) -> None:
    job = node.create_job("gone", description="*first*", webhook={"url": URL, "body": "token=a"})
    node.client.jobs.patch(job["id"], {"description": "second"})
    node.client.jobs.delete(job["id"])
    app = node.pages.open("jobs.job", id=job["id"])
    assert not app.exception
    assert not app.error
    assert "description: second" in texts(app)
    press(app.selectbox[0].set_value(1).run(), "Create a new job from this version")
    app = node.pages.open("jobs.editor", **node.pages.went[-1][1])

    successor = node.create_job("gone")
    assert "Not saved:" in texts(press(app, "Save"))
    assert node.client.jobs.read(successor["id"])["version"] == 1
    node.client.jobs.delete(successor["id"])
    press(app, "Save")
    assert editable_fields(node.client.jobs.read("default/gone")) == editable_fields(job)


@pytest.mark.parametrize(
    ("dialog", "button"), [("_confirm_run", "Run"), ("_confirm_delete", "Delete")]
)
def test_dialog_refuses_a_job_that_was_edited_meanwhile(
    node: PageNode, dialog: str, button: str
) -> None:
    job = node.create_job(f"edited-{button}")
    app = node.pages.open_part("jobs.job_actions", dialog, job)
    node.client.jobs.patch(job["id"], {"description": "changed"})
    assert press(app, button).error
    assert job["name"] in job_names(node)
    assert not node.requests("POST", f"jobs/{job['id']}/trigger")


def test_enable_and_rollback_refuse_a_version_that_was_not_shown(node: PageNode) -> None:
    jobs, job = node.client.jobs, node.create_job("moving")["id"]
    jobs.patch(job, {"description": "2"})
    app = node.pages.open("jobs.job", id=job, job_tab="Versions")
    for version, button in ((3, "Enable"), (4, "Roll back to version 1")):
        jobs.patch(job, {"description": str(version)})
        press(app, button)
        assert (jobs.read(job)["version"], jobs.read(job)["enabled"]) == (version, False)
    press(app, "Roll back to version 1")
    assert jobs.read(job)["version"] == 5


def test_template_of_a_workflow_asks_for_the_secrets_of_its_steps(node: PageNode) -> None:
    config = {"url": "http://127.0.0.1:9/", "body": '{"client_secret": "in-body"}'}
    flow = {"name": "steps", "nodes": {"call": {"type": "http", "config": config}}}
    job = node.client.jobs.read(node.client.workflows.create(flow)["id"])
    app = node.pages.open_part("jobs.job_template", "template_dialog", job)
    assert [error.value for error in press(app, "Publish template").error] == []
    template = str(node.client.templates.read("maintenance", "steps", namespace="default"))
    assert "in-body" not in template
    assert "{{secret_client_secret}}" in template


def test_template_asks_for_the_secrets_of_the_job_that_was_shown(node: PageNode) -> None:
    webhook = SECRET_WEBHOOK | {"method": "POST", "body": '{"password": "in-body", "n": 1}'}
    job = node.create_job("Nightly.Sync", webhook=webhook, timeout="7m")
    app = node.pages.open_part("jobs.job_template", "template_dialog", job)
    node.client.jobs.patch(job["id"], {"timeout": "1m"})
    assert not press(app, "Publish template").error
    template = node.client.templates.read("maintenance", "nightly-sync", namespace="default")
    assert template["job"]["timeout"] == "7m"
    assert "***" not in str(template["job"])
    assert "in-body" not in str(template)
    assert str(template["job"]).count("{{secret_") == 4


@pytest.mark.parametrize(
    "dispatch",
    [
        {"type": "command", "command": {"run": "echo $HOME"}},
        {"type": "heartbeat", "heartbeat": {"key": PING_KEY.replace("6", "7")}},
        {"type": "report", "report": {"kind": "weekly"}},
        {"type": "workflow", "workflow": {"nodes": {"one": STEP}}},
    ],
    ids=lambda dispatch: dispatch["type"],
)
def test_template_of_any_target_can_be_installed(node: PageNode, dispatch: dict[str, Any]) -> None:
    name = f"reused-{dispatch['type']}"
    job = node.create_job(name, dispatch=dispatch)
    press(node.pages.open_part("jobs.job_template", "template_dialog", job), "Publish template")
    installed = node.client.templates.install("maintenance", name, {"name": f"{name}-2"})
    assert (installed["schedule"], installed["dispatch"]["type"]) == (
        job["schedule"],
        dispatch["type"],
    )


def test_export_is_applied_unchanged_and_names_its_redacted_secrets(node: PageNode) -> None:
    targets: list[dict[str, Any]] = [
        {"webhook": SECRET_WEBHOOK, "description": "a\n---\nb: #"},
        {"dispatch": {"type": "command", "command": {"run": "echo '***'"}}, "tags": {"on": "no"}},
        {"dispatch": {"type": "report", "report": {"kind": "weekly"}}, "enabled": True},
        {"dispatch": {"type": "heartbeat", "heartbeat": {}}},
    ]
    ids = [node.create_job(f"export-{n}", **fields)["id"] for n, fields in enumerate(targets)]
    ids.append(node.client.workflows.create(WORKFLOW | {"name": "export-flow"})["id"])
    text = jobs_yaml(Console(node.client, {}), [*ids, "job_deleted"])
    assert text.count("# *** replaces the secrets") == 1
    applied = node.client.apply_documents({"documents": parse(text, "jobs.yaml")})
    assert [entry["result"] for entry in applied["documents"]] == ["unchanged"] * len(ids)


def test_import_opens_chronos_yaml_in_the_editor(node: PageNode) -> None:
    text = f"name: imported\nschedule: '@daily'\nwebhook: {{url: '{URL}'}}\n"
    app = node.pages.open("imports.import_wizard")
    app.text_area[0].set_value(f"{text}---\n{text}").run()
    assert "chronosctl apply" in texts(app)
    assert "Open in the editor" not in buttons(app)
    press(app.text_area[0].set_value(text).run(), "Open in the editor")
    assert node.pages.went[-1] == ("editor", {"pasted": "true", "view": "YAML"})
    assert written(app) == text


def test_scheduled_report_is_the_one_on_screen(node: PageNode) -> None:
    params = {"since": "30d", "report_slo": "99.9", "report_tag": "team=data"}
    app = node.pages.open("reports.reports", report="Reliability", ns="finance", **params)
    press(app, "Schedule report")
    app = node.pages.open("jobs.editor", ns="finance", **node.pages.went[-1][1])
    assert field(app, "Period").value == "30d"
    assert "Send to" in [box.label for box in app.selectbox]
    assert "Not saved" not in unescaped_texts(press(app, "Save"))
    assert node.client.jobs.read("finance/reliability-report")["dispatch"]["report"] == {
        "kind": "reliability",
        "span": "720h",
        "namespace": "finance",
        "tags": {"team": "data"},
        "slo": 0.999,
    }


def test_slow_write_is_awaited_and_not_reported_as_failed(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = shared_client(node.url, None).send("POST", "/echo").request
    assert request.extensions["timeout"]["read"] == WRITE_TIMEOUT_S

    def time_out(*_: object, **__: object) -> None:
        raise httpx.ReadTimeout("timed out")

    app = node.pages.open_part("jobs.job_actions", "_confirm_delete", node.create_job("slow"))
    monkeypatch.setattr(node.client.http, "send", time_out)
    assert "This may still complete" in warnings(press(app, "Delete"))
    assert not app.error


def test_save_and_run_does_not_run_a_job_that_was_disabled_meanwhile(node: PageNode) -> None:
    job = node.create_job("stopped", enabled=True)
    app = node.pages.open("jobs.editor", id=job["id"])
    node.client.jobs.disable(job["id"])
    press(app, "Save and run now")
    assert node.pages.went[-1] == ("job", {"id": job["id"]})
    assert not node.api_node.store.view.open_executions(job["id"])
