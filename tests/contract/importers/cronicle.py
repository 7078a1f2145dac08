"""Sample output of Cronicle's `control.sh export`."""

from __future__ import annotations

import json

SAMPLE = "cronicle.txt"
OUTCOMES = {"e1": "differs", "e2": "differs", "e3": "equal", "e4": "refused"}
OPTIONS = {"host": "cron1"}


def many(count: int) -> str:
    """Return an export of `count` events, 50 per page."""
    events = [
        {
            "id": f"e{number}",
            "title": f"Event {number}",
            "plugin": "shellplug",
            "params": {"script": "#!/bin/sh\ndate\n"},
            "timing": {"hours": [3], "minutes": [number % 60]},
        }
        for number in range(count)
    ]
    pages = (events[start : start + 50] for start in range(0, count, 50))
    return "\n".join(
        f"global/schedule/{number} - {json.dumps({'type': 'list_page', 'items': page})}"
        for number, page in enumerate(pages)
    )
