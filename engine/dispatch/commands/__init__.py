"""Running commands for jobs: the request, the machine's limits and the result.

Nodes and workers both execute commands with a `CommandRunner`. The request (an `Order`) is sent
between them as JSON.
"""

from __future__ import annotations

from engine.dispatch.commands.order import (
    CommandSettings,
    Order,
    Ran,
    RunOrder,
    order_of,
)

__all__ = ["CommandSettings", "Order", "Ran", "RunOrder", "order_of"]
