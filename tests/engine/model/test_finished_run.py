"""Parsing of imported runs."""

from __future__ import annotations

import pytest

from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument
from engine.model.runs.finished_run import parse_finished

NOW_US = 2_000_000_000 * SECOND_US


@pytest.mark.parametrize("name", ["گزارش\u200cها", "👩\u200d💻 build"])
def test_a_name_may_contain_zero_width_joiners(name: str) -> None:
    row = {"job_name": name, "completed_at": "2026-11-03T02:04:00Z", "status": "success"}
    assert parse_finished(row, NOW_US).name == name


def test_a_name_with_a_line_break_is_rejected() -> None:
    row = {"job_name": "a\nb", "completed_at": "2026-11-03T02:04:00Z", "status": "success"}
    with pytest.raises(InvalidDocument, match="is not a name"):
        parse_finished(row, NOW_US)
