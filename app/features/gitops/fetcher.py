"""Fetches the contents of Git repositories on this node."""

from __future__ import annotations

import asyncio
from base64 import b64encode
from pathlib import Path
from typing import Any, Final

from app.features.gitops.messages import Checkout, RepositoryEntry
from app.features.gitops.reading import head_of
from app.node.worker_process import WorkerProcess
from engine.core.errors import InvalidDocument, Problem
from engine.dispatch.egress import Egress
from engine.model.connection import Connection
from engine.model.credentials.host_keys import read_host_keys
from engine.model.credentials.hosts import host_port_of
from engine.model.kinds.repository import RepositorySpec
from engine.model.targets.server import WEB

READ: Final = "app.features.gitops.reading:read"


class Fetcher:
    """Resolves a repository's credentials, and reads its commits and documents.

    Args:
        egress: opens the connections that repositories refer to.
        folder: where this node stores the fetched data.
    """

    def __init__(self, egress: Egress, folder: Path):
        self._egress = egress
        self.folder = folder

    async def checkout(self, spec: RepositorySpec) -> Checkout:
        """Build the request for reading a repository, including its credentials.

        Raises:
            ChronosError: the repository's connection cannot be opened, or its host is not allowed.
        """
        url, options = spec.url, dict[str, Any]()
        server, route = Connection(url), self._egress.route()
        if spec.connection:
            server, route = await self._egress.open(spec.connection)
            url = server.url.rstrip("/") + spec.url
            options = {
                "key": server.private_key,
                "known_hosts": _known_hosts(server, spec.connection),
            }
            if server.scheme == "ssh":
                url = url.replace("://", f"://{server.username}@", 1)
            elif server.password:
                pair = f"{server.username or 'chronos'}:{server.password}".encode()
                options["header"] = f"Authorization: Basic {b64encode(pair).decode()}"
        if server.scheme in WEB:
            options["proxy"] = route.proxy_for(server.scheme, _host_of(url))
            options["ca"] = route.authorities(server)
        return Checkout(
            url=url,
            ref=ref_of(spec.branch),
            path=spec.path,
            signers=spec.signers,
            catalogue=spec.catalogue_namespace,
            **options,
        )

    async def head(self, checkout: Checkout) -> str:
        """Return the latest commit of a branch.

        Raises:
            InvalidDocument: the branch cannot be read.
        """
        return await asyncio.to_thread(head_of, self.folder, checkout)

    async def read(self, asked: Checkout) -> tuple[str, list[RepositoryEntry]]:
        """Return the latest commit of a branch, and its documents.

        Raises:
            ChronosError: the branch cannot be read, or contains an invalid document.
        """
        entries: list[RepositoryEntry] = []
        async with WorkerProcess(READ, RepositoryEntry, self.folder) as worker:
            async for batch in worker.request(asked):
                entries += batch
        return entries[0].commit, entries[1:]


def _known_hosts(server: Connection, name: str) -> str:
    """Return a connection's host keys as known_hosts lines, which alone OpenSSH accepts."""
    keys = read_host_keys(server.host_keys)
    if keys.fingerprints and not keys.lines:
        reason = f"{name} has only a fingerprint in host_keys, but Git needs the whole key"
        hint = "add the line that ssh-keyscan prints for the server"
        raise InvalidDocument([Problem("connection", reason, hint)])
    return "\n".join(keys.lines)


def _host_of(url: str) -> str:
    """Return a URL's host, or "" for a malformed URL, which Git then reports."""
    address = host_port_of(url)
    return address.host if address else ""


def ref_of(name: str) -> str:
    """Return the full Git ref of a branch name. A name that is a full ref stays unchanged.

    >>> ref_of("main"), ref_of("refs/pull/7/head")
    ('refs/heads/main', 'refs/pull/7/head')
    """
    return name if name.startswith("refs/") else f"refs/heads/{name}"
