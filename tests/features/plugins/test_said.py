"""What plugins answer, as it is read."""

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
def test_an_answer_that_cannot_be_read_is_a_fault_with_its_reason(answer, reason):
    with pytest.raises(ValueError, match=reason):
        payloads.read(answer)


def test_no_answer_changes_nothing():
    assert payloads.read(b"") == payloads.EMPTY_OUTPUT
