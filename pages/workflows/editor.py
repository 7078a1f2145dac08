"""The workflow editor: the graph, its YAML, and a forecast of how long a run will take."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from analytics.charts.units import milliseconds
from app.client.actors import done_by
from app.client.errors import ApiError, Unreachable
from app.console.drafts import Draft, new_yaml_draft, yaml_draft_for
from app.console.saving import save_form
from app.console.session import Console
from app.console.together.text import text_editor
from app.console.widgets.format import clock, localize_timestamps, plain
from app.console.widgets.layout import section
from app.formats.workflow_text import workflow_document_from_text, workflow_source_text
from engine.core.errors import InvalidDocument
from engine.model.targets.workflow import CONFIGS
from engine.model.workflows.workflow_document import STEPS
from engine.timing.parse import MANUALLY
from pages.jobs.definition import EDITOR_PARAMS
from pages.workflows.canvas.component import canvas
from pages.workflows.canvas.editor_state import CanvasState, canvas_state_for
from pages.workflows.prerequisites import show_missing_prerequisites
from pages.workflows.steps import step_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

FAILED_RUN: Final = "failed_run"
"""The URL parameter for the run from which the editor was opened, and which it offers to resume."""
FORM_FIELDS: Final = ("name", "schedule")
TYPES: Final = ("http", *CONFIGS, *sorted({*STEPS} - {"http", *CONFIGS}))
NEW_WORKFLOW_YAML: Final = """\
kind: workflow
name: my-workflow
namespace: {namespace}
timezone: {zone}
schedule: "@manually"  # or a cron expression, such as 0 2 * * *
nodes: {{}}
edges: []
"""


def workflow_draft(console: Console, stored: types.Workflow | None) -> Draft:
    """Return the unsaved text of an existing workflow, or of a new one if `stored` is None."""
    if stored:
        text = workflow_source_text(stored)
        return yaml_draft_for(f"workflow {stored['id']}", text, stored["version"])
    namespace = console.default_namespace_for("workflow:create")
    text = NEW_WORKFLOW_YAML.format(namespace=namespace, zone=console.job_zone)
    return new_yaml_draft("new workflow", text)


@st.fragment(key="workflow_drawing")
def workflow_editor(console: Console, writing: Draft, stored: types.Workflow | None) -> None:
    """Show a workflow's main fields, graph and YAML. Only this fragment reruns during editing."""
    drawing = canvas_state_for(writing)
    room = f"job/{stored['id']}" if stored else f"new/workflow/{writing.identity}"
    data = drawing.data()
    if stored and (run := st.query_params.get(FAILED_RUN)):
        _resume_bar(console, writing, stored, run)
    _fields_and_save(console, drawing, stored)
    notices = st.container()  # always drawn, so that the editors below are not mounted again
    left, right = st.columns([5, 4])
    with right:
        form = st.container()  # filled in later, once the errors in the text are known
        text_editor(writing, room=room, label="YAML", height=420)
        deadline = st.text_input("Deadline", key="by", bind="query-params", placeholder="06:00")
    plan, errors = _plan(console, writing, deadline)
    with left:
        chosen = canvas(
            _annotate_graph(data, plan),
            key=f"{writing.identity}_canvas",
            label="Steps of the workflow",
            types=TYPES,
            take=drawing.take,
            selected=st.query_params.get("step", ""),
        )
    with form:
        step_form(console, drawing, chosen, writing.errors or errors)
    with right:
        _show_plan(plan, console.zone)
        if drawing.error:
            errors = [("", drawing.error), *errors]
        for field, text in [] if writing.errors else errors:
            place = notices if field in FORM_FIELDS else st
            place.error(plain(f"{field} {text}".strip()), icon=":material/error:")
    for field, text in writing.errors:
        reason = plain(f"{field}: {text}" if field else text)
        notices.error(f"**Not saved.** {reason}", icon=":material/error:")
    if plan:  # the node has validated the steps
        with notices:
            show_missing_prerequisites(console, writing.read()[0])


def edit_step_link(
    console: Console, workflow: types.Workflow, name: str, *, failed_run: str = ""
) -> None:
    """Show a link that opens a step's form in the editor, if the user may change the workflow.

    The editor offers to resume `failed_run`, if it is given.
    """
    if name in workflow["nodes"] and console.may("workflow:update", workflow["namespace"]):
        run = {FAILED_RUN: failed_run} if failed_run else {}
        console.link("Edit step", "job", id=workflow["id"], step=name, **EDITOR_PARAMS, **run)


def _resume_bar(console: Console, writing: Draft, stored: types.Workflow, run: str) -> None:
    """Show a link back to a failed run, and a button that saves the workflow and resumes it."""
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown("Resuming the failed run uses the version that you save.", width="stretch")
        console.link("Back to the run", "execution", id=run)
        may_resume = console.may("execution:replay", stored["namespace"])
        if not (may_resume and st.button("Save and resume", icon=":material/replay:")):
            return
    _save(console, writing, stored)
    resumed = console.carry_out(
        f"restart_{run}_{writing.version}",
        lambda key: console.client.workflows.restart_run(
            stored["id"], run, {}, idempotency_key=key
        ),
    )
    if resumed is not None:
        console.go("execution", id=resumed["id"])
    st.caption(f"Saved as version {writing.version}, but the run was not resumed.")


