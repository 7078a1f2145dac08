"""Up to which level all members understand the log, and so what a command may say."""

from __future__ import annotations

from collections.abc import Collection

from app.gate.refused import Refused
from engine.state.messages import Command
from engine.state.view import View


class ClusterLevel:
    """The level of the cluster as it is now.

    Args:
        view: where the members are known.
        members: the Raft addresses of the cluster; as `View.level`.
    """

    def __init__(self, view: View, members: Collection[str]):
        self._view = view
        self._members = members

    @property
    def is_exact(self) -> bool:
        """Whether all nodes understand that an edit decides what is due."""
        return self._level >= 1

    def stated(self, generation: int) -> int:
        """The generation that a command is planned by, where all nodes understand it."""
        return generation if self._level >= 2 else 0

    @property
    def notes_writing(self) -> bool:
        """Whether all nodes understand what a job says of how it was written."""
        return self._level >= 3

    @property
    def has_checkpoints(self) -> bool:
        """Whether all nodes can resume a workflow run from a checkpoint."""
        return self._level >= 4

    def supports(self, command: Command) -> bool:
        """Whether all nodes understand a command."""
        return command.needed()[0] <= self._level

    @property
    def has_ping_keys(self) -> bool:
        """Whether all nodes accept the random ping URL of a heartbeat job."""
        return self._level >= 4

    def check(self, command: Command) -> None:
        """Let a command pass that all nodes understand.

        Raises:
            Refused: some do not; they are named.
        """
        level, feature = command.needed()
        if level > self._level:
            old = self._view.older_than(level, self._members)
            message = f"{feature}: {', '.join(old)} must be upgraded first"
            raise Refused("CONFLICT", message)

    @property
    def _level(self) -> int:
        return self._view.level(self._members)
