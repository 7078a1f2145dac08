"""A secret provider that reads files on the node, such as Docker and systemd secrets."""

from __future__ import annotations

import asyncio
from pathlib import Path

from chronos_cron.plugin import FetchedSecret, SecretProvider, SecretUnavailable, secret_from_text


class Folder(SecretProvider):
    """Reads each secret from a file below the vault's `mount` folder."""

    async def read(self, path: str) -> FetchedSecret:
        """Return the contents of the file."""
        return await asyncio.to_thread(self._read, path)

    async def check(self) -> None:
        """Check that the folder exists."""
        if not await asyncio.to_thread(Path(self.access.mount).is_dir):
            raise SecretUnavailable(f"there is no folder {self.access.mount}")

    def _read(self, path: str) -> FetchedSecret:
        folder = Path(self.access.mount).resolve()
        file = (folder / path).resolve()
        if not file.is_relative_to(folder) or not file.is_file():
            raise SecretUnavailable(f"there is no file {path}")
        return secret_from_text(file.read_text(encoding="utf-8").rstrip("\n"))
