"""Sample output of `gcloud scheduler jobs list --format=json`."""

from __future__ import annotations

import json

JOBS_PATH = "projects/shop/locations/europe-west1/jobs"
SAMPLE = "cloud-scheduler.json"
OUTCOMES = {
    f"{JOBS_PATH}/report": "equal",
    f"{JOBS_PATH}/topic": "differs",
    f"{JOBS_PATH}/plain": "equal",
    f"{JOBS_PATH}/app": "refused",
}
CONNECTIONS = tuple(
    {"name": name, "url": url, "auth": "google", "password": "{}"}
    for name, url in (
        ("google-reports-4x2abc-ew-a-run-app-b055c2c3", "https://reports-4x2abc-ew.a.run.app"),
        ("google-pubsub", "https://pubsub.googleapis.com"),
    )
)


def many(count: int) -> str:
    """Return an export of `count` jobs."""
    target = {"uri": "https://example.org/run", "httpMethod": "POST"}
    rows = [
        {
            "name": f"{JOBS_PATH}/j{number}",
            "schedule": f"{number % 60} 1 * * *",
            "httpTarget": target,
        }
        for number in range(count)
    ]
    return json.dumps(rows, indent=2)
