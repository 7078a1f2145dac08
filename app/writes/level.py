"""The log format level that all nodes support, which limits what a command may contain."""

from __future__ import annotations

import asyncio
from typing import Final

from app.writes.refused import Refused
from engine.state.messages import Command
from engine.state.view import View

REGISTRATION_POLL_S: Final = 0.05
REGISTRATION_POLLS_MAX: Final = 100


async def check_level(view: View, command: Command) -> None:
    """Check that all nodes support a command.

    The nodes of a new cluster register just after its first election, so this waits for them.

    Raises:
        Refused: some nodes must be upgraded first. The message names them.
    """
    level, feature = command.required_level()
    polls = 0
    while level > view.level():
        older = view.older_than(level)
        if any(node.node in older for node in view.nodes()):
            raise Refused("CONFLICT", f"{feature}: {', '.join(older)} must be upgraded first")
        if (polls := polls + 1) > REGISTRATION_POLLS_MAX:
            message = f"{feature}: {', '.join(older)} must join the cluster first"
            raise Refused("CONFLICT", message)
        await asyncio.sleep(REGISTRATION_POLL_S)
