"""Sample output of `gcloud scheduler jobs list --format=json`."""

from __future__ import annotations

import json

PLACE = "projects/shop/locations/europe-west1/jobs"
SAMPLE = "cloud-scheduler.json"
OUTCOMES = {
    f"{PLACE}/report": "equal",
    f"{PLACE}/topic": "differs",
    f"{PLACE}/plain": "equal",
    f"{PLACE}/app": "refused",
}
CONNECTIONS = tuple(
    {"name": name, "url": url, "auth": "google", "password": "{}"}
    for name, url in (
        ("google-reports-4x2abc-ew", "https://reports-4x2abc-ew.a.run.app"),
        ("google-pubsub", "https://pubsub.googleapis.com"),
    )
)


def many(count: int) -> str:
    """Return an export of `count` jobs."""
    target = {"uri": "https://example.org/run", "httpMethod": "POST"}
    rows = [
        {"name": f"{PLACE}/j{number}", "schedule": f"{number % 60} 1 * * *", "httpTarget": target}
        for number in range(count)
    ]
    return json.dumps(rows, indent=2)
