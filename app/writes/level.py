"""The log format level that all nodes support, which limits what a command may contain."""

from __future__ import annotations

import asyncio
from typing import Final

from app.writes.refused import Refused
from engine.state.messages import Command
from engine.state.view import View

REGISTRATION_POLL_S: Final = 0.05
REGISTRATION_POLLS_MAX: Final = 100


class ClusterLevel:
    """The cluster's current log format level: the lowest level among its nodes."""

    def __init__(self, view: View):
        self._view = view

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

    @property
    def continues_versions(self) -> bool:
        """Whether all nodes let a new resource continue the versions of what it replaces."""
        return self._level >= 5

    async def check(self, command: Command) -> None:
        """Check that all nodes support a command.

        The nodes of a new cluster register just after its first election, so this waits for them.

        Raises:
            Refused: some nodes must be upgraded first. The message names them.
        """
        level, feature = command.required_level()
        polls = 0
        while level > self._level:
            older = self._view.older_than(level)
            if any(node.node in older for node in self._view.nodes()):
                raise Refused("CONFLICT", f"{feature}: {', '.join(older)} must be upgraded first")
            if (polls := polls + 1) > REGISTRATION_POLLS_MAX:
                message = f"{feature}: {', '.join(older)} must join the cluster first"
                raise Refused("CONFLICT", message)
            await asyncio.sleep(REGISTRATION_POLL_S)

    @property
    def _level(self) -> int:
        return self._view.level()
