"""Tests for the rule that refuses ambiguous YAML values such as `no`, `007` and `1.10`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.features.gitops.reading import _documents_of
from app.formats.ambiguous_values import FREE_FORM_FIELDS
from app.formats.document import AmbiguousValuesError, parse, with_quoted_text, write_yaml
from app.formats.workflow_text import workflow_source_text
from engine.model.kinds import KINDS
from engine.model.targets import PROTOCOLS

DATA = [
    "inputs: {a: %s}",
    "variables: {a: [{enabled: %s}]}",
    "nodes: {a: {type: transform, config: {output: %s}}}",
    "nodes: {a: {type: sub_workflow, config: {inputs: {a: %s}}}}",
    "dispatch: {sql: {parameters: {a: %s}}}",
    "settings: {a: %s}",
    "job: {webhook: {body: {a: %s}}}",
    "{inputs: {<<: {a: %s}}}",
]
USUALLY_TEXT = [
    "rules: [{condition: {field: tags.pii, operator: not_equals, value: %s}}]",
    "parameters: [{name: a, default: %s}]",
    "definition: {properties: {a: {enum: [%s]}}}",
    "{job: {}, variables: {a: {type: enum, choices: [%s]}}}",
    "job: {webhook: {headers: {a: %s}}}",
    "job: {tags: {a: %s}}",
    "job: {dispatch: {type: kafka, kafka: {topic: %s}}}",
]
SCALARS = st.sampled_from(["yes", "No", "on", "OFF", "NO", "true", "22:00", "0x1F", "0b11"]) | (
    st.from_regex(r"[-+]?[0-9][0-9_]{0,3}(\.[0-9]{0,5})?(e[-+][0-9])?", fullmatch=True)
)


def only_leaf(value: Any, placeholder: Any) -> Any:
    """Return the part of a value that is at the position of "@" in a value of the same shape."""
    if placeholder == "@":
        return value
    keys = placeholder if isinstance(placeholder, dict) else range(len(placeholder))
    key = next(key for key in keys if "@" in str(placeholder[key]))
    return only_leaf(value[key], placeholder[key])


@given(st.sampled_from(USUALLY_TEXT), SCALARS)
def test_a_value_that_is_usually_text_keeps_its_spelling_or_is_refused(
    shape: str, written: str
) -> None:
    try:
        documents = parse(shape % written, "x")
    except AmbiguousValuesError:
        return
    value = only_leaf(documents, parse(shape % "'@'", "x"))
    assert written in (
        str(value),
        str(value).lower(),
        f"{value:f}".rstrip("0") if isinstance(value, float) else "",
    )


@given(st.floats(allow_nan=False, allow_infinity=False) | st.integers() | st.booleans() | SCALARS)
def test_what_chronos_writes_is_never_ambiguous(value: Any) -> None:
    document = {"inputs": {"a": value}}
    assert parse(write_yaml(document), "x") == [document]


@pytest.mark.parametrize("shape", DATA)
def test_data_is_converted_only_if_it_is_a_switch_or_a_quantity(shape: str) -> None:
    usual = "[yes, off, no, 10_000, 0.50, {unit_price: 10.50}]"
    explicit = "[true, false, false, 10000, 0.5, {unit_price: 10.5}]"
    assert parse(shape % usual, "x") == parse(shape % explicit, "x")
    for written in ("3.10", "007", "2027_01", "0x1F", "{version: 0.10}", "{countries: [se, no]}"):
        with pytest.raises(AmbiguousValuesError, match="put it in quotes"):
            parse(shape % written, "x")


def test_a_long_command_is_read_as_it_was_exported() -> None:
    document = {"dispatch": {"command": {"run": "echo" + " word" * 60}}}
    assert parse(write_yaml(document), "x") == [document]


@pytest.mark.parametrize("shape", USUALLY_TEXT)
def test_the_error_gives_the_line_and_both_spellings(shape: str) -> None:
    with pytest.raises(AmbiguousValuesError, match=r'x:2: .* as "yes", or write true'):
        parse("# first\n" + shape % "yes", "x")


@pytest.mark.parametrize(
    "text",
    [
        "{enabled: yes, retry_policy: {multiplier: 1.10}}",
        "nodes: {data: {type: http, config: {follow_redirects: no}}}",
        "dispatch: {command: {output: 10_000}}",
        "condition: {operator: less_than, value: 0.50}",
        "{job: {enabled: no}, variables: {body: {type: boolean, default: yes, required: no}}}",
        "parameters: [{name: a, type: double, default: 1.10}]",
        "condition: {field: enabled, operator: equals, value: no}",
        "values: {verbose: yes}",
        "dispatch: {kubernetes: {manifest: {data: {a: yes}}}}",
        "{apiVersion: v1, kind: ConfigMap, data: {a: yes}}",
    ],
)
def test_typed_fields_and_kubernetes_objects_are_converted_as_before(text: str) -> None:
    assert parse(text, "x") == parse(text, "x", allow_ambiguous=True)


def untyped_fields(schema: Any, name: str = "") -> Iterator[str]:
    if schema is True or not schema.keys() & {"type", "$ref", "anyOf", "oneOf", "enum", "const"}:
        yield name
        return
    for field, inner in (schema.get("properties", {}) | schema.get("$defs", {})).items():
        yield from untyped_fields(inner, field)
    for inner in (
        *schema.get("anyOf", ()),
        *schema.get("patternProperties", {}).values(),
        *(schema.get(key, False) for key in ("items", "additionalProperties")),
    ):
        if inner is not False:
            yield from untyped_fields(inner, name)


def test_every_untyped_field_of_a_kind_or_protocol_is_known_to_the_rule() -> None:
    models = [*(kind.spec for kind in KINDS.values()), *PROTOCOLS.values()]
    untyped = {name for model in models for name in untyped_fields(model.model_json_schema())}
    validated_later = {"config", "definition", "document", "documents", "retry_policy"}
    validated_later |= {"metrics", "outputs"}
    kubernetes_manifest = {"JsonValue"}
    assert untyped - FREE_FORM_FIELDS == validated_later | kubernetes_manifest


def test_a_stored_workflow_keeps_its_meaning_and_its_comments() -> None:
    source = "name: w # für uns\ninputs: {dry: no, n: 007, v: 1.10}\nnodes: {a: {type: join}}\n"
    (stored,) = parse(source, "x", allow_ambiguous=True)
    text = workflow_source_text(stored | {"source": source})
    assert text.startswith("name: w # für uns\ninputs: {dry: no, n: 7, v: 1.1}\n")


def test_a_template_reads_the_same_once_it_is_stored() -> None:
    text = "title: Grüße\njob: {webhook: {body: {country: NO, call: +49, sum: +x}}}"
    assert parse(with_quoted_text(text), "x", is_kept=True) == parse(text, "x")
    assert parse("body: {a: no}", "x", is_kept=True) == [{"body": {"a": False}}]


def test_git_sync_refuses_ambiguous_values_only_in_chronos_documents() -> None:
    github = b"on: {workflow_dispatch: {inputs: {a: {default: 1.10}}}}\nrun: a\n  b"
    assert all(entry.ignored for entry in _documents_of("ci.yaml", "1", github))
    with pytest.raises(AmbiguousValuesError, match=r"w\.yaml:2"):
        list(_documents_of("w.yaml", "1", b"kind: policy\ncondition: {value: 007}"))
