"""Finds the secrets that exported documents show as `***`, and fills in their values."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from app.cli.files import read_text
from app.formats.document import parse
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.command_passwords import passwords_in_command
from engine.model.credentials.literal_secrets import literal_secrets
from engine.model.credentials.redaction import HIDDEN, is_sensitive
from engine.model.jobs.hidden_commands import COMMAND_OPTIONS


class TextField(NamedTuple):
    """A text in a document, as `container[key]`. Its label is like `secret/default/token.value`."""

    label: str
    container: Any
    key: str | int


def redacted_fields(document: dict[str, Any]) -> Iterator[TextField]:
    """Yield the fields of a document that are redacted, or URLs or commands with such a part."""
    for field in _texts_below(_label(document), document):
        text = field.container[field.key]
        is_command = field.key in COMMAND_OPTIONS and passwords_in_command(text)
        if text == HIDDEN or (HIDDEN in text and (field.key == "url" or is_command)):
            yield field


def _label(document: dict[str, Any]) -> str:
    name = document.get("id") or document.get("name")
    parts = (document.get("kind", "job"), document.get("namespace"), name)
    return "/".join(str(part) for part in parts if part)


def _texts_below(label: str, container: Any) -> Iterator[TextField]:
    for key, value in container.items() if isinstance(container, dict) else enumerate(container):
        if isinstance(value, dict | list):
            yield from _texts_below(f"{label}.{key}", value)
        elif isinstance(value, str):
            yield TextField(f"{label}.{key}", container, key)


def exposed_fields(document: dict[str, Any]) -> Iterator[str]:
    """Yield the labels of the fields that seem to contain a secret in plain text."""
    # A kind's own secrets are never exported, and its fields such as `auth` only name a method.
    parts = {
        name: value
        for name, value in document.items()
        if isinstance(value, dict | list) or not is_sensitive(name)
    }
    for field in literal_secrets(parts):
        yield f"{_label(document)}.{field}"


def fill_secrets(documents: Iterable[dict[str, Any]], file: Path) -> None:
    """Replace redacted fields with the values in a file, which maps labels to texts.

    Raises:
        InvalidDocument: the file has another form, or a label that no redacted field has.
    """
    loaded = parse(read_text(file), str(file), allow_ambiguous=True)
    if len(loaded) != 1 or not isinstance(loaded[0], dict):
        hint = 'secret/default/token.value: "..."'
        raise InvalidDocument([Problem(str(file), "does not map fields to values", hint)])
    fields = {field.label: field for document in documents for field in redacted_fields(document)}
    problems = []
    for label, value in loaded[0].items():
        if label not in fields:
            hint = "use the keys that chronosctl config export lists"
            problems.append(Problem(f"{file}: {label}", "is not a redacted field", hint))
        elif not isinstance(value, str):
            problems.append(Problem(f"{file}: {label}", "is not a text", "put it in quotes"))
        else:
            fields[label].container[fields[label].key] = value
    InvalidDocument.raise_if_any(problems)
