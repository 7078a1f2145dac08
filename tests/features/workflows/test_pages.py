"""Tests for the workflow pages: list, editor, plan, runs and approvals."""

from __future__ import annotations

import pytest

from app.client.errors import ApiError
from app.console.widgets.schema_form import REQUIRED_MARK
from app.formats.workflow_text import workflow_document_from_text, workflow_source_text
from pages.workflows.editor import TYPES
from tests.kit.fixtures.pages import Pages, RecordingClient, write, written
from tests.kit.fixtures.responses.workflows import PLAN, RUN, SOURCE, workflow

PAGE = "workflows.workflow"


@pytest.fixture
def recorder() -> RecordingClient:
    return RecordingClient(
        workflows={"workflows": [workflow()], "total": 1},
        workflow=workflow(),
        workflow_runs={"runs": [RUN], "total": 1, "next_cursor": None},
        workflow_run=RUN,
        plan_workflow=PLAN,
        update_workflow=workflow(),
        answer_step=RUN,
    )


def _page_text(at) -> str:  # type: ignore[no-untyped-def]  # Streamlit's AppTest
    return "\n".join(str(block.value) for block in [*at.markdown, *at.caption, *at.error])


def test_the_list_links_to_a_new_workflow(pages: Pages, recorder: RecordingClient) -> None:
    at = pages.open(PAGE)
    assert not at.exception
    assert list(at.dataframe[0].value["name"]) == ["default/nightly"]
    at.button[0].click().run()
    assert pages.went == [("workflow", {"new": "1"})]
    recorder.answers["workflows"] = {"workflows": [], "total": 0}
    assert "No workflow yet" in _page_text(pages.open(PAGE))


def test_the_yaml_is_saved_with_its_comments(pages: Pages, recorder: RecordingClient) -> None:
    at = pages.open(PAGE, id="job_1", by="06:00")
    assert not at.exception
    assert written(at) == SOURCE
    assert recorder.called("plan_workflow")[0][1] == {"by": "06:00"}
    assert "10m late" in _page_text(at)
    write(at, SOURCE.replace("slow", "quick"))
    next(button for button in at.button if button.label == "Save").click().run()
    ((_, document), options) = recorder.called("update_workflow")[0]
    assert document["source"] == SOURCE.replace("slow", "quick")
    assert document["edges"] == ["load -> sign"]
    assert options["if_match"] == '"3"'