def _fields_and_save(console: Console, drawing: CanvasState, stored: types.Workflow | None) -> None:
    """Show the workflow's name and schedule as fields, and the Save button."""
    permission = "workflow:update" if stored else "workflow:create"
    may_save = console.may(permission, stored["namespace"] if stored else "")
    name, schedule, button = st.columns([5, 5, 2], vertical_alignment="bottom")
    name.text_input("Name", **_bind_to_yaml(drawing, "name", empty=""))
    schedule.text_input(
        "Schedule",
        placeholder="None: runs only when started",
        help="A cron expression such as `0 2 * * *`, or `@daily`, or `@every 90m`.",
        **_bind_to_yaml(drawing, "schedule", empty=MANUALLY),
    )
    if may_save and button.button(
        "Save", type="primary", icon=":material/check:", shortcut="Ctrl+Enter", width="stretch"
    ):
        saved = _save(console, drawing.writing, stored)
        if stored:
            st.rerun()
        drawing.writing.discard()
        console.go("job", id=saved["id"])


def _bind_to_yaml(drawing: CanvasState, field: str, *, empty: str) -> dict[str, Any]:
    """Return the arguments of a text input that shows and edits a top-level field of the YAML.

    `empty` is the field's value for which the input is blank.
    """
    document, unreadable = drawing.writing.read()
    value = str(document.get(field) or empty)
    text = "" if value == empty else value
    # The text is the input's default, under a key of its own. A value that is assigned through the
    # session state is sent only once, and can get lost while the page opens.
    key = f"{drawing.writing.identity}_field_{field}_{hash(text)}"

    def store() -> None:
        drawing.put((field,), st.session_state[key].strip() or empty)

    options = {"on_change": store, "disabled": bool(unreadable), "autocomplete": "off"}
    return {"key": key, "value": text, **options}


def _plan(
    console: Console, writing: Draft, deadline: str
) -> tuple[types.WorkflowPlan | None, list[tuple[str, str]]]:
    """Return the forecast for a workflow run, and the errors that saving would report."""
    document, unreadable = writing.read()
    if unreadable:
        return None, [("", unreadable)]
    if not document.get("nodes"):
        return None, []
    try:
        return console.client.workflows.plan(_as_request(document), by=deadline), []
    except ApiError as error:
        errors = [(detail["field"], detail["reason"]) for detail in error.details]
        return None, errors or [("", error.message)]
    except Unreachable as error:
        return None, [("", f"No response from the node: {error.reason}")]


def _as_request(document: Mapping[str, Any]) -> types.WorkflowDocument:
    """Return the user's document as a request body, which the node validates."""
    return cast("types.WorkflowDocument", document)


def _annotate_graph(data: Mapping[str, Any], plan: types.WorkflowPlan | None) -> dict[str, Any]:
    """Add each step's usual duration and the critical path to the workflow graph."""
    steps, critical = plan["steps"] if plan else {}, _critical_path(plan)
    path = set(pairwise(critical))
    return {
        **data,
        "nodes": [
            {
                **node,
                "note": milliseconds(took)
                if (took := _usual_duration_ms(steps, node["id"]))
                else "",
                "critical": node["id"] in critical,
            }
            for node in data["nodes"]
        ],
        "edges": [
            {**edge, "critical": (edge["source"], edge["target"]) in path} for edge in data["edges"]
        ],
    }


def _critical_path(plan: types.WorkflowPlan | None) -> list[str]:
    """Return the plan's critical path, or an empty list if no step takes any time."""
    return plan["critical"] if plan and plan["begins"] != plan["ends"] else []


def _usual_duration_ms(steps: Mapping[str, types.StepPlan], name: str) -> float | None:
    return steps[name]["usual_ms"] if name in steps else None


def _show_plan(plan: types.WorkflowPlan | None, zone: str) -> None:
    """Show when the next workflow run will finish, and how it could meet its deadline."""
    if not plan:
        return
    with section(
        "Estimated timing", "based on how long the steps usually take", key="workflow_plan"
    ):
        st.markdown(f"{clock(plan['begins'], zone)} to **{clock(plan['ends'], zone)}**")
        if critical := _critical_path(plan):
            st.caption(f"Critical path: {plain(' → '.join(critical))}")
        if plan["unknown"]:
            st.caption(
                "These steps have no recent successful run, and count as taking no time: "
                f"{plain(', '.join(plan['unknown']))}"
            )
        if lines := [plain(localize_timestamps(line, zone)) for line in done_by(plan)]:
            st.markdown("\n".join([lines[0], "", *(f"- {line}" for line in lines[1:])]))
        for warning in plan.get("warnings", ()):
            st.warning(plain(localize_timestamps(f"{warning[0].upper()}{warning[1:]}.", zone)))


def _save(console: Console, writing: Draft, stored: types.Workflow | None) -> types.Workflow:
    """Save the workflow and return it. If that fails, show the editor again with the errors."""
    writing.errors = []
    try:
        document = _as_request(workflow_document_from_text(writing.text))
    except InvalidDocument as error:
        writing.errors = [("", str(error.problems[0]))]
        st.rerun()

    def write(key: str) -> types.Workflow:
        if not stored:
            return console.client.workflows.create(document, idempotency_key=key)
        return console.client.workflows.update(
            stored["id"], document, if_match=writing.version, idempotency_key=key
        )

    intent = f"save_{writing.name}_{writing.version}_{hash(writing.text)}"
    saved, warnings = save_form(console, writing, intent, write)
    console.flash_with_warnings(f"Saved as version {saved['version']}", warnings)
    if stored:
        writing.is_saved(saved["version"])
    return saved
