"""Tests for the workflow pages: list, editor, plan, runs and approvals."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from app.console.widgets.schema_form import REQUIRED_MARK
from app.formats.workflow_text import workflow_document_from_text, workflow_source_text
from pages.jobs.definition import EDITOR_PARAMS
from pages.workflows.editor import TYPES
from pages.workflows.timeline import step_bars
from tests.kit.features.workflows import FakeLeader
from tests.kit.fixtures.pages import Pages, write, written
from tests.kit.page_node import assert_rendered, buttons, field, press, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of, tables_of

PAGE, JOB, RUN = "workflows.workflow", "jobs.job", "executions.execution"
SOURCE = """\
kind: workflow
name: NAME  # of the warehouse
nodes:
  load: {type: http, config: {url: "http://h/load"}}  # slow
  sign: {type: approval, config: {message: "Publish?"}}
edges:
  - load -> sign
"""


@pytest.fixture(scope="module")
def leader(module_node: ServedNode) -> FakeLeader:
    return FakeLeader(module_node.api_node)


def create(pages: Pages, name: str, **changes: Any) -> Any:
    """Save the sample workflow under a name, and return it."""
    document = workflow_document_from_text(SOURCE.replace("NAME", name))
    return pages.client.workflows.create(document | changes)


def start(pages: Pages, leader: FakeLeader, workflow: str) -> str:
    """Run a workflow as far as it gets, and return the ID of the run."""
    run = pages.client.workflows.trigger(workflow)["id"]
    leader.finish()
    assert leader.api_node.history.wait_for(leader.api_node.store.view.applied_index, 60)
    return run


def day_rows(at: Any) -> Any:
    """Return the rows of the grid of days."""
    (grid,) = (part.proto for part in at.get("bidi_component") if "-days_" in part.proto.id)
    return json.loads(grid.json)["rows"]


def run_dialog(pages: Pages, workflow: str) -> Any:
    return pages.open_part("jobs.job_actions", "_confirm_run", pages.client.jobs.read(workflow))


def test_workflows_are_a_filter_of_jobs_that_links_to_a_new_one(pages: Pages) -> None:
    create(pages, "nightly")
    pages.client.jobs.create(
        {"name": "plain", "schedule": "@daily", "webhook": {"url": "http://a"}}
    )
    assert table_of(pages.open("jobs.jobs", jobs_type="single jobs"), "jobs")["Job"] == ["plain"]
    at = pages.open("jobs.jobs", jobs_type="workflows")
    assert table_of(at, "jobs")["Job"] == ["nightly"]
    press(at, "New workflow")
    assert pages.went[-1] == ("workflow", {})


def test_saving_does_not_overwrite_a_newer_version(module_pages: Pages) -> None:
    client, workflow = module_pages.client, create(module_pages, "contested")
    at = module_pages.open(JOB, id=workflow["id"], **EDITOR_PARAMS)
    write(at, workflow["source"].replace("slow", "quick"))
    client.workflows.patch(workflow["id"], {"description": "newer"})
    assert not press(at, "Save").exception
    stored = client.workflows.read(workflow["id"])
    assert (stored["version"], stored["description"]) == (2, "newer")


@pytest.mark.slow
def test_the_graph_shows_a_step_and_an_earlier_version_is_restored(module_pages: Pages) -> None:
    client, workflow = module_pages.client, create(module_pages, "versions")["id"]
    client.workflows.patch(workflow, {"nodes": {"load": {"config": {"url": "http://h/new"}}}})
    assert "http://h/new" in module_pages.open(JOB, id=workflow, job_tab="Definition").code[0].value
    at = module_pages.open(JOB, id=workflow, job_tab="Versions")
    removed, added = (line for line in at.code[0].value.splitlines()[2:] if line[0] in "+-")
    assert "http://h/load" in removed
    assert "http://h/new" in added
    client.workflows.patch(workflow, {"description": "edited meanwhile"})
    press(at, "Roll back to version 1")
    assert client.workflows.read(workflow)["version"] == 3
    press(at, "Roll back to version 1")
    assert client.workflows.read(workflow)["nodes"]["load"]["config"]["url"] == "http://h/load"


def test_steps_that_cannot_run_are_reported_before_and_after_saving(module_pages: Pages) -> None:
    at = module_pages.open(PAGE)
    step = "{type: script, config: {run: date}}"
    write(at, f"name: commands\nnodes: {{a: {step}, b: {step}, c: {{type: join}}}}")
    assert "The steps a, b cannot run yet" in at.warning[0].value
    press(at, "Save")
    at = module_pages.open(JOB, id="default/commands")
    assert "The steps a, b cannot run yet" in at.warning[0].value
    assert at.code[0].value == "CHRONOS_DISPATCHER__COMMANDS__MODES=host"


def test_the_plan_shows_a_missed_deadline(module_pages: Pages) -> None:
    nodes = {"wait": {"type": "delay", "config": {"duration": "4h10m"}}}
    document = {"name": "late", "schedule": "0 2 * * *", "nodes": nodes}
    workflow = module_pages.client.workflows.create(document)
    at = module_pages.open(JOB, id=workflow["id"], **EDITOR_PARAMS, by="06:00")
    assert "10m late" in unescaped_texts(at)
    module_pages.client.pauses.create({"scope": "job:default/late"})
    at = module_pages.open(JOB, id=workflow["id"], **EDITOR_PARAMS, by="06:00")
    assert any("paused by" in warning.value for warning in at.warning)


@pytest.fixture
def chosen(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the canvas report the step `load` as selected."""
    monkeypatch.setattr("pages.workflows.editor.canvas", lambda *_, **__: "load")