@pytest.fixture
def chosen(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the canvas report the step `load` as selected."""
    monkeypatch.setattr("pages.workflows.editor.canvas", lambda *_, **__: "load")


def _labelled(elements, label):  # type: ignore[no-untyped-def]  # as above
    return next(
        element for element in elements if element.label.removesuffix(REQUIRED_MARK) == label
    )


@pytest.mark.usefixtures("chosen")
def test_the_form_of_the_selected_step_edits_the_yaml(
    pages: Pages, recorder: RecordingClient
) -> None:
    detail = {"field": "nodes.load.config.url", "reason": "is not a valid URL", "hint": ""}
    recorder.refuse("plan_workflow", ApiError("VALIDATION_ERROR", "a fault", [detail], 400))
    at = pages.open(PAGE, id="job_1")
    assert not at.exception
    assert "is not a valid URL" in "".join(str(caption.value) for caption in at.caption)
    _labelled(at.selectbox, "Method").set_value("POST").run()
    _labelled(at.text_input, "Timeout").set_value("1h").run()
    expected = (
        'load: {type: http, config: {url: "http://h/load", method: POST}, timeout: 1h}  # slow'
    )
    assert expected in written(at)
    _labelled(at.selectbox, "Method").set_value("GET").run()
    _labelled(at.text_input, "Timeout").set_value("").run()
    assert written(at) == SOURCE


@pytest.mark.usefixtures("chosen")
def test_every_type_of_step_has_a_form(pages: Pages) -> None:
    at = pages.open(PAGE, new="1")
    for kind in TYPES:
        write(at, f"nodes: {{load: {{type: {kind}}}}}")
        assert not at.exception, kind
        assert "write it as text" not in _page_text(at), kind
        assert _labelled(at.selectbox, "Condition"), kind


def test_yaml_errors_are_shown_in_the_editor(pages: Pages, recorder: RecordingClient) -> None:
    detail = {"field": "nodes.load.config.url", "reason": "is not a valid URL", "hint": ""}
    recorder.refuse("plan_workflow", ApiError("VALIDATION_ERROR", "a fault", [detail], 400))
    at = pages.open(PAGE, id="job_1")
    assert "is not a valid URL" in _page_text(at)
    write(at, "nodes: [")
    assert "is not YAML" in _page_text(at)


def test_a_run_shows_its_steps(pages: Pages, recorder: RecordingClient) -> None:
    at = pages.open(PAGE, id="job_1", run="exe_1")
    assert not at.exception
    assert "Publish?" in _page_text(at), "what waits for a person is shown first"
    recorder.answers["workflow_run"] = RUN | {"status": "failed", "error": "load: HTTP 503"}
    recorder.answers["restart_workflow_run"] = RUN | {"id": "exe_9"}
    recorder.answers["workflow_run"]["node_states"] = {}
    at = pages.open(PAGE, id="job_1", run="exe_1")
    assert "HTTP 503" in _page_text(at)
    assert "Choose a step" in _page_text(at)
    next(button for button in at.button if button.label == "Resume now").click().run()
    assert pages.went == [("workflow", {"id": "job_1", "run": "exe_9"})]


def test_a_second_resume_must_be_forced(pages: Pages, recorder: RecordingClient) -> None:
    resumed = [{"id": "exe_9", "status": "success"}]
    recorder.answers["workflow_run"] = RUN | {"status": "failed", "resumed_as": resumed}
    recorder.answers["restart_workflow_run"] = RUN | {"id": "exe_10"}
    at = pages.open(PAGE, id="job_1", run="exe_1")
    assert "already resumed" in _page_text(at)
    assert next(button for button in at.button if button.label == "Resume now").disabled
    at.checkbox(key="force_exe_1").check().run()
    next(button for button in at.button if button.label == "Resume now").click().run()
    assert recorder.called("restart_workflow_run")[0][1]["force"] is True


def test_a_run_is_started_with_the_entered_inputs(pages: Pages, recorder: RecordingClient) -> None:
    recorder.answers["workflow"] = workflow(inputs={"day": "today", "most": 3})
    recorder.answers["run_workflow"] = RUN
    at = pages.open(PAGE, id="job_1")
    next(widget for widget in at.text_input if widget.label == "most").set_value("5").run()
    next(button for button in at.button if button.label == "Run now").click().run()
    assert recorder.called("run_workflow")[0][0] == ("job_1", {"most": 5})


def test_the_source_text_reflects_the_stored_workflow() -> None:
    assert workflow_source_text(workflow()) == SOURCE
    changed = workflow_source_text(workflow(schedule="0 3 * * *"))
    assert changed.startswith(SOURCE)
    assert "schedule: 0 3 * * *" in changed
    assert workflow_document_from_text(changed)["schedule"] == "0 3 * * *"
    plain = workflow_source_text(workflow(source=""))
    assert "  load:" in plain
    assert "- load -> sign" in plain
    assert "source" not in plain
    assert "retry_policy" not in plain


def test_a_broadcast_shows_a_row_for_each_worker(pages: Pages, recorder: RecordingClient) -> None:
    result = {"status": "success", "execution_id": "exe_2", "error": "", "output": "done"}
    state = {"status": "success", "workers": [result | {"worker": name} for name in "ab"]}
    recorder.answers["workflow_run"] = RUN | {"status": "success", "node_states": {"load": state}}
    at = pages.open(PAGE, id="job_1", run="exe_1")
    assert list(at.dataframe[0].value["worker"]) == ["a", "b"]
