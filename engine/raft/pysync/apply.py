"""Applies committed entries in time slices, so that Raft messages keep flowing under load.

This fixes the following defect in PySyncObj:

- R20: all committed entries are applied in one tick, during which the node sends no heartbeats or
  acknowledgements. A large burst then costs the leader its leadership.
"""

from __future__ import annotations

import math
from typing import Any

from pysyncobj import FAIL_REASON

from engine.raft.pysync.library import SyncObj, now

SLICE_SHARE = 0.1  # of the minimum election timeout


class Apply(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that limits the time that one tick spends applying entries."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._has_replayed = False
        self.progress_at = now()
        """When this node last applied an entry, or had none to wait for."""
        super().__init__(*args, **kwargs)

    @property
    def has_unapplied(self) -> bool:
        """Whether committed entries are waiting to be applied."""
        return bool(self.raftCommitIndex > self.raftLastApplied)

    def _SyncObj__applyLogEntries(self) -> bool:  # noqa: N802  # the library's name
        """Apply some committed entries, and return whether there were any.

        A node that starts replays its whole journal before it takes part in the cluster.
        """
        until = now() + SLICE_SHARE * self.conf.raftMinTimeout if self._has_replayed else math.inf
        self._has_replayed = True
        before = self.raftLastApplied
        while self.has_unapplied:
            self._apply_next()
            if now() >= until:
                break
        has_applied = bool(self.raftLastApplied > before)
        if has_applied or before == self.journal[-1][1]:
            self.progress_at = now()
        return has_applied

    def _apply_next(self) -> None:
        ((command, index, term),) = self._SyncObj__getEntries(self.raftLastApplied + 1, 1)
        proposers = self._SyncObj__commandsWaitingCommit.pop(index, ())
        result = self._SyncObj__doApplyCommand(command)
        for proposed_term, callback in proposers:
            if proposed_term == term:
                callback(result, FAIL_REASON.SUCCESS)
            else:
                callback(None, FAIL_REASON.DISCARDED)
        self._SyncObj__raftLastApplied = index
