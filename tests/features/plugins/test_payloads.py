"""Tests for parsing the responses of plugin hooks."""

import pytest

from app.features.plugins import payloads


@pytest.mark.parametrize(
    ("answer", "reason"),
    [
        (b"{", "truncated"),
        (b'{"refused": "no"}', "refused"),
        (b'{"request": {"body": ' + b"[" * 100_000 + b"]" * 100_000 + b"}}", "nested too deeply"),
    ],
)
def test_an_unparsable_response_raises_with_a_reason(answer, reason):
    with pytest.raises(ValueError, match=reason):
        payloads.read(answer)


def test_an_empty_response_changes_nothing():
    assert payloads.read(b"") == payloads.EMPTY_OUTPUT