def _labelled(elements: Any, label: str) -> Any:
    return next(
        element for element in elements if element.label.removesuffix(REQUIRED_MARK) == label
    )


@pytest.mark.slow
@pytest.mark.usefixtures("chosen")
def test_the_form_of_the_selected_step_edits_the_yaml(module_pages: Pages) -> None:
    workflow = create(module_pages, "form")
    at = module_pages.open(JOB, id=workflow["id"], **EDITOR_PARAMS)
    assert not at.exception
    _labelled(at.selectbox, "Method").set_value("POST").run()
    _labelled(at.text_input, "Timeout").set_value("1h").run()
    expected = (
        'load: {type: http, config: {url: "http://h/load", method: POST}, timeout: 1h}  # slow'
    )
    assert expected in written(at)
    _labelled(at.selectbox, "Method").set_value("GET").run()
    _labelled(at.text_input, "Timeout").set_value("").run()
    assert written(at) == workflow["source"]
    write(at, workflow["source"].replace("http://h/load", "nowhere"))
    assert "nodes.load.config.url" in at.error[-1].value.replace("\\", "")
    assert any("nowhere" in caption.value for caption in at.caption)
    write(at, "nodes: [")
    assert "is not YAML" in unescaped_texts(at)


@pytest.mark.slow
@pytest.mark.usefixtures("chosen")
def test_the_form_can_declare_that_a_step_undoes_nothing(module_pages: Pages) -> None:
    at = module_pages.open(JOB, id=create(module_pages, "harmless")["id"], **EDITOR_PARAMS)
    _labelled(at.text_input, "Undoes").set_value("[]").run()
    _labelled(at.text_input, "Timeout").set_value("1h").run()
    assert "undoes: [], timeout: 1h" in written(at)


@pytest.mark.slow
@pytest.mark.usefixtures("chosen")
def test_every_type_of_step_has_a_form(module_pages: Pages) -> None:
    at = module_pages.open(PAGE)
    for kind in TYPES:
        write(at, f"nodes: {{load: {{type: {kind}}}}}")
        assert not at.exception, kind
        assert "write it as text" not in unescaped_texts(at), kind
        assert _labelled(at.selectbox, "Condition"), kind


