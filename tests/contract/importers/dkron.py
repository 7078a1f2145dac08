"""Sample response of Dkron 4 to `GET /v1/jobs`."""

from __future__ import annotations

import json

SAMPLE = "dkron.json"
OUTCOMES = {"extract": "equal", "load": "differs", "ping": "differs", "rabbit": "refused"}
OPTIONS = {"host": "etl1"}


def many(count: int) -> str:
    """Return an export of `count` jobs."""
    usual = {"executor": "shell", "executor_config": {"command": "date"}, "concurrency": "allow"}
    rows = [
        {"name": f"j{number}", "schedule": f"0 {number % 60} 3 * * 1-5", **usual}
        for number in range(count)
    ]
    return json.dumps(rows)
