"""A command job that records when its processes start and end, to detect overlaps."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.kit.cluster import Node, wait_for

SCRIPT = """
trap 'echo cleaning up; sleep 1; echo terminated >> events; exit 1' TERM
echo start >> events
until [ -e finish ] || [ ! -e events ]; do sleep 0.1; done
echo finished | tee -a events
"""


class RecordedCommand:
    """A command that runs until `finish` is called, and takes a second to handle SIGTERM."""

    def __init__(self, node: Node, folder: Path, labels=None, **fields):
        self.folder = folder
        command = {"run": SCRIPT, "directory": str(folder), "labels": labels or {}}
        document = {
            "name": folder.name.replace("_", "-"),
            "schedule": "@yearly",
            "dispatch": {"type": "command", "command": command},
        }
        self.job = node.request("POST", "/api/v1/jobs", json=document | fields)["id"]

    @property
    def events(self) -> list[str]:
        file = self.folder / "events"
        return file.read_text().split() if file.exists() else []

    def start(self, node: Node) -> str:
        """Trigger a run, and return its id once its command is running."""
        starts = self.events.count("start")
        run = node.request("POST", f"/api/v1/jobs/{self.job}/trigger")["id"]
        self.wait_for_starts(starts + 1)
        return run

    def wait_for_starts(self, count: int) -> None:
        wait_for(lambda: self.events.count("start") >= count, what=f"start number {count}")

    def finish(self) -> None:
        (self.folder / "finish").touch()


def ended(node: Node, run: str) -> dict[str, Any]:
    """Wait for a run to end, and return it."""

    def find() -> dict[str, Any] | None:
        execution = node.request("GET", f"/api/v1/executions/{run}")
        return None if execution["status"] in ("pending", "running") else execution

    return wait_for(find, what=f"the end of {run}")
