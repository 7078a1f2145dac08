"""Secrets in files of the node, as Docker and systemd leave them; `mount` is their folder."""

from __future__ import annotations

import asyncio
from pathlib import Path

from engine.dispatch.vaults.calls import NoSecret
from engine.dispatch.vaults.provider import Found, Provider, found_in


class Folder(Provider):
    """A path is that of a file below the folder."""

    async def read(self, path: str) -> Found:
        """What is in the file."""
        return await asyncio.to_thread(self._read, path)

    async def check(self) -> None:
        """See whether the folder is there."""
        if not await asyncio.to_thread(Path(self.access.mount).is_dir):
            raise NoSecret(f"there is no folder {self.access.mount}")

    def _read(self, path: str) -> Found:
        folder = Path(self.access.mount).resolve()
        file = (folder / path).resolve()
        if not file.is_relative_to(folder) or not file.is_file():
            raise NoSecret(f"there is no file {path}")
        return found_in(file.read_text(encoding="utf-8").rstrip("\n"))
