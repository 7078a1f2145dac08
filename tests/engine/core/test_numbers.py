"""Numbers are read by one rule, however their digits are grouped."""

import random

import pytest

from engine.core.numbers import AmbiguousNumber, plain_number, proven_separator

STYLES = [("", "."), ("", ","), (",", "."), (".", ","), (" ", ","), ("'", "."), ("\u202f", ",")]


def test_a_number_is_read_as_it_was_meant_or_is_called_ambiguous():
    chance = random.Random(1)
    for _ in range(3000):
        value = round(
            chance.choice((-1, 1)) * 10 ** chance.uniform(-2, 9), digits := chance.randrange(5)
        )
        group, decimal = chance.choice(STYLES)
        text = f"{value:_.{digits}f}".replace(".", decimal).replace("_", group)
        assert float(plain_number(text, decimal)) == value
        assert proven_separator(text) in ("", decimal)
        try:
            assert float(plain_number(text, may_have_commas=True)) == value
        except AmbiguousNumber:
            assert not proven_separator(text)


@pytest.mark.parametrize(
    "text", ["", "1,23,4", "1.2.3", "12 rows", "1,234 567", "9" * 60_000 + "x"]
)
def test_other_texts_are_no_numbers(text):
    assert plain_number(text) is None