def test_a_waiting_step_is_shown_first_and_approved(
    module_pages: Pages, leader: FakeLeader
) -> None:
    workflow = create(module_pages, "approved")["id"]
    run = start(module_pages, leader, workflow)
    at = module_pages.open(RUN, id=run)
    assert not at.exception
    assert "Publish?" in unescaped_texts(at)
    press(at, "Approve")
    steps = module_pages.client.workflows.read_run(workflow, run)["node_states"]
    assert steps["sign"]["status"] == "success"


@pytest.mark.slow
@pytest.mark.parametrize("label", ["Approve", "Reject"])
def test_a_decision_does_not_reach_the_next_approval_step(
    module_pages: Pages, leader: FakeLeader, label: str
) -> None:
    calls, step = module_pages.client.workflows, {"type": "approval", "config": {"message": "OK?"}}
    document = {"name": label.lower(), "nodes": {"a": step, "b": step}, "edges": ["a -> b"]}
    workflow = calls.create(document)["id"]
    run = start(module_pages, leader, workflow)
    at = module_pages.open(RUN, id=run)
    calls.approve_step(workflow, run, "a", {"note": "by a colleague"})
    leader.finish()
    assert label not in [button.label for button in press(at, label).button]
    assert calls.read_run(workflow, run)["node_states"]["b"]["status"] == "waiting"
    press(at, "Open the next approval: b")
    assert module_pages.went[-1][1]["step"] == "b"


@pytest.mark.slow
@pytest.mark.parametrize("label", ["Skip step", "Mark step as done"])
def test_marking_a_step_does_not_restart_a_run_that_was_cancelled_meanwhile(
    module_pages: Pages, leader: FakeLeader, label: str
) -> None:
    calls = module_pages.client.workflows
    workflow = create(module_pages, f"ended-{len(label)}")["id"]
    run = calls.trigger(workflow)["id"]
    leader.advance()
    at = module_pages.open(RUN, id=run, step="load")
    field(at, "Note for the audit log").set_value("no data")
    calls.cancel_run(workflow, run)
    press(at, label)
    assert not calls.read_run(workflow, run).get("resumed_as")


@pytest.mark.slow
def test_a_failed_run_is_resumed_once_and_the_grid_shows_the_later_run(
    module_pages: Pages, leader: FakeLeader
) -> None:
    client, stored = module_pages.client, create(module_pages, "resumed", inputs={"day": "today"})
    workflow = stored["id"]
    assert "has not run yet" in unescaped_texts(module_pages.open(JOB, id=workflow))
    leader.broken.add("resumed.load")
    run = start(module_pages, leader, workflow)
    assert "failed in load." in unescaped_texts(module_pages.open(JOB, id=workflow))
    at = module_pages.open(RUN, id=run)
    assert "Edit step" in buttons(at), "the failed step is selected"
    assert not module_pages.open(RUN, id=run, run_tab="Timeline").exception
    (bar,) = step_bars(client.workflows.read_run(workflow, run), datetime(2030, 1, 1, tzinfo=UTC))
    assert (bar["step"], bar["status"], bar["start"]) == ("load", "failed", 0)
    client.workflows.patch(workflow, {"nodes": {"load": {"config": {"url": "http://h/fixed"}}}})
    assert at.run().code[0].value == "http://h/load", "the run shows the version that it used"
    leader.broken.remove("resumed.load")
    field(at, "day").set_value("monday")
    client.workflows.patch(workflow, {"description": "edited meanwhile"})
    press(at, "Resume now")
    assert not client.workflows.read_run(workflow, run).get("resumed_as")
    press(at, "Resume now")
    leader.finish()
    at = module_pages.open(RUN, id=run)
    assert "This run was resumed" in unescaped_texts(at)
    assert "Resume now" not in buttons(at)

    failed = client.workflows.read_run(workflow, run)
    (resume,) = failed["resumed_as"]
    assert client.workflows.read_run(workflow, resume["id"])["inputs"] == {"day": "monday"}
    assert module_pages.went == [("execution", {"id": resume["id"]})]
    _, load, sign = (row["cells"] for row in day_rows(module_pages.open(JOB, id=workflow)))
    assert [cell["state"] for cell in load + sign if cell] == ["repaired", "waiting"]
    assert [cell["params"] for cell in sign if cell] == [{"id": resume["id"], "step": "sign"}]


