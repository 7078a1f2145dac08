"""Runs the Yjs client in `yjs.mjs` with the same libraries as the console.

`python -m tests.kit.yjs` installs the libraries into a local cache.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

from tests.kit.cluster import ROOT
from tests.kit.programs import CACHE, require_program

SOURCE = ROOT / "app" / "console" / "together" / "source"
SCRIPT = Path(__file__).with_suffix(".mjs")


def libraries() -> Path:
    """Return the directory that contains `node_modules`, installing it if necessary."""
    require_program("node", "nodejs")
    require_program("npm")
    lock = SOURCE / "package-lock.json"
    folder = CACHE / f"yjs-{hashlib.sha256(lock.read_bytes()).hexdigest()[:12]}"
    if not (folder / "node_modules" / ".package-lock.json").exists():
        folder.mkdir(parents=True, exist_ok=True)
        for name in ("package.json", "package-lock.json"):
            shutil.copy(SOURCE / name, folder)
        command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--omit=dev"]
        subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return folder


class YjsEditor:
    """An independent Yjs client that joins a collaboration room."""

    def __init__(self, url: str, room: str, edits: int, folder: Path):
        script = Path(shutil.copy(SCRIPT, folder))
        (folder / "node_modules").symlink_to(libraries() / "node_modules")
        rooms = f"{url.replace('http', 'ws', 1)}/api/v1/rooms"
        command = ["node", "--experimental-websocket", "--no-warnings", str(script)]
        self._process = subprocess.Popen(
            [*command, rooms, room, str(edits)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def wait(self) -> None:
        """Wait until the client has made its edits."""
        assert self._said() == "ready"

    def look(self) -> tuple[str, list[str]]:
        """Return the client's text and the names of the users that it sees."""
        assert self._process.stdin is not None
        self._process.stdin.write("\n")
        self._process.stdin.flush()
        text, names = self._said()
        return text, names

    def _said(self) -> Any:
        assert self._process.stdout is not None
        return json.loads(self._process.stdout.readline())

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()


if __name__ == "__main__":
    libraries()
