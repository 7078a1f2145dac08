"""Chaos faults that simulate a full or slow disk for a node's history. No disk is filled."""

from __future__ import annotations

import errno
import os
import time
from math import inf
from typing import Final

from app.operate.faults import Order, Seams, carries_out
from engine.core.clock import SECOND_US
from engine.core.lasting import Lasting

LOOK_S: Final = 0.05


@carries_out("disk-full")
def fill(node: Seams, _order: Order, lasts_us: int) -> None:
    """Make writes to the history fail as on a full disk. The history retries them."""
    node.write_s.give(inf, lasts_us)


@carries_out("disk-slow")
def slow_down(node: Seams, order: Order, lasts_us: int) -> None:
    """Delay each write to the history by the order's delay."""
    node.write_s.give(order.delay_us / SECOND_US, lasts_us)


def meet(write_s: Lasting[float]) -> None:
    """Delay or fail a history write according to the active disk fault.

    Raises:
        OSError: a full disk is being simulated.
    """
    began = time.monotonic()
    while (takes_s := write_s.value) is not None:
        write_s.hits += takes_s > 0
        if takes_s == inf:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        if time.monotonic() - began >= takes_s:
            return
        time.sleep(LOOK_S)
