"""How the values of a pipeline's steps are compared."""

import pytest

from app.features.changes.step_values import changed_parts, parts_of

ROWS = [{"email": "a@example.com", "score": 1}, {"email": "b@example.com", "score": None}]


def changes(now, *earlier, step="step"):
    """Compare the values of runs. Each is a list, with a value for each entry of a fan-out."""
    usual = [parts_of(values, (step,)) for values in earlier]
    return [change.text for change in changed_parts(parts_of(now, (step,)), usual)]


@pytest.mark.parametrize(
    ("now", "before", "text"),
    [
        ([[{"mail": "a", "score": 1}] * 2], [ROWS], "`step[].email` is missing."),
        ([[ROWS[1]] * 2], [ROWS], "`step[].score` is None instead of a number."),
        ([{"items": [1]}, {"error": "no"}], [{"items": [1]}] * 2, "`step.items` is missing."),
        ([[]], [ROWS], "`step` has the length 0 instead of 2."),
        (
            [["north", "east"]],
            [["south", "north"]],
            "`step` is `east, north` instead of `north, south`.",
        ),
    ],
)
def test_a_change_is_found_in_lists_and_in_the_entries_of_a_fan_out(now, before, text):
    assert changes(now, before, before) == [text]


def test_what_always_varies_is_no_change():
    days = [[{"day": f"2027-01-0{n}", "top": top, "n": n}] for n, top in enumerate("abc", 1)]
    assert changes(*days) == []


@pytest.mark.parametrize(
    ("step", "template"),
    [("token", "{}"), ("login", "qHrkeqTKM6tpX7cBmCqsEqsE4mBsnP{}"), ("dsn", "pg://u:{}@db")],
)
def test_a_secret_is_not_quoted(step, template):
    assert changes([template.format("a")], [template.format("b")], step=step) == []
