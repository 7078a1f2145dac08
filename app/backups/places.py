"""Opens what backups and depots name: a bucket with how to log in there, or a folder."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from pathlib import Path

from app.backups.asked import Place
from engine.core.errors import ChronosError
from engine.dispatch.egress import Egress
from engine.model.kinds.placed import Placed


class Places:
    """See the module.

    Args:
        node: this node's id, for what it says.
        egress: opens the connections that they name.
        allowed: folders of this machine in which they may be, and nowhere else.
    """

    def __init__(self, node: str, egress: Egress, allowed: Sequence[Path]):
        self._node = node
        self._egress = egress
        self._allowed = [Path(os.path.realpath(folder)) for folder in allowed]

    async def find(self, spec: Placed) -> Place:
        """Where something is.

        Raises:
            ChronosError: its connection cannot be opened, or this node may not write there.
        """
        if not spec.connection:
            return Place(path=await asyncio.to_thread(self._permitted, spec.place))
        server, route = await self._egress.open_for_cluster(spec.connection)
        return Place(
            path=spec.place,
            endpoint=server.url,
            region=server.scope.partition("/")[0],
            key=server.username,
            secret=server.password,
            ca=route.authorities(server) if server.scheme == "https" else "",
        )

    def _permitted(self, folder: str) -> str:
        """A folder of this machine, if its node may write there."""
        try:
            path = Path(folder).resolve()
        except (RuntimeError, ValueError) as error:  # a symlink loop, or a NUL character
            raise ChronosError(f"{self._node} cannot resolve {folder!r}: {error}") from error
        if not any(path.is_relative_to(one) for one in self._allowed):
            reason = f"{self._node} may not write to {path}"
            raise ChronosError(f"{reason}: name it in cluster.backup_folders")
        return str(path)
