"""Creates, runs and imports on the nodes of a real cluster."""

from __future__ import annotations

from secrets import token_hex
from typing import Any

import httpx

from tests.kit.cluster import HTTP, wait_for


def create(node, document, **fields):
    fields |= {"name": f"job-{token_hex(4)}", "dispatch": document["dispatch"]}
    return node.request("POST", "/api/v1/jobs", json={"schedule": "@every 24h"} | fields)["id"]


def trigger(node, job):
    return node.request("POST", f"/api/v1/jobs/{job}/trigger")["id"]


def status(node, run):
    return node.request("GET", f"/api/v1/executions/{run}")["status"]


def final_status(node, run):
    wait_for(lambda: status(node, run) not in ("pending", "running"))
    return status(node, run)


def cancel(node, run):
    node.request("POST", f"/api/v1/executions/{run}/cancel")
    return final_status(node, run)


BATCH = 250


def import_batch(start: int) -> dict[str, Any]:
    """Return a batch of runs to import. Snapshots do not contain their rows."""
    rows = [
        {
            "job_name": f"old-{number % 7}",
            "completed_at": f"2026-01-{1 + number // 1440:02}T"
            f"{number // 60 % 24:02}:{number % 60:02}:00Z",
            "status": "success",
        }
        for number in range(start, start + BATCH)
    ]
    return {"label": "old", "executions": rows}


def wait_for_refusal(node, text):
    def is_refused():
        try:
            response = HTTP.get(f"{node.url}/health")
        except httpx.HTTPError:
            return False
        return response.status_code == 503 and text in response.text

    wait_for(is_refused, what=f"{node.data_dir}: {text}")
