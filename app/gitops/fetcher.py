"""Gets what repositories have, on this node."""

from __future__ import annotations

import asyncio
from base64 import b64encode
from pathlib import Path
from typing import Any, Final

from app.gitops.asked import Checkout, Found
from app.gitops.reading import head_of
from app.operate.worker_process import WorkerProcess
from engine.dispatch.egress import Egress
from engine.model.connection import Connection
from engine.model.hosts import place_of
from engine.model.kinds.repository import RepositorySpec
from engine.model.targets.server import WEB

READ: Final = "app.gitops.reading:read"


class Fetcher:
    """See the module.

    Args:
        egress: opens the connections that repositories name.
        folder: where this node keeps what it fetched.
    """

    def __init__(self, egress: Egress, folder: Path):
        self._egress = egress
        self.folder = folder

    async def checkout(self, spec: RepositorySpec) -> Checkout:
        """What is read of a repository, and by which login.

        Raises:
            ChronosError: its connection cannot be opened, or its host is not allowed.
        """
        url, how = spec.url, dict[str, Any]()
        server, route = Connection(url), self._egress.route()
        if spec.connection:
            server, route = await self._egress.open(spec.connection)
            url = server.url.rstrip("/") + spec.url
            how = {"key": server.private_key, "known_hosts": server.host_keys}
            if server.scheme == "ssh":
                url = url.replace("://", f"://{server.username}@", 1)
            elif server.password:
                pair = f"{server.username or 'chronos'}:{server.password}".encode()
                how["header"] = f"Authorization: Basic {b64encode(pair).decode()}"
        if server.scheme in WEB:
            how["proxy"] = route.proxy_for(server.scheme, _host_of(url))
            how["ca"] = route.authorities(server)
        return Checkout(
            url=url, ref=ref_of(spec.branch), path=spec.path, signers=spec.signers, **how
        )

    async def head(self, asked: Checkout) -> str:
        """The latest commit of a branch.

        Raises:
            InvalidDocument: it cannot be read.
        """
        return await asyncio.to_thread(head_of, self.folder, asked)

    async def read(self, asked: Checkout) -> tuple[str, list[Found]]:
        """The commit of a branch, and its documents.

        Raises:
            ChronosError: it cannot be read, or something in it is no document.
        """
        found: list[Found] = []
        async with WorkerProcess(READ, Found, self.folder) as worker:
            async for some in worker.ask(asked):
                found += some
        return found[0].commit, found[1:]


def _host_of(url: str) -> str:
    """Empty for a malformed URL, which Git then reports."""
    place = place_of(url)
    return place.host if place else ""


def ref_of(name: str) -> str:
    """The whole name of a branch; that of another ref is written whole.

    >>> ref_of("main"), ref_of("refs/pull/7/head")
    ('refs/heads/main', 'refs/pull/7/head')
    """
    return name if name.startswith("refs/") else f"refs/heads/{name}"
