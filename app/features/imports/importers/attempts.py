"""Converts the timeouts and fixed retry delays of other schedulers into job fields."""

from __future__ import annotations

from typing import Final

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.model.jobs.defaults import PROGRAM_TIMEOUT_US
from engine.model.jobs.job import Document

COMMAND_TIMEOUT: Final = format_duration(PROGRAM_TIMEOUT_US)
_TIMEOUT_REMARK: Final = f"a job that had no timeout is stopped after {COMMAND_TIMEOUT}"
NO_RETRY_AFTER_TIMEOUT: Final = "is not retried after a timeout, whereas the original is"
"""The difference for commands, which are imported with `guarantee: at_most_once`."""


def timeout_of(seconds: int, longest_us: int, differs: list[str]) -> str:
    """Return a job's `timeout` for a limit, where 0 means none. Differences go in `differs`."""
    if seconds * SECOND_US > longest_us:
        longest = format_duration(longest_us)
        differs.append(f"is stopped after {longest}, whereas the original may take {seconds}s")
        return longest
    return f"{seconds}s" if seconds else COMMAND_TIMEOUT


def timeout_remarks(job: Document) -> tuple[str, ...]:
    """Return the remark about the default timeout, if a job has been given that timeout."""
    return (_TIMEOUT_REMARK,) if job["timeout"] == COMMAND_TIMEOUT else ()


def retry_policy_of(retries: int, delay_s: int, differs: list[str]) -> Document:
    """Return a job's `retry_policy` for retries at a fixed delay. Differences go in `differs`."""
    if retries >= limits.ATTEMPTS.maximum:
        differs.append(f"is retried {limits.ATTEMPTS.maximum - 1} times instead of {retries}")
    policy: Document = {"max_attempts": min(retries + 1, limits.ATTEMPTS.maximum)}
    if retries:
        delay = f"{delay_s or 1}s"
        policy |= {"initial_interval": delay, "max_interval": delay}
    if retries and delay_s:
        differs.append(
            f"waits between {delay_s / 2:g}s and {delay_s}s before a retry, "
            f"whereas the original always waits {delay_s}s"
        )
    return policy
