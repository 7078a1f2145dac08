"""Finds out whether cron is running on a machine, and which fire times it has handled."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import Instant

_PID_FILES: Final = ("run/crond.pid", "run/cron.pid")
_BOOT_MARKS: Final = ("run/crond.reboot", "run/cron.reboot")
_WAKE_UP_US: Final = SECOND_US
"""How long after the beginning of a minute cron starts its commands."""


def cron_started_us(root: Path) -> Instant | None:
    """Return when a machine's cron started, or None if it is not running.

    A search of all processes would also find the cron of a container, and the children that a
    stopped cron has left behind.
    """
    for name in _PID_FILES:
        with suppress(OSError, ValueError):
            file = root / name
            status = Path(f"/proc/{int(file.read_bytes())}/stat").read_bytes()
            program, _, fields = status.partition(b" (")[2].rpartition(b") ")
            is_zombie = fields.startswith(b"Z")
            if program in (b"cron", b"crond") and not is_zombie:
                return file.stat().st_mtime_ns // 1000
    return None


def mark_boot_as_seen(root: Path) -> None:
    """Keep Debian's cron and cronie from running the `@reboot` lines again in this boot.

    Raises:
        OSError: the marks cannot be written.
    """
    for name in _BOOT_MARKS:
        if not (root / name).exists():
            (root / name).touch()


class CronDaemon:
    """Remembers when a machine's cron was last seen, for a command that starts after it stopped."""

    def __init__(self, root: Path):
        self.root = root
        self._started_us = self._seen_us = 0

    def is_running(self, now: Instant) -> bool:
        if (started_us := cron_started_us(self.root)) is not None:
            self._started_us, self._seen_us = started_us, now
        return started_us is not None

    def handles(self, fire_us: Instant, now: Instant) -> bool:
        """Return whether cron runs, or has run, the lines that were due at a fire time."""
        has_lasted = self.is_running(now) or self._seen_us >= fire_us + _WAKE_UP_US
        return has_lasted and self._started_us <= fire_us
