"""The log format level that all nodes support, which limits what a command may contain."""

from __future__ import annotations

from collections.abc import Collection

from app.writes.refused import Refused
from engine.state.messages import Command
from engine.state.view import View


class ClusterLevel:
    """The cluster's current log format level: the lowest level among its nodes.

    Args:
        view: the state with the cluster's members.
        members: the Raft addresses of the cluster, as for `View.level`.
    """

    def __init__(self, view: View, members: Collection[str]):
        self._view = view
        self._members = members

    @property
    def is_exact(self) -> bool:
        """Whether all nodes support job edits that also resolve the fire times already due."""
        return self._level >= 1

    def generation_if_supported(self, generation: int) -> int:
        """Return a job's schedule version for a command, or 0 if not all nodes support it."""
        return generation if self._level >= 2 else 0

    @property
    def has_written_fields(self) -> bool:
        """Whether all nodes support recording which fields of a job were written explicitly."""
        return self._level >= 3

    @property
    def has_checkpoints(self) -> bool:
        """Whether all nodes can resume a workflow run from a checkpoint."""
        return self._level >= 4

    @property
    def has_run_contexts(self) -> bool:
        """Whether all nodes store the inputs and events of runs, and copy them to repeats."""
        return self._level >= 5

    def supports(self, command: Command) -> bool:
        """Return whether all nodes support a command."""
        return command.required_level()[0] <= self._level

    @property
    def has_ping_keys(self) -> bool:
        """Whether all nodes accept the random ping URL of a heartbeat job."""
        return self._level >= 4

    @property
    def has_reviews(self) -> bool:
        """Whether all nodes record which job versions need approval."""
        return self._level >= 5

    def check(self, command: Command) -> None:
        """Check that all nodes support a command.

        Raises:
            Refused: some nodes must be upgraded first. The message names them.
        """
        level, feature = command.required_level()
        if level > self._level:
            old = self._view.older_than(level, self._members)
            message = f"{feature}: {', '.join(old)} must be upgraded first"
            raise Refused("CONFLICT", message)

    @property
    def _level(self) -> int:
        return self._view.level(self._members)
