"""Tests for charts of SQL results: escaping of target text."""

from __future__ import annotations

import pandas as pd

from pages.sql import query_result


def test_text_from_a_target_is_escaped_in_charts() -> None:
    table = pd.DataFrame({"error": ["<a href='https://evil.example'>Log in</a>"], "runs": [1]})
    figure = query_result._build_figure(table, "bar", x="error", y="runs", color=None, facet=None)
    assert list(figure.data[0].x) == ["&lt;a href='https://evil.example'&gt;Log in&lt;/a&gt;"]
