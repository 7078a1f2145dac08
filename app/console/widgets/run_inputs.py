"""The form that asks for the inputs of a job's or workflow's run."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.console.widgets.format import plain
from app.console.widgets.schema_form import read_yaml
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.declared_inputs import declarations_in
from engine.model.runs.masking import is_credential_name

Json = dict[str, Any]


def changed_inputs(job: Mapping[str, Any], *, key: str, earlier: Json | None = None) -> Json:
    """Show a field for each input of a job, and return the values that the user changed.

    The fields start with the values of an `earlier` run, or else with the defaults.
    """
    changed: Json = {}
    for declared in declarations_in(job):
        name = declared["name"]
        usual = (earlier or {}).get(name, declared.get("default"))
        value = _field(declared, usual, f"input_{key}_{name}")
        if value is not None and value != usual:
            changed[name] = value
    return changed


def _field(declared: Json, usual: Any, key: str) -> Any:
    """Show the field for an input's type, and return its value; None if it is left empty."""
    name, kind = declared["name"], declared.get("type", "any")
    text = "" if usual is None else _as_text(usual)
    is_required = usual is None and "default" not in declared
    label = (name if name.isidentifier() else plain(name)) + (" (required)" if is_required else "")
    options: Json = {"key": key, "help": plain(declared.get("description", "")) or None}
    if choices := declared.get("choices") or ([True, False] if kind == "boolean" else []):
        index = choices.index(usual) if usual in choices else None
        return st.selectbox(label, choices, index, _as_text, placeholder=text or None, **options)
    if HIDDEN in text or declared.get("sensitive", is_credential_name(name) and not text):
        hint = "unchanged" if HIDDEN in text else text
        typed = st.text_input(label, type="password", placeholder=hint, **options)
        return _parsed(typed, kind, usual or "") if typed else None
    # The browser's number field rounds large numbers, and its date field drops an incomplete date.
    example = {"any": None, "date": "YYYY-MM-DD"}.get(kind, kind)
    typed = st.text_input(label, text, placeholder=example, **options)
    return None if typed == text else _parsed(typed, kind, usual)


def _parsed(text: str, kind: str, usual: Any) -> Any:
    """Return a field's value. The node itself parses the text of a typed scalar."""
    if kind not in ("any", "list", "object") or (kind == "any" and isinstance(usual, str)):
        return text
    # The type of a boolean or numeric default says how to read `no` or `1.10`.
    return read_yaml(text, "" if isinstance(usual, int | float) else "inputs")


def _as_text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
