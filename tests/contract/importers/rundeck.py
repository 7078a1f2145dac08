"""Sample output of `rd jobs list --format yaml`."""

from __future__ import annotations

SAMPLE = "rundeck.yaml"
OUTCOMES = {
    "web/ops/restart": "equal",
    "deploy": "differs",
    "copy": "refused",
    "all": "equal",
    "copies": "refused",
}
OPTIONS = {"host": "ops1"}


def many(count: int) -> str:
    """Return an export of `count` jobs."""
    return "".join(
        f"- name: j{number}\n"
        f"  schedule: {{crontab: '0 {number % 60} 4 ? * * *'}}\n"
        f"  sequence: {{commands: [{{exec: date}}], keepgoing: false}}\n"
        for number in range(count)
    )
