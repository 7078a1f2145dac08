"""What a trace says of long bodies."""

from __future__ import annotations

import json

import pytest

from engine.dispatch.http.prepared import BODY_READ_MAX, BODY_SHOWN, trace_body


@pytest.mark.parametrize("name", ["password", "p\\u0061ssword"])
def test_a_long_body_is_shown_in_part_and_without_its_secrets(name: str) -> None:
    rest = json.dumps("x" * BODY_READ_MAX)
    shown = trace_body(f'{{"day": 1, "{name}": "s3cr3t", "rest": {rest}}}')
    assert shown.startswith('{"day": 1, "')
    assert "s3cr3t" not in shown
    assert len(trace_body(rest)) == BODY_SHOWN
