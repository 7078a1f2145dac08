"""Sample output of `systemctl cat '*.timer' '*.service'`."""

from __future__ import annotations

SAMPLE = "systemd.txt"
OUTCOMES = {
    "backup.timer": "equal",
    "report.timer": "equal",
    "odd.timer": "refused",
    "clean.timer": "differs",
    "boot.timer": "refused",
    "dump@.timer": "refused",
}
OPTIONS = {"host": "db1"}


def many(count: int) -> str:
    """Return an export of `count` timers."""
    return "\n".join(
        f"# /etc/systemd/system/job-{number}.timer\n[Timer]\nOnCalendar=*:{number % 30}/20\n"
        for number in range(count)
    )
