"""The output of a workflow step: a typed value, stored as a string in the log and the history.

The string is the value as JSON, or plain text that is not valid JSON. An output that could not be
captured whole is stored as a marker with the reason. The step that produced it still succeeds,
because its work is done and must not be repeated. Any step that refers to it fails.

If the workflow reads `steps.NAME.outputs`, the string is a `Bundle` of the output and the named
outputs. Retries, resumes and fan-outs therefore carry both without knowing about it.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

import msgspec

from engine.core import limits
from engine.model.runs.redaction_marks import REDACTED, without_marks
from engine.model.runs.sealed import SEALED, shown_inputs, shown_value

_MARKER: Final = "$chronos.unavailable"
_NAMED: Final = "$chronos.outputs"


class NestedTooDeeply(ValueError):
    """A workflow step's output has more than `limits.VALUE_DEPTH` levels of arrays and objects."""


class Bundle(msgspec.Struct, frozen=True, omit_defaults=True):
    """A step's named outputs in their stored form, and its encoded `output` if that is read."""

    named: dict[str, Any] = msgspec.field(name=_NAMED)
    output: str | None = None

    def encoded(self) -> str:
        return msgspec.json.encode(self).decode()


def bundle_in(value: Any) -> Bundle | None:
    """Return the bundle that a parsed output is, or None if it is a plain output."""
    if type(value) is dict and _NAMED in value:
        with suppress(msgspec.ValidationError):
            return msgspec.convert(value, Bundle)
    return None


def value_output(value: Any) -> str:
    """Encode a JSON value as a workflow step's output."""
    data = msgspec.json.encode(value)
    return TOO_LARGE if len(data) > limits.STEP_OUTPUT.maximum else data.decode()


def text_output(text: str) -> str:
    """Encode a target's text as a workflow step's output.

    A number stays text if parsing would change its digits.

    >>> [parse_output(text_output(text)) for text in ("3", "1.5", "1.10", "1e3", "[1.10]", "")]
    [3, 1.5, '1.10', '1e3', [1.1], None]
    """
    if not text:
        return "null"
    if text.lstrip()[:1] not in "-0123456789":
        return text
    try:
        number = msgspec.json.decode(text)
    except msgspec.DecodeError:
        return text
    return text if str(number) == text.strip() else value_output(text)


def output_text(output: str) -> tuple[str, str]:
    """Return the text that an output was encoded from, and the reason if it is unavailable.

    >>> [output_text(text_output(text))[0] for text in ("3", "1.10", '"a"', "")]
    ['3', '1.10', '"a"', '']
    """
    if output.startswith(f'{{"{_MARKER}"'):
        return "", unavailable_reason(parse_output(output)).partition(" and would be")[0]
    if REDACTED in output:
        return shown_output(output), ""
    if output.startswith('"') and text_output(output[1:-1]) == output:
        return output[1:-1], ""
    return ("" if output == "null" else output), ""


def unavailable(reason: str) -> str:
    """Return the marker for a step output that cannot be passed on.

    `reason` must read well after "the output of step X".
    """
    return msgspec.json.encode({_MARKER: reason}).decode()


TOO_LARGE: Final = unavailable(
    f"exceeds the limit of {limits.STEP_OUTPUT.amount} and would be truncated; "
    "store the data elsewhere and pass on its location"
)


def unavailable_reason(value: Any) -> str:
    """Return why a workflow step's output could not be captured.

    The reason is read from the marker stored in its place, or from a list that contains one.

    >>> unavailable_reason([1, parse_output(unavailable("is lost"))]), unavailable_reason({})
    ('is lost', '')
    """
    for output in value if type(value) is list else (value,):
        if type(output) is dict and _MARKER in output:
            return str(output[_MARKER])
    return ""


def parse_output(output: str) -> Any:
    """Parse a step's output as JSON, falling back to text. An empty output is None.

    >>> parse_output('{"rows": [1]}'), parse_output("done"), parse_output("")
    ({'rows': [1]}, 'done', None)

    Raises:
        NestedTooDeeply: the output's nesting exceeds `limits.VALUE_DEPTH`.
    """
    try:
        value = msgspec.json.decode(output)
    except msgspec.DecodeError:
        return output or None
    except RecursionError:
        raise NestedTooDeeply from None
    if (
        output.count("[") + output.count("{") > limits.VALUE_DEPTH.maximum
        and depth_of(value) > limits.VALUE_DEPTH.maximum
    ):
        raise NestedTooDeeply
    return value


def typed_output(text: str) -> Any:
    """Return the value of a named output, which follows the same rules as a step's whole output."""
    try:
        return parse_output(text_output(text))
    except NestedTooDeeply:
        return text


def read_sealed(output: Any, read: Callable[[Any], Any]) -> Any:
    """Apply `read` to a parsed output, or to each entry of a fan-out, which may be encrypted."""
    return [*map(read, output)] if type(output) is list else read(output)


def shown_output(output: str) -> str:
    """Return a stored output as users see it. A step that has only named outputs shows those."""
    if not (SEALED in output or _NAMED in output or REDACTED in output):
        return output
    try:
        shown = without_marks(read_sealed(parse_output(output), _shown_entry))
    except NestedTooDeeply:
        return output
    return shown if isinstance(shown, str) else msgspec.json.encode(shown).decode()


def _shown_entry(stored: Any) -> Any:
    if (bundle := bundle_in(stored)) is None:
        return shown_value(stored)
    if bundle.output is None:
        return shown_inputs(bundle.named)
    return read_sealed(parse_output(bundle.output), shown_value)


def depth_of(value: Any) -> int:
    """Return how many levels of arrays and objects a JSON value has."""
    depth, level = 0, [value]
    while level := [
        node.values() if type(node) is dict else node
        for node in level
        if type(node) is dict or type(node) is list
    ]:
        depth += 1
        level = [child for children in level for child in children]
    return depth
