"""How long request bodies appear in a trace."""

from __future__ import annotations

import json

import pytest

from engine.dispatch.http.prepared import BODY_READ_MAX, BODY_SHOWN, trace_body


@pytest.mark.parametrize("name", ["password", "p\\u0061ssword"])
def test_a_long_body_is_truncated_and_redacted(name: str) -> None:
    padding = json.dumps("x" * BODY_READ_MAX)
    traced = trace_body(f'{{"day": 1, "{name}": "s3cr3t", "rest": {padding}}}')
    assert traced.startswith('{"day": 1, "')
    assert "s3cr3t" not in traced
    assert len(trace_body(padding)) == BODY_SHOWN
