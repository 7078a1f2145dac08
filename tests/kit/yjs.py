"""The editor that `yjs.mjs` is, with the libraries of the console's own source.

`python -m tests.kit.yjs` gets them into a cache of this machine.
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
    """The folder that has them in `node_modules`."""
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
    """Somebody with another program, who joins a room."""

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
        """Return once its edits are made."""
        assert self._said() == "ready"

    def look(self) -> tuple[str, list[str]]:
        """Its text, and who it sees."""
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
