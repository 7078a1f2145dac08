"""Form generated from a job template's variables."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.schema_form import REQUIRED_MARK
from engine.model.credentials.redaction import is_secret_reference
from engine.model.templates.template_rendering import as_text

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
    """Fields for a template's variables, each with space below it for a validation error.

    Attributes:
        values: the values that are not empty.
        changed: those of `values` that the user changed.
        cleared: the variables that the user emptied.
    """

    def __init__(self, console: Console, draft: Draft, initial: Mapping[str, str]):
        self._console, self._draft, self._initial = console, draft, initial
        self._error_slots: dict[str, Any] = {}
        self.values: dict[str, Any] = {}
        self.changed: dict[str, Any] = {}
        self.cleared: list[str] = []

    def show_fields(self, variables: Mapping[str, Mapping[str, Any]]) -> None:
        """Show a field for each template variable, and collect the values."""
        for name, variable in variables.items():
            default = as_text(variable.get("default")) or ""
            if variable["type"] == "path" and not default.startswith("/"):
                default = ""  # it is valid only for a job with code, and the placeholder shows it
            initial = self._initial.get(name) or default
            value = _field(self._console, name, variable, initial, self._draft)
            self._error_slots[f"values.{name}"] = st.empty()
            if value not in (None, ""):
                self.values[name] = value
                if as_text(value) != initial and (
                    initial or value is not False or variable.get("required")
                ):
                    self.changed[name] = value
            elif initial:
                self.cleared.append(name)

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


def _field(
    console: Console, name: str, variable: Mapping[str, Any], text: str, draft: Draft
) -> Any:
    """Show a variable's field, which starts from `text`, and return its value."""
    kind = variable["type"]
    label = _MARKUP.sub("", variable["title"]) + (REQUIRED_MARK if variable.get("required") else "")
    about = plain(variable.get("description") or "") or _HELP.get(kind)
    # The field starts again if another user or template version changes its initial value.
    binding = draft.field(f"value_{name}_{kind}_{text}")
    if kind == "boolean":
        return st.toggle(label, text == "true", help=about, **binding)
    # Lists and numbers can be cleared only if their initial value comes from the session.
    if variable.get("choices"):
        choices = variable["choices"]
        st.session_state.setdefault(
            binding["key"], {str(choice): choice for choice in choices}.get(text)
        )
        return st.selectbox(
            label, choices, None, placeholder=_example(variable) or None, help=about, **binding
        )
    if name == "worker_labels":
        options = [*dict.fromkeys(filter(None, (text, *_known_labels(console))))]
        st.session_state.setdefault(binding["key"], text or None)
        return st.selectbox(
            label,
            options,
            None,
            accept_new_options=True,
            placeholder="Choose a machine, or type its labels",
            help=about,
            **binding,
        )
    if kind == "integer":
        # The node checks the range, because a job's value may be outside that of a new version.
        st.session_state.setdefault(
            binding["key"], int(text) if text.removeprefix("-").isdecimal() else None
        )
        return st.number_input(
            label, value=None, step=1, placeholder=_example(variable), help=about, **binding
        )
    most = variable.get("max")
    if kind == "string" and (
        "\n" in text or (isinstance(most, int) and most >= TEXT_AREA_LENGTH_MIN)
    ):
        return st.text_area(
            label, text, height=100, placeholder=_example(variable), help=about, **binding
        )
    is_masked = kind == "secret" and not is_secret_reference(text or variable.get("example"))
    return st.text_input(
        label,
        text,
        type="password" if is_masked else "default",
        autocomplete="new-password" if is_masked else "off",
        placeholder=SECRET_PLACEHOLDER if is_masked else _example(variable),
        help=about,
        **binding,
    )


def _known_labels(console: Console) -> list[str]:
    """Return the labels of all workers, with the hosts first."""
    workers = console.client.list_workers()["workers"]
    labels = {f"{name}={value}" for worker in workers for name, value in worker["labels"].items()}
    return sorted(labels, key=lambda label: (not label.startswith("host="), label))


def _example(variable: Mapping[str, Any]) -> str:
    if variable.get("default") not in (None, ""):
        return f"default: {variable['default']}"
    example = variable.get("example")
    return f"e.g. {example}" if example not in (None, "") else ""
