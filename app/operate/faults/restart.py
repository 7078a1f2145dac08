"""Chaos fault that restarts a node's process abruptly."""

from __future__ import annotations

import threading
from typing import Final

from app.operate.anew import begin_anew
from app.operate.faults import Order, Seams, carries_out

ANSWERED_S: Final = 0.2


@carries_out("restart")
def restart(_node: Seams, _order: Order, lasts_us: int) -> None:
    """Restart the node once, after a short delay so that it can respond to the order."""
    if lasts_us:
        threading.Timer(ANSWERED_S, begin_anew).start()
