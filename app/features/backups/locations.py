"""Resolves backup and cold storage locations to a bucket with credentials or a directory."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from app.features.backups.messages import StorageLocation
from engine.core.errors import ChronosError
from engine.dispatch.egress import Egress
from engine.model.kinds.storage_location import Placed


def device_of(folder: str) -> int | None:
    """Return the device on which a directory is or would be created, or None if unknown."""
    for path in (Path(folder), *Path(folder).parents):
        with suppress(OSError):
            return path.stat().st_dev
    return None


class LocationResolver:
    """Resolves the storage location of a backup or of cold storage on this node.

    Args:
        node: this node's ID, used in error messages.
        egress: opens the connections that locations refer to.
        allowed: the only local directories that may be used.
    """

    def __init__(self, node: str, egress: Egress, allowed: Sequence[Path]):
        self._node = node
        self._egress = egress
        self._allowed = [Path(os.path.realpath(folder)) for folder in allowed]

    async def find(self, spec: Placed) -> StorageLocation:
        """Return the storage location for a backup or cold storage definition.

        Raises:
            ChronosError: its connection cannot be opened, or this node may not write there.
        """
        if not spec.connection:
            return StorageLocation(
                path=await asyncio.to_thread(self._resolve_allowed_directory, spec.place)
            )
        server, route = await self._egress.open_for_cluster(spec.connection)
        # Without a key, the S3 client looks for credentials in the node's environment.
        subject = f"the connection {spec.connection} has no username, so it"
        if not server.username and (reason := self._egress.identity.implicit_use_refusal(subject)):
            raise ChronosError(reason)
        return StorageLocation(
            path=spec.place,
            endpoint=server.url,
            region=server.scope.partition("/")[0],
            key=server.username,
            secret=server.password,
            session_token=server.session_token,
            ca=route.authorities(server) if server.scheme == "https" else "",
        )

    def _resolve_allowed_directory(self, folder: str) -> str:
        """Resolve a local directory, and check that this node is allowed to write to it."""
        try:
            path = Path(folder).resolve()
        except (RuntimeError, ValueError) as error:  # a symlink loop, or a NUL character
            raise ChronosError(
                f"{self._node} cannot resolve the backup directory {folder!r}: {error}"
            ) from error
        if not any(path.is_relative_to(allowed) for allowed in self._allowed):
            reason = f"{self._node} may not write to {path}"
            raise ChronosError(
                f"{reason}: add this directory to the setting cluster.backup_folders, with "
                "chronosctl cluster settings set --restart"
            )
        return str(path)
