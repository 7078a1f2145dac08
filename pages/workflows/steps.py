"""Form for a workflow step, generated from its type's schema, that edits the workflow YAML."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.console.widgets.options import unused_options
from app.console.widgets.references import has_scheme, reference_choices
from app.console.widgets.schema_form import Choices, schema_form
from app.formats.yaml_editing import YamlPath
from engine.model.jobs.target_fields import Webhook
from engine.model.targets.workflow import CONFIGS, Node
from engine.model.workflows.workflow_document import SCRIPT, STEP_JOB_FIELDS
from pages.workflows.canvas.editor_state import CanvasState
from pages.workflows.canvas.graph import NODES, steps_of

Json = dict[str, Any]
Faults = Sequence[tuple[str, str]]
CONFIG: Final = "config"
ON_CANVAS: Final = ("type", "name", "position", CONFIG)
"""Step fields that the form leaves out of the settings common to all step types."""
VISIBLE_FIELDS: Final = 4
"""Number of step fields that are always visible, in addition to the required ones."""
_HIDDEN_ALIASES: Final = {"job": "workflow", "sub_workflow": "job"}
"""The field alias to hide for each step type, where one field has two names."""


@dataclass(frozen=True, slots=True)
class StepPart:
    """The part of a workflow step that a form edits: its path in the YAML and its values."""

    drawing: CanvasState
    path: YamlPath
    values: Json
    errors: Faults
    version: int = 0
    secrets: Mapping[str, str] = field(default_factory=dict)

    @property
    def identity(self) -> str:
        """Prefix of the Streamlit keys of the form's fields."""
        return "_".join((self.drawing.writing.identity, *map(str, self.path)))

    def read(self) -> tuple[Json, str]:
        """Return the step form's values and no error, as a step exists only if its YAML parsed."""
        if self.values.get("undoes") == []:  # an empty field would look as if it were not set
            return self.values | {"undoes": "[]"}, ""
        return self.values, ""

    def put(self, name: str, value: Any) -> None:
        """Set a field of the step, or remove it if `value` is None."""
        if name == "undoes" and value == "[]":  # the form shows this field as text
            value = []
        self.drawing.put((*self.path, name), value)

    def put_secret(self, name: str, value: str, *, is_stored: bool) -> None:
        """Always fail: workflow steps refer to secrets by name, and never contain them."""
        raise AssertionError(f"a workflow step cannot store the secret field {name}")


def step_form(console: Console, drawing: CanvasState, name: str, errors: Faults) -> None:
    """Show the form for a workflow step with its errors, or nothing if there is no such step."""
    document, _ = drawing.writing.read()
    step = steps_of(document).get(name)
    if step is None:
        return
    kind = str(step.get("type") or "")
    namespace = str(document.get("namespace") or "default")
    schema, schemes = _schema_for_type(console, kind)
    choices = reference_choices(console, namespace, has_scheme(schemes))
    with section(plain(str(step.get("name") or name)), plain(kind), key="step_form"):
        if schema is None:
            st.caption("This node does not know this step type, so write it as text in the YAML.")
        elif schema["properties"]:
            config = step.get(CONFIG)
            values = config if isinstance(config, dict) else {}
            part = _part(drawing, (NODES, name, CONFIG), values, errors)
            unused = unused_options("command" if kind == SCRIPT else kind, values)
            _fields(part, schema, choices, (_HIDDEN_ALIASES.get(kind, ""), *unused))
        part = _part(drawing, (NODES, name), step, errors)
        without: tuple[str, ...] = (*ON_CANVAS, *(STEP_JOB_FIELDS if kind in CONFIGS else ()))
        # Only a command can run on every worker. Another step shows the option only to clear it.
        if kind not in (SCRIPT, "command") and "every_worker" not in step:
            without = (*without, "every_worker")
        with _optional_fields_expander("Run options", part, {*Node.model_fields} - {*ON_CANVAS}):
            schema_form(part, _step_schema(), choices, without=without)


def _step_schema() -> Json:
    """Return the schema of a step, in which `recovers` is a choice, because unset is not false."""
    schema = Node.model_json_schema()
    labels = {
        True: "Yes: it does the failed step's work",
        "until_retry": "Yes, but a retry repeats the failed step",
        False: "No: the run fails",
    }
    schema["properties"]["recovers"] |= {"enum": [*labels], "x-option-labels": labels}
    return schema


def _part(drawing: CanvasState, path: YamlPath, values: Json, errors: Faults) -> StepPart:
    """Return the editable part of a step at a path, with the errors of its fields."""
    begin = ".".join(map(str, path)) + "."
    own_errors = [
        (name.removeprefix(begin), text) for name, text in errors if name.startswith(begin)
    ]
    return StepPart(drawing, path, values, own_errors)


def _schema_for_type(console: Console, kind: str) -> tuple[Json | None, Sequence[str]]:
    """Return a step type's configuration schema, and the connection schemes it accepts."""
    if kind in CONFIGS:
        return CONFIGS[kind].model_json_schema(), ()
    if kind == "http":
        return Webhook.model_json_schema(), ("http", "https")
    protocol_name = "command" if kind == SCRIPT else kind
    for protocol in console.client.list_protocols()["protocols"]:
        if protocol["name"] == protocol_name:
            return protocol["schema"], protocol["schemes"]
    return None, ()


def _fields(part: StepPart, schema: Json, choices: Choices, hidden: Sequence[str]) -> None:
    """Show a workflow step's main fields, with the rest in the More expander.

    A field in `hidden` is shown only if it has a value.
    """
    names = [name for name in schema["properties"] if name not in hidden or name in part.values]
    first = {*names[:VISIBLE_FIELDS], *schema.get("required", ())}
    remaining = [name for name in names if name not in first]
    schema_form(part, schema, choices, without={*schema["properties"]} - first)
    if remaining:
        with _optional_fields_expander("More", part, remaining):
            schema_form(part, schema, choices, without={*schema["properties"]} - {*remaining})


def _optional_fields_expander(label: str, part: StepPart, names: Iterable[str]) -> Any:
    """Return an expander that stays collapsed unless one of its fields has a value."""
    return st.expander(label, expanded=any(name in part.values for name in names))
