"""Has each node have the modules that plugins name, and compiles them before they are called.

The node's loop compiles, one after the other; that of the API waits for what comes of it.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Final

import httpx
import structlog

from app.operate.worker_process import WorkerFailed, WorkerProcess
from app.peers import asking
from app.plugins.files import ModuleFiles
from app.plugins.terms import Found
from engine.core.containment import contained
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.model.kinds import Written
from engine.model.resource import PLUGIN

log = structlog.get_logger(__name__)

COMPILE: Final = "app.plugins.compiling:compile_module"
DIGEST: Final = re.compile("[0-9a-f]{64}")
PATH: Final = "/internal/plugins/modules"
LOOK_S: Final = 1.0
TIDY_S: Final = 3_600.0
ANSWER_S: Final = 10.0
WAIT_S: Final = 0.05
COMPILED_S: Final = 20.0
"""A caller waits no longer; one of several MiB may take a minute on a slow machine."""


class Spreading:
    """See the module.

    Args:
        files: of this node.
        named: the digests that plugins name.
        peers: the URLs of the other nodes.
        tokens: what nodes of this cluster show each other, one of them.
        others: how many other nodes there are.
        lacking: why nothing is compiled here; empty where it is.
        warm: told each time that all modules are ready.
    """

    def __init__(
        self,
        files: ModuleFiles,
        named: Callable[[], Collection[str]],
        *,
        peers: Callable[[], list[str]],
        tokens: Sequence[str],
        others: int,
        lacking: str,
        warm: Callable[[], None] = lambda: None,
    ):
        self._files = files
        self._named = named
        self._peers = peers
        self._tokens = tokens
        self._others = others
        self._lacking = lacking
        self._warm = warm
        self._shared: set[str] = set()
        """What a majority has."""
        self._refused: dict[str, str] = {}
        """What broke the compiler, and how; it is not tried again before the next start."""

    async def run(self) -> None:
        """Fetch and compile what is there or named, until cancelled."""
        tidied_s = 0.0
        while True:
            try:
                named = {*self._named()}
                for digest in named:
                    if not self._files.has(digest):
                        with contained("plugin module", digest):
                            await self._fetch(digest)
                if not self._lacking:
                    waiting = await asyncio.to_thread(self._files.waiting)
                    await self._compile([one for one in waiting if one not in self._refused])
                self._warm()
                if tidied_s <= 0:
                    await asyncio.to_thread(self._files.keep_to, named)
                    tidied_s = TIDY_S
            except OSError as error:
                log.warning("a module of a plugin is not ready", error=str(error))
            await asyncio.sleep(LOOK_S)
            tidied_s -= LOOK_S

    def read(self, digest: str) -> bytes | None:
        """The bytes of a module, if it is here."""
        return self._files.read(digest) if DIGEST.fullmatch(digest) else None

    def keep(self, data: bytes) -> str:
        """Keep a module for another node; its digest."""
        return self._files.keep(data)

    async def take(self, data: bytes) -> Found:
        """Keep a module that somebody sends, here and on a majority of the nodes.

        Raises:
            InvalidDocument: it is too much for the compiler.
            NotReady: too few nodes answer, this one lacks the library, or it still compiles.
        """
        if self._lacking:
            raise NotReady(self._lacking)
        digest = await asyncio.to_thread(self._files.keep, data)
        waited_s = 0.0
        while (found := self._files.found(digest)) is None:
            if digest in self._refused:
                raise InvalidDocument([Problem("module", self._refused[digest])])
            if waited_s >= COMPILED_S:
                raise NotReady("the module is being compiled; send it again after a moment")
            await asyncio.sleep(WAIT_S)
            waited_s += WAIT_S
        if not found.problems:
            await self._share(digest)
        return found

    async def confirm(self, documents: Iterable[Written]) -> None:
        """Let plugins pass of which a majority of the nodes has the module.

        Raises:
            InvalidDocument: no node has it, or it is none.
            NotReady: too few nodes answer.
        """
        for one in documents:
            if one.kind != PLUGIN or (digest := one.body["module"]) in self._shared:
                continue
            if not self._files.has(digest) and not await self._fetch(digest):
                hint = "chronosctl plugin add FILE sends it"
                raise InvalidDocument([Problem("module", "is on no node that answers", hint)])
            found = self._files.found(digest)
            if found is not None and found.problems:
                raise InvalidDocument([Problem("module", text) for text in found.problems])
            await self._share(digest)

    async def _share(self, digest: str) -> None:
        if digest in self._shared:
            return
        data = await asyncio.to_thread(self._files.read, digest) or b""
        taken = [await self._ask("PUT", url, digest, data) is not None for url in self._peers()]
        if (sum(taken) + 1) * 2 <= self._others + 1:
            raise NotReady("a majority of the nodes must have the module first")
        self._shared.add(digest)

    async def _fetch(self, digest: str) -> bool:
        """Get a module from whoever has it; whether it is here then."""
        for url in self._peers():
            answer = await self._ask("GET", url, digest)
            if answer is not None and await asyncio.to_thread(self._files.keep, answer) == digest:
                return True
        return False

    async def _compile(self, digests: list[str]) -> None:
        """Compile modules, one after the other; one that is too much takes its process along."""
        while digests:
            async with WorkerProcess(COMPILE, Found, self._files.folder) as process:
                try:
                    while digests:
                        async for _ in process.ask(digests[-1]):
                            pass
                        digests.pop()
                except WorkerFailed as error:
                    digest = digests.pop()
                    log.warning("a module was not compiled", module=digest, error=str(error))
                    self._refused[digest] = "is too much for the compiler; make it smaller"

    async def _ask(self, method: str, url: str, digest: str, data: bytes = b"") -> bytes | None:
        """What another node answers; None where it has nothing, or does not answer."""
        async with httpx.AsyncClient(timeout=ANSWER_S, **asking(url)) as client:
            for token in self._tokens:
                headers = {"X-Chronos-Peer": token}
                place = f"{url}{PATH}?digest={digest}"
                try:
                    answer = await client.request(method, place, content=data, headers=headers)
                except httpx.HTTPError as error:
                    log.warning("a node was not asked for a module", url=url, error=str(error))
                    return None
                if answer.is_success:
                    return answer.content
        return None
