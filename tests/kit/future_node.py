"""A node whose clock is ten years ahead: `python -m tests.kit.future_node [serve's arguments]`."""

import time

from app.cli import serve
from engine.core.clock import SystemClock

AHEAD_US = 10 * 365 * 86_400 * 1_000_000

if __name__ == "__main__":
    SystemClock.now_us = lambda self: time.time_ns() // 1000 + AHEAD_US
    serve.main()
