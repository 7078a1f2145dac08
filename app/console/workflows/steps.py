"""A step of a workflow as a form: fields by the declaration of its type, which change the text."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import streamlit as st

from app.api.schemas.jobs import Webhook
from app.console.canvas.drawing import Drawing
from app.console.canvas.graph import NODES, steps_of
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from app.console.widgets.named import has_scheme, named_things
from app.console.widgets.schema_form import Choices, schema_form
from app.files.spliced import Place
from engine.model.targets.workflow import CONFIGS, Node
from engine.model.workflow_document import OF_JOBS, SCRIPT

Json = dict[str, Any]
Faults = Sequence[tuple[str, str]]
CONFIG: Final = "config"
ON_CANVAS: Final = ("type", "name", "position", CONFIG)
"""Fields of a step that its form does not show among those of all steps."""
OPEN: Final = 4
"""So many fields are shown at once, and those that are needed."""
_NOT_BOTH: Final = {"job": "workflow", "sub_workflow": "job"}
"""Two names for one field, of which each type has its own."""


@dataclass(frozen=True, slots=True)
class StepPart:
    """What a form shows and changes of a step: an object in the text, its place, what it says."""

    drawing: Drawing
    place: Place
    said: Json
    faults: Faults
    version: int = 0
    secrets: Mapping[str, str] = field(default_factory=dict)

    @property
    def identity(self) -> str:
        """Part of the keys of its fields."""
        return "_".join((self.drawing.writing.identity, *map(str, self.place)))

    def read(self) -> tuple[Json, str]:
        """What stands there; the text could be read, or there would be no step."""
        return self.said, ""

    def put(self, name: str, value: Any) -> None:
        """Have a field say something else; None takes it out."""
        self.drawing.put((*self.place, name), value)

    def put_secret(self, name: str, value: str, *, is_stored: bool) -> None:
        """No step has a secret: it names those that are kept apart."""
        raise AssertionError(f"{name} is declared as a secret")


def step_form(console: Console, drawing: Drawing, name: str, faults: Faults) -> None:
    """Draw a step of the text, with what the node says of its fields; nothing without one."""
    document, _ = drawing.writing.read()
    step = steps_of(document).get(name)
    if step is None:
        return
    kind = str(step.get("type") or "")
    namespace = str(document.get("namespace") or "default")
    schema, schemes = _declared(console, kind)
    choices = named_things(console, namespace, has_scheme(schemes))
    with card(plain(str(step.get("name") or name)), plain(kind), key="step_form"):
        if schema is None:
            st.caption("Nobody here knows this type: write it as text.")
        elif schema["properties"]:
            config = step.get(CONFIG)
            said = config if isinstance(config, dict) else {}
            part = _part(drawing, (NODES, name, CONFIG), said, faults)
            _fields(part, schema, choices, _NOT_BOTH.get(kind, ""))
        part = _part(drawing, (NODES, name), step, faults)
        without: tuple[str, ...] = (*ON_CANVAS, *(OF_JOBS if kind in CONFIGS else ()))
        if kind not in (SCRIPT, "command") and "every_worker" not in step:
            without = (*without, "every_worker")
        with _more("How it runs", part, {*Node.model_fields} - {*ON_CANVAS}):
            schema_form(part, Node.model_json_schema(), choices, without=without)


def _part(drawing: Drawing, place: Place, said: Json, faults: Faults) -> StepPart:
    """An object of the text, with the faults of its fields."""
    begin = ".".join(map(str, place)) + "."
    own = [(name.removeprefix(begin), text) for name, text in faults if name.startswith(begin)]
    return StepPart(drawing, place, said, own)


def _declared(console: Console, kind: str) -> tuple[Json | None, Sequence[str]]:
    """What a type wants to know, and the schemes of the connections that it takes."""
    if kind in CONFIGS:
        return CONFIGS[kind].model_json_schema(), ()
    if kind == "http":
        return Webhook.model_json_schema(), ("http", "https")
    wanted = "command" if kind == SCRIPT else kind
    for one in console.client.protocols()["protocols"]:
        if one["name"] == wanted:
            return one["schema"], one["schemes"]
    return None, ()


def _fields(part: StepPart, schema: Json, choices: Choices, other: str) -> None:
    """The fields that matter most, and the rest behind them; `other` only where it is said."""
    names = [name for name in schema["properties"] if name != other or name in part.said]
    first = {*names[:OPEN], *schema.get("required", ())}
    rest = [name for name in names if name not in first]
    schema_form(part, schema, choices, without={*schema["properties"]} - first)
    if rest:
        with _more("More", part, rest):
            schema_form(part, schema, choices, without={*schema["properties"]} - {*rest})


def _more(label: str, part: StepPart, names: Iterable[str]) -> Any:
    """What is folded away while it says nothing."""
    return st.expander(label, expanded=any(name in part.said for name in names))
