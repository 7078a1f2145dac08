"""Tests for the reasons and hints of validation errors, for every resource kind."""

from enum import StrEnum
from typing import Annotated, Literal

import pytest
from pydantic import Field, SecretStr, ValidationError

from engine.core.errors import InvalidDocument
from engine.model.kinds import KINDS
from engine.model.validation.checked import PROBLEMS_MAX, Checked, Duration, TimeZone, problems_of

each_kind = pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
SECRET = "hunter2-do-not-show"


class Color(StrEnum):
    RED = "red"
    GREEN = "green"


class Part(Checked):
    weight: Annotated[int, Field(ge=1, le=10)] = 1
    from_: Literal["", "north", "south"] = Field("", alias="from")


class Sample(Checked):
    parts: Annotated[tuple[Part, ...], Field(min_length=1, max_length=2)] = (Part(),)
    by_name: dict[str, Part] | None = None
    either: Part | int = 0
    color: Color = Color.RED
    timeout: Duration = ""
    zone: TimeZone = "UTC"
    ratio: Annotated[float, Field(gt=0)] = 1
    code: Annotated[str, Field(pattern="^[a-z]*$")] = ""
    token: Annotated[SecretStr, Field(max_length=4)] = SecretStr("")


def sample_problems(document):
    with pytest.raises(ValidationError) as caught:
        Sample.model_validate(document)
    return [str(problem) for problem in problems_of(caught.value, Sample)]


def kind_problems(kind, document):
    try:
        kind.read({kind.identity: "a", **document})
    except InvalidDocument as error:
        return error.problems
    return ()


@pytest.mark.parametrize(
    ("document", "expected"),
    [
        ({"parts": [{"wieght": 1}]}, "parts.0.wieght: is not a known field (did you mean weight?)"),
        ({"by_name": {"a": {"x": 1}}}, "by_name.a.x: is not a known field (one of weight, from)"),
        (
            {"parts": [{"from": "nort"}]},
            "parts.0.from: is not an allowed value (did you mean north?)",
        ),
        (
            {"parts": [{"from": 1}]},
            'parts.0.from: is not an allowed value (one of "", north, south)',
        ),
        ({"color": "Gren"}, "color: is not an allowed value (did you mean green?)"),
        ({"parts": [{"weight": 0}]}, "parts.0.weight: is out of range (at least 1 and at most 10)"),
        ({"ratio": 0}, "ratio: is out of range (more than 0)"),
        ({"parts": "a"}, "parts: is not a list (write [item, ...])"),
        ({"parts": []}, "parts: is empty (use at least 1 item)"),
        ({"parts": [{}] * 3}, "parts: is too long (use at most 2 items)"),
        ({"parts": [3]}, 'parts.0: is not an object (write {"weight": ...})'),
        ({"timeout": 30}, 'timeout: is not a duration (use text such as "30s" or "1h30m")'),
        ({"code": "A"}, "code: has the wrong format (it must match the pattern ^[a-z]*$)"),
        ({"token": SECRET}, "token: is too long (use at most 4 characters)"),
        (
            {"zone": "europe/berlin"},
            "zone: 'europe/berlin' is not a known time zone (did you mean Europe/Berlin?)",
        ),
    ],
)
def test_reason_and_hint(document, expected):
    assert sample_problems(document) == [expected]


def test_each_alternative_of_a_union_is_explained():
    assert sample_problems({"either": {"wieght": 1}}) == [
        "either.wieght: is not a known field (did you mean weight?)",
        "either: is not a whole number (such as 3)",
    ]


def test_a_hint_does_not_change_the_text_of_the_pydantic_error():
    """The state machine would put this text into a rejection, which the audit log hashes."""
    with pytest.raises(ValidationError) as caught:
        Sample(timeout="soon")
    assert caught.value.errors()[0]["msg"] == "Value error, 'soon' is not a duration"
    assert '"30s"' in problems_of(caught.value, Sample)[0].hint


def test_the_report_on_a_huge_document_is_short():
    huge = "x" * 100_000
    unknown = {f"field{number}": 1 for number in range(20_000)}
    problems = sample_problems({huge: 1, "color": huge, "timeout": huge} | unknown)
    assert len(problems) == PROBLEMS_MAX + 1
    assert problems[-1].startswith("has 20003 problems")
    assert len("".join(problems)) < 10_000


@each_kind
def test_a_misspelled_field_gets_a_suggestion(kind):
    for name in (kind.identity, *kind.spec.model_fields):
        typo = name + name[-1]
        hints = {problem.field: problem.hint for problem in kind_problems(kind, {typo: 1})}
        assert hints[typo] == f"did you mean {name}?"


@each_kind
def test_a_value_of_the_wrong_type_gets_a_hint_and_is_not_quoted(kind):
    for name in kind.spec.model_fields.keys() - {"name"}:
        problems = kind_problems(kind, {name: [[SECRET]]})
        assert SECRET not in str(problems)
        own = [problem for problem in problems if problem.field.partition(".")[0] == name]
        assert all(problem.hint for problem in own), own


@each_kind
def test_an_invalid_secret_is_not_quoted(kind):
    values = (SECRET, SECRET * 100_000, f"{SECRET}\0", {"value": SECRET})
    reports = [
        kind_problems(kind, {name: value}) for name in kind.secret_fields for value in values
    ]
    assert SECRET not in str(reports)
