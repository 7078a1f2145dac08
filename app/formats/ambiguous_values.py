"""Finds unquoted YAML values whose meaning depends on a type that their field does not declare.

YAML reads `no` as false, `007` as 7 and `1.10` as 1.1. A boolean or numeric field expects that, and
a text field rejects the result. A free-form field, such as a workflow's `inputs`, would store a
value that its author may not have meant, so such a value is refused. In data, though not where text
is usually meant, a switch (`dry: no`) and a quantity (`price: 1.50`) are taken as such.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from yaml.constructor import SafeConstructor
from yaml.nodes import MappingNode, Node, ScalarNode, SequenceNode
from yaml.representer import SafeRepresenter

_BOOLEAN, _INTEGER, _FLOAT = (f"tag:yaml.org,2002:{name}" for name in ("bool", "int", "float"))
_ALL_TAGS: Final = frozenset({_BOOLEAN, _INTEGER, _FLOAT})
_DATA: Final = frozenset({"data"})
"""Stands for the refused tags of a field that refuses all but switches and quantities."""
_NO_TAGS: Final[frozenset[str]] = frozenset()

FREE_FORM_FIELDS: Final = frozenset(
    {
        *("inputs", "schedule_inputs", "variables", "parameters"),
        *("body", "data", "settings", "value"),
        *("default", "example", "examples", "choices", "enum", "const"),
    }
)
"""Fields of Chronos documents that accept values of any type, at any depth."""
_NAMED_ENTRIES: Final = frozenset({"nodes", "properties", "$defs"})
"""Fields whose keys are names that users choose, so that a step may be called `data`."""
_TYPED_BY_SIBLING: Final = frozenset({"default", "example", "examples", "choices", "enum", "const"})
_USUALLY_TEXT: Final = _TYPED_BY_SIBLING | {"value"}
_THOUSANDS: Final = re.compile(r"-?[1-9]\d{0,2}(_\d{3})+")
_FRACTION_OR_EXPONENT: Final = re.compile(r"-?0?\.\d+|.*[eE].*")
_QUANTITY_KEY: Final = re.compile(
    r"(?<![a-z])(price|amount|cost|fee|total|budget|discount|tax|balance|rate|ratio|percent|factor"
    r"|multiplier|weight|threshold|limit)|(price|amount|cost)s?$"
)
_COUNTRY_KEY: Final = re.compile(r"(countr(y|ies)|lang(uage)?s?|locales?)(_?codes?)?$")
"""Matches the keys under which `no` is Norway or Norwegian."""
_BOOLEAN_JOB_FIELDS: Final = frozenset(
    {"enabled", "webhook.follow_redirects", "dispatch.command.network"}
)
_NON_TEXT_TYPES: Final = frozenset({"boolean", "integer", "double", "number"})
_ORDERING_OPERATORS: Final = frozenset(
    {"greater_than", "greater_or_equal", "less_than", "less_or_equal"}
)


class AmbiguousValue(NamedTuple):
    """An ambiguous YAML value, and the unambiguous spelling of what YAML reads it as."""

    node: ScalarNode
    explicit: str


def ambiguous_values(root: Node, field: str = "") -> list[AmbiguousValue]:
    """Return the ambiguous values in a YAML document's free-form fields, in the text's order.

    Args:
        root: the document.
        field: the name of the field, if the document is the value of a single field.
    """
    found: dict[int, AmbiguousValue] = {}  # by id(), because an alias repeats a node
    pending = [(node, tags, "") for node, tags in _field_contents(field, root, {})]
    while pending:
        node, refused_tags, key = pending.pop()
        if isinstance(node, SequenceNode):
            pending += [(item, refused_tags, key) for item in node.value]
        elif isinstance(node, MappingNode) and refused_tags:
            pending += [(value, refused_tags, name) for name, value in _fields(node).items()]
        elif isinstance(node, MappingNode):
            pending += [(value, tags, "") for value, tags in _object_contents(node)]
        elif isinstance(node, ScalarNode) and _may_be_text(node, refused_tags, key.lower()):
            explicit = _explicit_spelling(node)
            if explicit != node.value.lower():
                found[id(node)] = AmbiguousValue(node, explicit)
    return sorted(found.values(), key=lambda value: value.node.start_mark.index)


def _may_be_text(node: ScalarNode, refused_tags: frozenset[str], key: str) -> bool:
    """Return whether a boolean or a number may have been meant as text."""
    if node.style:
        return False
    if refused_tags != _DATA:
        return node.tag in refused_tags
    if node.tag == _BOOLEAN:
        return node.value.lower() == "no" and _COUNTRY_KEY.search(key) is not None
    if node.tag == _FLOAT:
        is_quantity = _FRACTION_OR_EXPONENT.fullmatch(node.value) or _QUANTITY_KEY.search(key)
        return "version" in key or not is_quantity
    return node.tag == _INTEGER and not _THOUSANDS.fullmatch(node.value)


def _fields(node: Node | None) -> dict[str, Node]:
    pairs = node.value if isinstance(node, MappingNode) else ()
    return {key.value: value for key, value in pairs if isinstance(key, ScalarNode)}


def _object_contents(node: MappingNode) -> Iterator[tuple[Node, frozenset[str]]]:
    fields = _fields(node)
    if "apiVersion" not in fields:  # a Kubernetes object follows Kubernetes' rules
        for name, value in fields.items():
            yield from _field_contents(name, value, fields)


def _field_contents(
    name: str, value: Node, siblings: dict[str, Node]
) -> Iterator[tuple[Node, frozenset[str]]]:
    """Yield the nodes in a field, each with the tags whose ambiguous spellings it refuses."""
    is_template_variables = name == "variables" and "job" in siblings
    if isinstance(value, MappingNode) and (name in _NAMED_ENTRIES or is_template_variables):
        yield from ((entry, _NO_TAGS) for _, entry in value.value)
    elif name == "job" and isinstance(value, MappingNode):
        yield value, _NO_TAGS
        yield from ((text, _ALL_TAGS) for text in _template_text_fields(value))
    elif name == "values":
        # Template variables are typed, but 1.10 would select the choice "1.1".
        yield value, frozenset({_FLOAT})
    elif _is_free_form(name, value, siblings):
        yield value, _ALL_TAGS if name in _USUALLY_TEXT else _DATA
    elif name != "manifest":
        yield value, _NO_TAGS


def _template_text_fields(job: MappingNode) -> Iterator[Node]:
    """Yield the text fields of a template's job. Rendering formats any value in them as text."""
    from engine.model.targets import PROTOCOLS  # slow to import, and only templates need it

    fields = _fields(job)
    dispatch = _fields(fields.get("dispatch"))
    for section in (fields, _fields(fields.get("webhook")), _fields(dispatch.get("http"))):
        yield from (section[name] for name in ("tags", "headers", "auth") if name in section)
    for protocol, options in dispatch.items():
        declared = PROTOCOLS[protocol].model_fields if protocol in PROTOCOLS else {}
        for name, option in _fields(options).items():
            if name in declared and declared[name].annotation in (str, dict[str, str]):
                yield option


def _is_free_form(name: str, value: Node, siblings: dict[str, Node]) -> bool:
    def sibling_text(key: str) -> str:
        sibling = siblings.get(key)
        return sibling.value if isinstance(sibling, ScalarNode) else ""

    if name in _TYPED_BY_SIBLING:
        return sibling_text("type") not in _NON_TEXT_TYPES
    if name == "value":
        is_boolean = sibling_text("field") in _BOOLEAN_JOB_FIELDS
        return not is_boolean and sibling_text("operator") not in _ORDERING_OPERATORS
    if name == "parameters":  # a list declares the parameters of a saved query
        return isinstance(value, MappingNode)
    if name == "config":
        return sibling_text("type") == "transform"
    return name in FREE_FORM_FIELDS


def _explicit_spelling(node: ScalarNode) -> str:
    """Return a boolean or a number in the form in which Chronos writes it."""
    value = SafeConstructor().construct_object(node)
    if isinstance(value, float) and "e" not in node.value.lower():
        # YAML libraries write 0.00001 with an exponent, but users need not.
        is_shortest = not node.value.endswith("0") and node.value.lstrip("-").startswith("0.")
        if is_shortest and "_" not in node.value:
            return str(node.value)
    return str(SafeRepresenter().represent_data(value).value)