@pytest.mark.slow
def test_the_job_and_the_run_of_a_step_open_the_workflow_with_that_step_selected(
    module_pages: Pages, leader: FakeLeader
) -> None:
    workflow = create(module_pages, "selected")["id"]
    run = start(module_pages, leader, workflow)
    at = module_pages.open(JOB, id=f"{workflow}.load")
    assert "## selected" in unescaped_texts(at)
    assert [row["name"] for row in day_rows(at) if row.get("is_selected")] == ["load"]
    at = module_pages.open(JOB, id=f"{workflow}.load", job_tab="Runs")
    states = module_pages.client.workflows.read_run(workflow, run)["node_states"]
    assert table_of(at, "runs").ids == [states["load"]["execution_id"]]

    at = module_pages.open(RUN, id=states["load"]["execution_id"])
    assert at.code[0].value == "http://h/load"
    assert "Approve" not in buttons(at)
    assert "Approve" in buttons(at.button(key="select_step_sign").click().run())
    assert not module_pages.went
    for tab in ("Details", "Graph"):
        assert_rendered(module_pages.open(RUN, id=run, step="load", run_tab=tab))


@pytest.mark.slow
def test_the_runs_of_a_deleted_workflow_can_be_read(
    module_pages: Pages, leader: FakeLeader
) -> None:
    calls, workflow = module_pages.client.workflows, create(module_pages, "deleted")["id"]
    leader.broken.add("deleted.load")
    run = start(module_pages, leader, workflow)
    step_run = calls.read_run(workflow, run)["node_states"]["load"]["execution_id"]
    job = module_pages.client.jobs.read(workflow)
    press(module_pages.open_part("jobs.job_actions", "_confirm_delete", job), "Delete")
    assert "Restore" in buttons(module_pages.open(JOB, id=f"{workflow}.load"))
    for identity in (run, step_run):
        assert_rendered(module_pages.open(RUN, id=identity))


def test_a_run_is_started_with_the_entered_inputs(module_pages: Pages) -> None:
    workflow = create(module_pages, "inputs", inputs={"day": "today", "most": 3})["id"]
    at = run_dialog(module_pages, workflow)
    _labelled(at.text_input, "most").set_value("5")
    press(at, "Run")
    ((_, params),) = module_pages.went
    run = module_pages.client.workflows.read_run(workflow, params["id"])
    assert run["inputs"] == {"day": "today", "most": 5}


def test_the_source_text_reflects_the_stored_workflow(module_pages: Pages) -> None:
    workflow, source = create(module_pages, "text"), SOURCE.replace("NAME", "text")
    assert workflow_source_text(workflow) == source
    changed = workflow_source_text(workflow | {"schedule": "0 3 * * *"})
    assert changed.startswith(source)
    assert "schedule: 0 3 * * *" in changed
    assert workflow_document_from_text(changed)["schedule"] == "0 3 * * *"
    plain = workflow_source_text(workflow | {"source": ""})
    assert "  load:" in plain
    assert "- load -> sign" in plain
    assert "source" not in plain
    assert "retry_policy" not in plain


def test_a_broadcast_shows_a_row_for_each_worker(module_pages: Pages, leader: FakeLeader) -> None:
    client, labels = module_pages.client, {"role": "web"}
    for name in "ab":
        worker = {"session": name, "labels": labels}
        client.request("PUT", f"/api/v1/workers/{name}", document=worker)
    step = {"type": "script", "every_worker": True, "config": {"run": "true", "labels": labels}}
    workflow = client.workflows.create({"name": "broadcast", "nodes": {"rotate": step}})["id"]
    at = module_pages.open(RUN, id=start(module_pages, leader, workflow))
    assert [table["Worker"] for table in tables_of(at).values()] == [["a", "b"]]


