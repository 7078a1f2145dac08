"""The log format level that all nodes support, which limits what a command may contain."""

from __future__ import annotations

import asyncio
from typing import Final

from app.writes.refused import Refused
from engine.state.levels import Rules
from engine.state.messages import Command
from engine.state.view import View

REGISTRATION_POLL_S: Final = 0.05
REGISTRATION_POLLS_MAX: Final = 100


class ClusterLevel:
    """The cluster's current log format level: the lowest level among its nodes."""

    def __init__(self, view: View):
        self._view = view

    @property
    def rules(self) -> Rules:
        """The rules that all nodes support."""
        return self._view.rules()

    def generation_if_supported(self, generation: int) -> int:
        """Return a job's schedule version for a command, or 0 if not all nodes support it."""
        return generation if self.rules.checks_schedule_generations else 0

    def supports(self, command: Command) -> bool:
        """Return whether all nodes support a command."""
        return command.required_level()[0] <= self._level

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
