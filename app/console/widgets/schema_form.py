"""Form generated from a JSON Schema, in which each field edits its part of a document.

A field's schema can set its label in `x-label`, its placeholder in `x-placeholder`, and the labels
of its `enum` values in `x-option-labels`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, Final, Protocol

import streamlit as st

from app.console.widgets.format import plain
from app.formats.ambiguous_values import FREE_FORM_FIELDS
from app.formats.document import parse, write_yaml
from engine.core.errors import InvalidDocument
from engine.model.validation.checked import is_multiline_field

Choices = Callable[[Iterable[str]], list[str]]
"""Function that lists the names available for the kinds in a field's `x-names`."""
REQUIRED_MARK: Final = " ∗"
"""Label suffix for required fields. It is not the asterisk that Markdown interprets."""
NUMBERS: Final = {"integer": int, "number": float}
LABEL_SPELLINGS: Final = {
    "url": "URL",
    "ca": "CA",
    "qos": "QoS",
    "cloudevent": "CloudEvent",
    "cronjob": "CronJob",
}
EMPTY_VALUES: Final[dict[str | None, Any]] = {"array": [], "object": {}}
"""The empty value for each JSON type, used when a field's schema has no default."""
LINES_PX, LINES_PX_MAX = 120, 400


class EditableDocument(Protocol):
    """A document that a form shows and edits, with the node's validation errors for it."""

    @property
    def identity(self) -> str:
        """Prefix of the Streamlit keys of the form's fields."""

    @property
    def version(self) -> int:
        """The version of the stored document, or 0 if it has not been saved yet."""

    @property
    def secrets(self) -> Mapping[str, str]:
        """The values that the user typed into password fields, by field name."""

    @property
    def errors(self) -> Sequence[tuple[str, str]]:
        """The node's validation errors, as (field, reason)."""

    def read(self) -> tuple[dict[str, Any], str]:
        """Return the parsed document and an error message, which is "" if parsing succeeded."""

    def put(self, name: str, value: Any) -> None:
        """Set a field of the document, or remove it if `value` is None."""

    def put_secret(self, name: str, value: str, *, is_stored: bool) -> None:
        """Store a value that the user typed into a password field."""


def schema_form(
    writing: EditableDocument,
    schema: Mapping[str, Any],
    choices: Choices,
    *,
    without: Iterable[str] = (),
) -> None:
    """Show a form field for each property of a schema, with its errors below it.

    Args:
        writing: the document that the fields show and edit.
        schema: the JSON Schema of an object.
        choices: lists the names that a reference field can offer.
        without: the fields to leave out.
    """
    document, unreadable = writing.read()
    definitions = schema.get("$defs", {})
    fields = {
        name: _resolved(part, definitions)
        for name, part in schema["properties"].items()
        if name not in without
    }
    editable = {
        name: field_schema
        for name, field_schema in fields.items()
        if not field_schema.get("readOnly")
    }
    needed = schema.get("required", ())
    for row in _rows(editable, needed):
        for column, name in zip(st.columns(len(row)), row, strict=True):
            if name:
                with column:
                    form_field = _Field(writing, name, fields[name], name in needed)
                    form_field.draw(document.get(name), choices, is_off=bool(unreadable))
                    show_field_errors(writing, name)


def with_fields(schema: Mapping[str, Any], names: Iterable[str]) -> dict[str, Any]:
    """Return an object's schema with only the given fields, in that order."""
    return {**schema, "properties": {name: schema["properties"][name] for name in names}}


def more_options(writing: EditableDocument, schema: Mapping[str, Any], choices: Choices) -> None:
    """Show a schema's fields in a collapsed section.

    It opens if one of them has an error, or a value in a document that was saved before.
    """
    fields = {name for name, part in schema["properties"].items() if not part.get("readOnly")}
    if not fields:
        return
    notable = {field.partition(".")[0] for field, _ in writing.errors}
    if writing.version:
        notable |= writing.read()[0].keys()
    key = f"_expanded_{writing.identity}"  # so that it stays open when the error is corrected
    st.session_state[key] = st.session_state.get(key) or bool(fields & notable)
    with st.expander("More options", expanded=st.session_state[key]):
        schema_form(writing, schema, choices)


def _rows(
    fields: Mapping[str, Mapping[str, Any]], needed: Iterable[str]
) -> Iterator[Sequence[str]]:
    """Yield the field names by form row: two per row, or one for a multi-line field.

    Multi-line fields come last, unless they are required.
    """
    tall = [
        name
        for name, field_schema in fields.items()
        if is_multiline_field(field_schema) or field_schema.get("type") == "object"
    ]
    short = [name for name in fields if name not in tall]
    yield from ([name] for name in tall if name in needed)
    for first in range(0, len(short), 2):
        yield [*short[first : first + 2], ""][:2]
    yield from ([name] for name in tall if name not in needed)


