"""A failed setup reports the errors in its node's log, which CI does not keep."""

import json
from types import SimpleNamespace

from tests.kit.setups import LOG_ERROR_CHARS_MAX, Outcome, _each


class FailingSetup:
    def __init__(self, lines: tuple[str, ...], exit_code: int | None) -> None:
        process = SimpleNamespace(poll=lambda: exit_code)
        self.node = SimpleNamespace(log=lambda: "\n".join(lines), process=process)

    def use(self) -> Outcome:
        raise AssertionError("POST jobs: 500")


def error_with_log(*lines: str, exit_code: int | None = None) -> str:
    setup = FailingSetup(lines, exit_code)
    return _each([setup], FailingSetup.use)[setup].error


def record(level: str, event: str, **fields: str) -> str:
    return json.dumps({"event": event, "level": level, **fields})


def test_a_failed_outcome_has_each_logged_error_once():
    stack = "Traceback (most recent call last):\n  File 'api.py'\nKeyError: 'job'"
    error = error_with_log(
        record("info", "node started"),
        record("critical", "the history is no longer usable"),
        record("error", "request failed", exception=stack, time="1"),
        record("error", "request failed", exception=stack, time="2"),
    )
    assert "POST jobs: 500" in error
    assert "the history is no longer usable" in error
    assert error.count(stack) == 1
    assert "node started" not in error


def test_a_failed_outcome_reports_a_crash():
    crash = "Fatal Python error: Aborted\n  File 'writer.py'"
    error = error_with_log('{"event": "incompl', crash, exit_code=-6)
    assert "exited with code -6" in error
    assert crash in error


def test_a_long_traceback_keeps_its_event_and_its_exception():
    stack = "  File 'middleware.py'\n" * LOG_ERROR_CHARS_MAX + "KeyError: 'job'"
    error = error_with_log(record("error", "request failed", exception=stack))
    assert "request failed" in error
    assert error.endswith("KeyError: 'job'")
    assert len(error) < 2 * LOG_ERROR_CHARS_MAX
