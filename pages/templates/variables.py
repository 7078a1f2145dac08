"""Form generated from a job template's variables."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.console.widgets.format import plain
from app.console.widgets.schema_form import REQUIRED_MARK
from engine.model.credentials.redaction import is_secret_reference

TEXT_AREA_LENGTH_MIN: Final = 300
"""A text variable whose maximum length is at least this gets a multi-line field."""
SECRET_PLACEHOLDER: Final = "press Enter after typing"
"""Placeholder for secret fields, which tells the user to press Enter.

Tab moves to the field's show/hide button, and Streamlit does not count that as leaving the field.
"""
_MARKUP: Final = re.compile(r"[\[\]<>`*_~$\\|]")
"""Markup that is removed from labels, because screen readers would read escapes aloud."""
_HELP: Final = {
    "cron": "A cron expression with 5 or 6 fields, @daily or @every 90s",
    "duration": "A duration such as 30s, 5m or 1h30m",
}


class Form:
    """Fields for a template's variables, each with space below it for a validation error."""

    def __init__(self, draft: Draft):
        self._draft = draft
        self._error_slots: dict[str, Any] = {}
        self.values: dict[str, Any] = {}

    def show_fields(self, variables: Mapping[str, Mapping[str, Any]]) -> None:
        """Show a field for each template variable, and collect the non-empty values."""
        for name, variable in variables.items():
            value = _field(name, variable, self._draft)
            self._error_slots[f"values.{name}"] = st.empty()
            if value not in (None, ""):
                self.values[name] = value

    def reserve_error_slot(self, field: str) -> None:
        """Reserve space for the validation error of a field that is not a template variable."""
        self._error_slots[field] = st.empty()

    def show_errors(self, errors: Mapping[str, str], *, missing: bool) -> dict[str, str]:
        """Show each validation error below its field, and return those that match no field.

        Args:
            errors: the server's errors, by field.
            missing: whether to also show errors for fields that are still empty.
        """
        unmatched = {}
        for field, text in errors.items():
            if field not in self._error_slots:
                unmatched[field] = text
            elif missing or field.removeprefix("values.") in self.values:
                self._error_slots[field].caption(f":red[:material/error: {plain(text)}]")
        return unmatched


def _field(name: str, variable: Mapping[str, Any], draft: Draft) -> Any:
    kind, default = variable["type"], variable.get("default")
    label = _MARKUP.sub("", variable["title"]) + (REQUIRED_MARK if variable.get("required") else "")
    about = plain(variable.get("description") or "") or _HELP.get(kind)
    binding = draft.field(f"value_{name}")
    if kind == "boolean":
        return st.toggle(label, bool(default), help=about, **binding)
    if variable.get("choices"):
        choices = variable["choices"]
        index = choices.index(default) if default in choices else None
        return st.selectbox(label, choices, index, help=about, **binding)
    if kind == "integer":
        return st.number_input(
            label,
            variable.get("min"),
            variable.get("max"),
            default,
            1,
            placeholder=_example(variable),
            help=about,
            **binding,
        )
    text = "" if default is None else str(default)
    most = variable.get("max")
    if kind == "string" and (
        "\n" in text or (isinstance(most, int) and most >= TEXT_AREA_LENGTH_MIN)
    ):
        return st.text_area(
            label, text, height=100, placeholder=_example(variable), help=about, **binding
        )
    is_masked = kind == "secret" and not is_secret_reference(variable.get("example"))
    return st.text_input(
        label,
        text,
        type="password" if is_masked else "default",
        autocomplete="new-password" if is_masked else "off",
        placeholder=SECRET_PLACEHOLDER if is_masked else _example(variable),
        help=about,
        **binding,
    )


def _example(variable: Mapping[str, Any]) -> str:
    example = variable.get("example")
    return f"e.g. {example}" if example not in (None, "") else ""