def show_field_errors(writing: EditableDocument, name: str) -> None:
    """Show the node's validation errors for a field and its nested fields."""
    for field, text in writing.errors:
        if field.partition(".")[0] == name:
            st.caption(f":red[:material/error: {plain(text)}]")


def _resolved(part: Mapping[str, Any], definitions: Mapping[str, Any]) -> dict[str, Any]:
    """Resolve a schema's references, and reduce a union to its first type or all its constants."""
    schema = dict(part)
    if "$ref" in schema:
        schema = definitions[schema.pop("$ref").rpartition("/")[2]] | schema
    if "anyOf" in schema:
        members = [_resolved(member, definitions) for member in schema.pop("anyOf")]
        values = [
            [member["const"]] if "const" in member else member.get("enum")
            for member in members
            if member.get("type") != "null"
        ]
        constants = {"enum": [*chain(*filter(None, values))]} if all(values) else {}
        schema = members[0] | constants | schema
    if "items" in schema:
        schema["items"] = _resolved(schema["items"], definitions)
    return schema


class _Field:
    """One form field: shows a value from the document and writes changes back to it."""

    def __init__(
        self, writing: EditableDocument, name: str, schema: Mapping[str, Any], is_needed: bool
    ):
        self._writing = writing
        self._name = name
        self._schema = schema
        self._default = schema.get("default")
        self._placeholder: str = schema.get("x-placeholder", "")
        self._key = f"{writing.identity}_{name}"
        label = " ".join(LABEL_SPELLINGS.get(word, word) for word in name.split("_"))
        label = schema.get("x-label") or label[:1].upper() + label[1:]
        self._label = label + (REQUIRED_MARK if is_needed else "")

    def draw(self, value: Any, choices: Choices, *, is_off: bool) -> None:
        """Show the field with the given value from the document."""
        schema, kind = self._schema, self._schema.get("type")
        value = self._default if value is None else value
        arguments: dict[str, Any] = {
            "help": plain(schema.get("description")) or None,
            "disabled": is_off,
        }
        if schema.get("format") == "password":
            self._secret(value, arguments)
        elif "enum" in schema:
            options = schema["enum"]
            selected = value if value in options else None
            labels = {"": "None", **schema.get("x-option-labels", {})}
            st.selectbox(
                self._label,
                options,
                format_func=lambda option: str(labels.get(option, option)),
                **self._widget_arguments(selected),
                **arguments,
            )
        elif kind == "boolean":
            st.toggle(self._label, **self._widget_arguments(value is True), **arguments)
        elif kind in NUMBERS:
            self._number(value, arguments)
        elif kind == "array" and is_multiline_field(
            schema.get("items", {})
        ):  # such as command arguments, which may repeat
            self._yaml(value, arguments)
        elif kind == "array" and schema.get("items", {}).get("type") in ("string", *NUMBERS):
            self._list(value, choices, arguments)
        elif kind == "object" and _has_string_values(schema):
            self._map(value, arguments)
        elif kind == "string" and not isinstance(value, list):
            self._text(value, choices, arguments)
        else:
            self._yaml(value, arguments)

    def _widget_arguments(
        self, current: Any, read: Callable[[Any], Any] = lambda entered: entered
    ) -> dict[str, Any]:
        """Sync the widget with the document's value, and return its key and change callback."""
        if st.session_state.get(self._key, self) != current:
            st.session_state[self._key] = current
        return {"key": self._key, "on_change": partial(self._store_value, read)}

    def _store_value(self, read: Callable[[Any], Any]) -> None:
        value = read(st.session_state[self._key])
        self._writing.put(self._name, None if value == self._default else value)

    def _secret(self, value: Any, arguments: Mapping[str, Any]) -> None:
        is_stored = self._writing.version > 0
        if st.session_state.get(self._key) != (typed := self._writing.secrets.get(self._name, "")):
            st.session_state[self._key] = typed

        def take() -> None:
            typed = st.session_state[self._key]
            self._writing.put_secret(self._name, typed, is_stored=is_stored)

        arguments = {
            **arguments,
            "placeholder": "unchanged" if is_stored and value else self._placeholder,
            "key": self._key,
            "on_change": take,
        }
        if is_multiline_field(self._schema):  # a password field would drop a key's line breaks
            with st.container(key=f"hidden_{self._key}"):
                st.text_area(self._label, height=LINES_PX, **arguments)
            return
        st.text_input(self._label, type="password", autocomplete="new-password", **arguments)

    def _number(self, value: Any, arguments: Mapping[str, Any]) -> None:
        schema, number = self._schema, NUMBERS[self._schema["type"]]
        least = schema.get("minimum", schema.get("exclusiveMinimum"))
        most = schema.get("maximum", schema.get("exclusiveMaximum"))
        is_one = isinstance(value, int | float) and not isinstance(value, bool)
        is_within = is_one and (least is None or value >= least) and (most is None or value <= most)
        st.number_input(
            self._label,
            None if least is None else number(least),
            None if most is None else number(most),
            step=number(1),
            **self._widget_arguments(number(value) if is_within else None),
            **arguments,
        )

    def _list(self, value: Any, choices: Choices, arguments: Mapping[str, Any]) -> None:
        items = self._schema["items"]
        options = items.get("enum") or choices(self._schema.get("x-names", ()))
        chosen = [str(item) for item in value] if isinstance(value, list) else []
        number = NUMBERS.get(items.get("type", ""))

        def read(texts: list[str]) -> list[Any]:
            return [_number(number, text) if number else text for text in texts]

        st.multiselect(
            self._label,
            list(dict.fromkeys([*options, *chosen])),
            format_func=lambda option: self._schema.get("x-option-labels", {}).get(option, option),
            accept_new_options="enum" not in items,
            placeholder=self._placeholder
            or ("Choose" if options else "Type a value and press Enter"),
            **self._widget_arguments(chosen, read),
            **arguments,
        )

    def _map(self, value: Any, arguments: Mapping[str, Any]) -> None:
        pairs = value if isinstance(value, dict) else {}
        st.text_area(
            self._label,
            height=100,
            placeholder="name: value, one per line",
            **self._widget_arguments(pairs_text(pairs), pairs_of),
            **arguments,
        )

    def _yaml(self, value: Any, arguments: Mapping[str, Any]) -> None:
        """Show a structured value as YAML. Invalid YAML is sent as text, for the node to reject."""
        text = value if isinstance(value, str) else write_yaml(value) if value else ""
        binding = self._widget_arguments(text, partial(read_yaml, field=self._name))
        st.text_area(self._label, height=120, placeholder="as YAML", **binding, **arguments)

    def _text(self, value: Any, choices: Choices, arguments: Mapping[str, Any]) -> None:
        text = "" if value is None else str(value)
        if names := self._schema.get("x-names"):
            options = list(dict.fromkeys(["", *choices(names), text]))
            binding = self._widget_arguments(text, lambda selected: selected or "")
            st.selectbox(self._label, options, accept_new_options=True, **binding, **arguments)
        elif is_multiline_field(self._schema) or "\n" in text:
            height = min(LINES_PX_MAX, max(LINES_PX, 24 * text.count("\n") + 60))
            with st.container(key=f"lines_{self._key}"):
                st.text_area(
                    self._label, height=height, **self._widget_arguments(text), **arguments
                )
        else:
            st.text_input(
                self._label,
                autocomplete="off",
                placeholder=self._placeholder,
                **self._widget_arguments(text),
                **arguments,
            )


