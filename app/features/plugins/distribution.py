"""Distributes plugin modules to all nodes, and compiles them before they are called.

The node's event loop compiles them one at a time, and the API's loop waits for the results.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Final

import structlog

from app.features.plugins.files import ModuleFiles
from app.features.plugins.protocol import ModuleDescription
from app.node.peers import request_peer
from app.node.worker_process import WorkerFailed, WorkerProcess
from engine.core.containment import contained
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.lazy_imports import httpx
from engine.core.waiting import wait_for_next_poll
from engine.model.kinds import ValidatedResource
from engine.model.resource import PLUGIN

log = structlog.get_logger(__name__)

COMPILE: Final = "app.features.plugins.compiler:compile_module"
DIGEST: Final = re.compile("[0-9a-f]{64}")
PATH: Final = "/internal/plugins/modules"
POLL_INTERVAL_S: Final = 1.0
PRUNE_INTERVAL_S: Final = 3_600.0
PEER_TIMEOUT_S: Final = 10.0
WAIT_S: Final = 0.05
COMPILE_WAIT_S: Final = 20.0
"""Seconds that an upload waits for compilation, which can take a minute for a large module."""


class ModuleDistributor:
    """Replicates plugin modules between nodes, and compiles them on this node.

    Args:
        files: this node's module storage.
        named: returns the digests of the modules that plugins use.
        peers: returns the URLs of the other nodes.
        tokens: the tokens to try when authenticating to a peer.
        others: returns the number of other voters.
        lacking: why this node cannot compile modules, or "" if it can.
        warm: called each time that all modules are ready.
    """

    def __init__(
        self,
        files: ModuleFiles,
        named: Callable[[], Collection[str]],
        *,
        peers: Callable[[], list[str]],
        tokens: Sequence[str],
        others: Callable[[], int],
        lacking: str,
        warm: Callable[[], None] = lambda: None,
    ):
        self._files = files
        self._used_digests = named
        self._peers = peers
        self._tokens = tokens
        self._peer_count = others
        self._unavailable_reason = lacking
        self._warm = warm
        self._shared: set[str] = set()
        """The digests of the modules that a majority of the nodes has."""
        self._refused: dict[str, str] = {}
        """Modules that crashed the compiler, with the reason.

        They are not retried until a restart.
        """

    async def run(self) -> None:
        """Fetch missing plugin modules and compile new ones, until cancelled."""
        tidied_s = 0.0
        while True:
            try:
                named = {*self._used_digests()}
                for digest in named:
                    if not self._files.has(digest):
                        with contained("plugin module", digest):
                            await self._fetch(digest)
                if not self._unavailable_reason and self._files.folder.exists():
                    waiting = await asyncio.to_thread(self._files.uncompiled_digests)
                    await self._compile(
                        [candidate for candidate in waiting if candidate not in self._refused]
                    )
                self._warm()
                if tidied_s <= 0:
                    await asyncio.to_thread(self._files.prune_unused, named)
                    tidied_s = PRUNE_INTERVAL_S
            except OSError as error:
                log.warning("plugin module not ready", error=str(error))
            await wait_for_next_poll(POLL_INTERVAL_S)
            tidied_s -= POLL_INTERVAL_S

    def read(self, digest: str) -> bytes | None:
        """Return the bytes of a plugin module, or None if it is not on this node."""
        return self._files.read(digest) if DIGEST.fullmatch(digest) else None

    def store(self, data: bytes) -> str:
        """Store a plugin module that another node sent, and return its digest."""
        return self._files.store(data)

    async def take(self, data: bytes) -> ModuleDescription:
        """Store and compile an uploaded module, and copy it to a majority of the nodes.

        Raises:
            InvalidDocument: the module exceeds the compiler's limits.
            NotReady: too few nodes respond, this node lacks the library, or it is still compiling.
        """
        if self._unavailable_reason:
            raise NotReady(self._unavailable_reason)
        digest = await asyncio.to_thread(self._files.store, data)
        waited_s = 0.0
        while (description := self._files.description(digest)) is None:
            if digest in self._refused:
                raise InvalidDocument([Problem("module", self._refused[digest])])
            if waited_s >= COMPILE_WAIT_S:
                raise NotReady("the module is still being compiled; upload it again after a moment")
            await asyncio.sleep(WAIT_S)
            waited_s += WAIT_S
        if not description.problems:
            await self._share(digest)
        return description

    async def confirm(self, documents: Iterable[ValidatedResource]) -> None:
        """Make sure that a majority of the nodes has the module of each plugin being saved.

        Raises:
            InvalidDocument: no node has the module, or it is not a valid plugin.
            NotReady: too few nodes respond.
        """
        for document in documents:
            if document.kind != PLUGIN or (digest := document.body["module"]) in self._shared:
                continue
            if not self._files.has(digest) and not await self._fetch(digest):
                hint = "upload it with chronosctl config plugin add FILE"
                raise InvalidDocument(
                    [Problem("module", "was not found on any reachable node", hint)]
                )
            description = self._files.description(digest)
            if description is not None and description.problems:
                raise InvalidDocument([Problem("module", text) for text in description.problems])
            await self._share(digest)

    async def _share(self, digest: str) -> None:
        if digest in self._shared:
            return
        data = await asyncio.to_thread(self._files.read, digest) or b""
        accepted = [
            await self._request_peer("PUT", url, digest, data) is not None for url in self._peers()
        ]
        if (sum(accepted) + 1) * 2 <= self._peer_count() + 1:
            raise NotReady(
                "the plugin's module could not be copied to a majority of the nodes; "
                "retry when more nodes are reachable"
            )
        self._shared.add(digest)

    async def _fetch(self, digest: str) -> bool:
        """Fetch a module from any peer that has it, and return whether that succeeded."""
        for url in self._peers():
            content = await self._request_peer("GET", url, digest)
            if (
                content is not None
                and await asyncio.to_thread(self._files.store, content) == digest
            ):
                return True
        return False

    async def _compile(self, digests: list[str]) -> None:
        """Compile modules one at a time, restarting the subprocess if one of them kills it."""
        while digests:
            async with WorkerProcess(COMPILE, ModuleDescription, self._files.folder) as process:
                try:
                    while digests:
                        async for _ in process.request(digests[-1]):
                            pass
                        digests.pop()
                except WorkerFailed as error:
                    digest = digests.pop()
                    log.warning("plugin module compilation failed", module=digest, error=str(error))
                    self._refused[digest] = "exceeds the compiler's limits; make it smaller"

    async def _request_peer(
        self, method: str, url: str, digest: str, data: bytes = b""
    ) -> bytes | None:
        """Send a module request to a peer. Return the body, or None if the request fails."""
        path = f"{PATH}?digest={digest}"
        try:
            response = await request_peer(
                url, self._tokens, method, path, timeout_s=PEER_TIMEOUT_S, content=data
            )
        except httpx.HTTPError as error:
            log.warning("module request to peer failed", url=url, error=str(error))
            return None
        return response.content if response.is_success else None
