"""Queries on the position and time of the log, and change counters."""

from __future__ import annotations

from contextlib import AbstractContextManager

from engine.core.ids import Instant, RequestId
from engine.state.messages import Result
from engine.state.messages.time import TimeSetBack
from engine.state.state import State


class BaseView:
    """The base of the classes that make up `View`, which sets their attributes."""

    _state: State
    _lock: AbstractContextManager[object]
    _changes: int
    _resource_changes: int
    _job_changes: int

    @property
    def changes(self) -> int:
        """A counter of state changes since startup. While it is unchanged, so are query results."""
        return self._changes

    @property
    def resource_changes(self) -> int:
        """A counter of changes to resources and single sign-on identities since startup."""
        return self._resource_changes

    @property
    def job_changes(self) -> int:
        """A counter of changes to jobs since startup."""
        return self._job_changes

    @property
    def applied_index(self) -> int:
        """The index of the last log entry applied on this node."""
        return self._state.applied_index

    @property
    def epoch(self) -> int:
        """The current epoch, which is the log index of the latest leadership claim."""
        return self._state.epoch

    @property
    def leader_node(self) -> str:
        """The id of the node that made the latest leadership claim."""
        return self._state.leader

    @property
    def now_us(self) -> Instant:
        """The log's time: the latest time of any entry since the time was last set back."""
        return self._state.now

    @property
    def clock(self) -> int:
        """The index of the log entry that last corrected the log's time, or 0 if none has."""
        return self._state.clock

    @property
    def replaced_level(self) -> int:
        """The former level of the node that was upgraded last, or 0 once the upgrade is over."""
        return self._state.replaced_level

    @property
    def set_back(self) -> TimeSetBack | None:
        """The latest event that set the log's time back, if any."""
        return self._state.set_back

    def result_of_request(self, request_id: RequestId) -> Result | None:
        """Return the stored result of a request, or None if it is no longer remembered."""
        remembered = self._state.requests.get(request_id)
        return remembered.result if remembered else None

    def request_digest(self, request_id: RequestId) -> str:
        """Return the digest of the request with this id, or "" if it is not remembered."""
        remembered = self._state.requests.get(request_id)
        return remembered.sent if remembered else ""