def _has_string_values(schema: Mapping[str, Any]) -> bool:
    """Return whether a schema describes an object whose values are all strings."""
    values = schema.get("additionalProperties")
    return isinstance(values, Mapping) and values.get("type") == "string"


def pairs_text(pairs: Mapping[str, Any]) -> str:
    """Format a mapping as `name: value` lines."""
    return "\n".join(f"{name}: {value}" for name, value in pairs.items())


def pairs_of(text: str) -> dict[str, str]:
    r"""Parse `name: value` lines into a mapping.

    >>> pairs_of("ann: operator\n\nbob")
    {'ann': 'operator', 'bob': ''}
    """
    lines = (line.partition(":") for line in text.splitlines() if line.strip())
    return {name.strip(): value.strip() for name, _, value in lines}


def read_yaml(text: str, field: str = "") -> Any:
    r"""Parse a field's text as YAML. Return the text itself if it is invalid or ambiguous.

    >>> read_yaml("- 1\n- a"), read_yaml("{"), read_yaml("")
    ([1, 'a'], '{', None)
    """
    try:
        value = next(iter(parse(text, "line", field=field)), None)
    except InvalidDocument:
        return text
    is_word = isinstance(value, bool) and text.strip().lower() not in ("true", "false")
    return text if is_word and field in FREE_FORM_FIELDS else value


def _number(kind: Callable[[str], Any], text: str) -> Any:
    """Parse a typed number. Return the text itself if it is not a number."""
    try:
        return kind(text)
    except ValueError:
        return text
