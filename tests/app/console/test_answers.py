"""Answers of SQL as charts: what is drawn unasked, and that text of targets stays text."""

from __future__ import annotations

import doctest

import pandas as pd

from pages.sql import query_result


def test_the_examples_in_the_docstrings_are_true() -> None:
    assert doctest.testmod(query_result).failed == 0


def test_text_of_a_target_is_no_markup_of_a_chart() -> None:
    table = pd.DataFrame({"error": ["<a href='https://evil.example'>Log in</a>"], "runs": [1]})
    figure = query_result._build_figure(table, "bar", x="error", y="runs", color=None, facet=None)
    assert list(figure.data[0].x) == ["&lt;a href='https://evil.example'&gt;Log in&lt;/a&gt;"]