@pytest.mark.slow
def test_a_failed_step_is_corrected_and_its_run_resumed_from_the_editor(
    module_pages: Pages, leader: FakeLeader
) -> None:
    client, stored = module_pages.client, create(module_pages, "corrected")
    leader.broken.add("corrected.load")
    run = start(module_pages, leader, stored["id"])
    at = module_pages.open(RUN, id=run)
    assert "current version of the workflow, **version 1**" in unescaped_texts(at)
    press(at, "Edit step")
    at = module_pages.open(JOB, **module_pages.went[-1][1])
    assert "no recent successful run" in unescaped_texts(at)
    assert "Back to the run" in buttons(at)
    _labelled(at.text_input, "URL").set_value("nowhere").run()
    assert "Not saved" in unescaped_texts(press(at, "Save and resume"))
    assert not client.workflows.read_run(stored["id"], run).get("resumed_as")

    _labelled(at.text_input, "URL").set_value("http://h/fixed").run()
    press(at, "Save and resume")
    (resumed,) = client.workflows.read_run(stored["id"], run)["resumed_as"]
    assert client.workflows.read_run(stored["id"], resumed["id"])["workflow_version"] == 2
    assert module_pages.went[-1] == ("execution", {"id": resumed["id"]})


@pytest.mark.slow
def test_a_step_that_is_opened_before_its_run_ends_can_resume_the_run(
    module_pages: Pages, leader: FakeLeader
) -> None:
    client, stored = module_pages.client, create(module_pages, "early", edges=[])
    leader.broken.add("early.load")
    run = start(module_pages, leader, stored["id"])  # still waits for the approval
    press(module_pages.open(RUN, id=run, step="load"), "Edit step")
    at = module_pages.open(JOB, **module_pages.went[-1][1])
    _labelled(at.text_input, "URL").set_value("http://h/fixed").run()
    assert "has not ended" in unescaped_texts(press(at, "Save and resume"))

    client.workflows.approve_step(stored["id"], run, "sign", {})
    leader.finish()
    assert leader.api_node.history.wait_for(leader.api_node.store.view.applied_index, 60)
    press(at, "Save and resume")
    (resumed,) = client.workflows.read_run(stored["id"], run)["resumed_as"]
    assert client.workflows.read_run(stored["id"], resumed["id"])["workflow_version"] == 2


@pytest.mark.slow
def test_a_failed_step_is_skipped_with_a_note(module_pages: Pages, leader: FakeLeader) -> None:
    workflow = create(module_pages, "skipping")["id"]
    leader.broken.add("skipping.load")
    at = module_pages.open(RUN, id=start(module_pages, leader, workflow))
    assert "Enter a note" in unescaped_texts(press(at, "Skip step"))
    field(at, "Note for the audit log").set_value("no data")
    press(at, "Skip step")
    leader.finish()
    at = module_pages.open(RUN, **module_pages.went[-1][1])
    assert at.info[0].value == "Skipped: no data"


def test_declared_inputs_get_fields_of_their_type(module_pages: Pages) -> None:
    kinds = {"n": "integer", "v": "string", "day": "date", "dry": "boolean"}
    inputs = [{"name": name, "type": kind, "default": None} for name, kind in kinds.items()]
    nodes = {"load": {"type": "http", "config": {"url": "http://h/load/${{ inputs.day }}"}}}
    workflow = create(module_pages, "typed", inputs=inputs, nodes=nodes, edges=[])["id"]
    at = run_dialog(module_pages, workflow)
    _labelled(at.text_input, "n").set_value("5")
    _labelled(at.text_input, "v").set_value("3.10")
    _labelled(at.text_input, "day").set_value("2027-01-31")
    _labelled(at.selectbox, "dry").set_value(False)
    press(at, "Run")
    ((_, params),) = module_pages.went
    run = module_pages.client.workflows.read_run(workflow, params["id"])
    assert run["inputs"] == {"n": "5", "v": "3.10", "day": "2027-01-31", "dry": False}
