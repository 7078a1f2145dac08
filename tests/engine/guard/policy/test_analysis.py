"""Static analysis of policy rules, checked against random documents."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.guard.policy.analysis import always_holds, is_impossible, rule_warnings
from engine.guard.policy.conditions import FieldIndex, compile_condition
from engine.model.kinds.policy import UNARY_OPERATORS, Condition, Operator, PolicyRule, PolicySpec

TEXTS = ["", "a", "ab", "b", "ba", "5", "5.0", "10", "5m", "300s", "1h", "true", "false", "0", "0s"]
SCALARS = st.sampled_from([*TEXTS, 0, 5, 5.0, 10, True, False])
VALUES = st.one_of(st.none(), SCALARS, st.sampled_from([[], {}, ["a"], ["ab", 5], {"a": "b"}]))
DOCUMENTS = st.fixed_dictionaries({}, optional={"x": VALUES, "y": VALUES})


def value_of(operator: Operator) -> st.SearchStrategy:
    if operator in UNARY_OPERATORS:
        return st.none()
    if operator in (Operator.IN, Operator.NOT_IN):
        return st.lists(SCALARS, min_size=0, max_size=3)
    if operator in (Operator.STARTS_WITH, Operator.ENDS_WITH):
        return st.sampled_from(TEXTS)
    if operator is Operator.MATCHES:
        return st.sampled_from(["a", "^b", "[0-9]+$"])
    if operator.startswith(("greater", "less")):
        return st.sampled_from([*TEXTS, 0, 5, 10])
    return SCALARS


@st.composite
def comparisons(draw: st.DrawFn) -> dict:
    operator = draw(st.sampled_from(Operator))
    value = draw(value_of(operator))
    return {"field": draw(st.sampled_from(["x", "x", "y"])), "operator": operator, "value": value}


CONDITIONS = st.recursive(
    comparisons(),
    lambda inner: st.one_of(
        st.fixed_dictionaries({"all": st.lists(inner, min_size=1, max_size=3)}),
        st.fixed_dictionaries({"any": st.lists(inner, min_size=1, max_size=3)}),
        st.fixed_dictionaries({"not": inner}),
    ),
    max_leaves=5,
).map(Condition.model_validate)


def holds(condition: Condition, document: dict) -> bool:
    fields = FieldIndex()
    test = compile_condition(condition, fields)
    return test(fields.values_for(document))


@given(CONDITIONS, CONDITIONS, st.lists(DOCUMENTS, min_size=5, max_size=25))
def test_the_analysis_is_sound(one: Condition, other: Condition, documents: list[dict]) -> None:
    never, always = is_impossible(one), always_holds(one)
    apart = is_impossible(one, other)
    for document in documents:
        is_held = holds(one, document)
        assert not (never and is_held), (one, document)
        assert not always or is_held, (one, document)
        assert not (apart and is_held and holds(other, document)), (one, other, document)


def of(operator: str, value: object = None, field: str = "x") -> Condition:
    return Condition(field=field, operator=operator, value=value)


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (of("starts_with", "https://"), of("starts_with", "http://a")),
        (of("greater_than", "10m"), of("less_than", "5m")),
        (of("greater_than", 5), of("less_or_equal", "5")),
        (of("equals", "POST"), of("in", ["GET", "PUT"])),
        (of("exists"), of("not_exists")),
        (of("is_empty"), of("starts_with", "a")),
        (of("equals", "300s"), of("greater_than", "5m")),
        (of("starts_with", "abc"), of("not_contains", "b")),
        (of("equals", 5), of("equals", "5m")),
    ],
)
def test_contradictions_are_found(one: Condition, other: Condition) -> None:
    assert is_impossible(one, other)
    assert not is_impossible(one)


def test_tautologies_and_rule_conflicts_are_found() -> None:
    either = Condition(any=(of("exists"), of("not_exists")))
    assert always_holds(either)
    assert not always_holds(of("exists"))
    rules = (
        PolicyRule(name="a", condition=either),
        PolicyRule(
            name="b",
            condition=Condition(all=(of("exists"), of("is_empty", None, "x"), of("equals", "a"))),
        ),
        PolicyRule(name="c", condition=of("equals", "a")),
        PolicyRule(name="d", condition=of("equals", "b")),
        PolicyRule(name="meant"),
    )
    warnings = [tuple(warning) for warning in rule_warnings(PolicySpec(rules=rules))]
    assert warnings == [("a", "always", ""), ("b", "never", ""), ("c", "contradicts", "d")]
