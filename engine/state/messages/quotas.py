"""Use of a namespace's quotas by something other than a run."""

from __future__ import annotations

from engine.state.messages import Command, Event


class CountTestRequest(Command, frozen=True, kw_only=True):
    """Counts a test request against a namespace's `max_executions_per_minute`."""

    LEVEL = 4
    FEATURE = "quotas for test requests"
    IS_AUTOMATIC = True

    namespace: str


class TestRequestCounted(Event, frozen=True, kw_only=True):
    """A test request took the place of one run in the current minute."""

    namespace: str
