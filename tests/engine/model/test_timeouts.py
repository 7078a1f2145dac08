"""The limits and defaults of a job's timeout, by target type."""

from __future__ import annotations

import pytest

from engine.core.errors import InvalidDocument
from tests.kit.jobs import SECOND, spec

COMMAND = {"webhook": None, "dispatch": {"type": "command", "command": {"run": "sleep 360"}}}


def test_a_command_may_run_for_days() -> None:
    command = spec(timeout="36h", **COMMAND)
    assert command.timeout_us == 36 * 3600 * SECOND


def test_an_http_call_is_limited_to_a_day() -> None:
    with pytest.raises(InvalidDocument, match="timeout"):
        spec(timeout="36h")


def test_a_command_document_gets_a_day_and_one_attempt() -> None:
    command = spec(**COMMAND)
    assert (command.timeout_us, command.retry_policy.max_attempts) == (24 * 3600 * SECOND, 1)
