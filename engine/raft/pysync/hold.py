"""A handle that suspends automatic Raft snapshots until it is released."""

from __future__ import annotations

from collections.abc import Callable
from types import TracebackType


class SnapshotHold:
    """Prevents Raft snapshots from starting until released. Also usable as a context manager."""

    def __init__(self, release: Callable[[], None]) -> None:
        self._release: Callable[[], None] | None = release

    def release(self) -> None:
        """Allow snapshots to start again. A second call does nothing."""
        release, self._release = self._release, None
        if release is not None:
            release()

    def __enter__(self) -> SnapshotHold:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _tb: TracebackType | None,
    ) -> None:
        self.release()
