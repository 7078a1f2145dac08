"""Secrets of vaults: each asked for once for all who need it, and again before it is too old.

They are in memory only. Where a vault does not answer, the last value serves for as long as its
owner allows; what a vault refuses or no longer has serves nobody.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, Final, NamedTuple, TypeVar

import structlog

from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.supervisor import critical_thread, spawn
from engine.dispatch.egress import Route
from engine.dispatch.grants import Own
from engine.dispatch.outbound import HttpSettings
from engine.dispatch.redactor import redact
from engine.dispatch.secrets import Awaited, Secret
from engine.dispatch.vaults.calls import Calls, NoSecret, Silent
from engine.dispatch.vaults.kept import Kept, value_of
from engine.dispatch.vaults.provider import Found, Provider, Tools, providers
from engine.model.references import REFERENCE, in_vault
from engine.model.vault import Access, Vault

log = structlog.get_logger(__name__)

ASK_S: Final = 10.0
"""So long a vault has to answer."""
CHECK_S: Final = 4.0
"""The same where a person waits for it."""
SWEEP_S: Final = 30.0
THREADS_MAX: Final = 200
"""So many may look up a name, or log in to a cloud: a vault whose name nobody answers for holds one
for each of its paths, and the other vaults still need some."""
CLOSE_S: Final = 2.0

Key = tuple[Access, str]
T = TypeVar("T")


class _Open(NamedTuple):
    """A provider, the vault that it belongs to, and its connections."""

    vault: str
    provider: Provider
    calls: Calls


class Vaults:
    """See the module; `open`, `expect` and `doubt` may be called in any thread and never block.

    Args:
        find: gives a vault by its name; a `ChronosError` says why there is none.
        open_local: gives `env:NAME` and `file:/path` of this node, by which vaults let it in.
        clock: of this node.
        settings: the node's proxies, authorities and cloud identities.
    """

    def __init__(
        self,
        find: Callable[[str], Vault],
        open_local: Callable[[str], str],
        clock: Clock,
        settings: HttpSettings | None = None,
    ):
        self._find = find
        self._open_local = open_local
        self._clock = clock
        settings = settings or HttpSettings()
        self._own = Own(settings.google_identity, settings.azure_identity)
        # Through a proxy, a metadata server would return the identity of the proxy's machine.
        self._route = Route(settings).bypassing_proxy(self._own)
        self._lock = threading.Lock()
        self._kept: dict[Key, Kept] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        # In the loop's thread.
        self._open: dict[Access, _Open] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    def open(self, name: str) -> Secret:
        """A secret as a job's spec has it: `vault/path#field`.

        Raises:
            Awaited: it is being asked for.
            ChronosError: there is none, or the vault says no.
        """
        place = in_vault(name)
        assert place is not None, name
        vault, now_us = self._find(place.vault), self._clock.monotonic_us()
        key = vault.access, place.path
        with self._lock:
            kept = self._kept.get(key)
            if kept is None:
                kept = self._kept[key] = Kept(vault)
            kept.vault = vault
            if kept.wants_asking(now_us):
                self._ask(key, kept)
            found = kept.usable(now_us)
        if found is None:
            raise Awaited(name, partial(self._wait, kept))
        return Secret(value_of(found, place), vault.hosts, vault.namespaces)

    def expect(self, names: Iterable[str]) -> None:
        """Ask for what will be needed soon, where it is not known."""
        for name in names:
            if in_vault(name):
                try:
                    self.open(name)
                except (Awaited, ChronosError):
                    continue  # who needs it will hear of it

    def doubt(self, sent: Mapping[str, str]) -> bool:
        """Hear that a target let nobody in with these values; whether there may be others."""
        doubted = False
        for name, value in sent.items():
            if (place := in_vault(name)) is None:
                continue
            try:
                key = self._find(place.vault).access, place.path
            except ChronosError:
                continue
            with self._lock:
                if (kept := self._kept.get(key)) is not None:
                    doubted |= kept.doubt(place, value, self._clock.monotonic_us())
        return doubted

    async def check(self, name: str) -> str:
        """Why a vault is of no use to this node; empty where it answers and lets it in.

        Raises:
            ChronosError: there is no such vault.
        """
        vault = self._find(name)
        with self._lock:
            loop = self._running()
        asked = asyncio.run_coroutine_threadsafe(self._checked(vault), loop)
        return await asyncio.wrap_future(asked)

    def close(self) -> None:
        """Forget everything."""
        with self._lock:
            loop, self._loop = self._loop, None
            self._kept.clear()
        if loop is None or self._thread is None:
            return
        asyncio.run_coroutine_threadsafe(self._end(), loop)
        self._thread.join(CLOSE_S)

    def _wait(self, kept: Kept, told: Callable[[str], None]) -> None:
        """Call `told` once what is being asked for has come, or has not."""
        with self._lock:
            if kept.is_asked:
                kept.waiting.append(told)
                return
            fault = kept.verdict(self._clock.monotonic_us())
        told(fault)

    def _ask(self, key: Key, kept: Kept) -> None:
        """Have the loop ask; under the lock."""
        kept.is_asked = True
        loop = self._running()
        loop.call_soon_threadsafe(lambda: self._start(self._fetch(key, kept)))

    def _running(self) -> asyncio.AbstractEventLoop:
        """The loop, which is there once somebody needs it; under the lock."""
        if self._loop is None:
            self._loop = loop = asyncio.new_event_loop()
            self._thread = critical_thread("vaults", partial(self._run, loop))
            self._thread.start()
        return self._loop

    # ---- in the loop's thread -----------------------------------------------------------------

    def _run(self, loop: asyncio.AbstractEventLoop) -> None:
        asyncio.set_event_loop(loop)
        loop.set_default_executor(ThreadPoolExecutor(THREADS_MAX, "vaults"))
        self._tasks.add(spawn("vault-logins", self._look_after, loop=loop))
        loop.run_forever()
        loop.close()

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _fetch(self, key: Key, kept: Kept) -> None:
        (access, path), vault = key, kept.vault.name
        found, fault = await self._asked(vault, access, ASK_S, partial(self._read, path, kept))
        with self._lock:
            now_us = self._clock.monotonic_us()
            kept.hear(found, fault, now_us)
            waiting, kept.waiting = kept.waiting, []
            said = kept.verdict(now_us)
        if fault is not None:
            log.warning("a vault gave no secret", vault=vault, path=path, reason=str(fault))
        for told in waiting:
            told(said)

    @staticmethod
    async def _read(path: str, kept: Kept, provider: Provider) -> Found:
        last = kept.found
        if last is not None and last.lease and not kept.is_doubted:
            return await provider.renew(path, last)
        return await provider.read(path)

    async def _checked(self, vault: Vault) -> str:
        async def look(provider: Provider) -> None:
            await provider.check()

        _, fault = await self._asked(vault.name, vault.access, CHECK_S, look)
        return str(fault or "").removeprefix(f"the vault {vault.name}: ")

    async def _asked(
        self, vault: str, access: Access, most_s: float, ask: Callable[[Provider], Awaitable[T]]
    ) -> tuple[T | None, NoSecret | None]:
        """What a provider says within a time, or why it says nothing."""
        kind: type[NoSecret] = NoSecret
        try:
            async with asyncio.timeout(most_s):
                return await ask(self._provider(vault, access)), None
        except TimeoutError:
            kind, reason = Silent, f"no answer within {most_s:.0f} s"
        except ChronosError as error:
            kind, reason = Silent if isinstance(error, Silent) else NoSecret, str(error)
        except Exception as error:  # what it says may hold a secret
            reason = f"its answer is none that we know ({type(error).__name__})"
        return None, kind(f"the vault {vault}: {redact(reason, (access.password,))}")

    def _provider(self, vault: str, access: Access) -> Provider:
        if (known := self._open.get(access)) is not None:
            return known.provider

        def password() -> str:
            found = REFERENCE.fullmatch(access.password)
            return self._open_local(found[4]) if found and found[4] else access.password

        calls = Calls(access.url, access.ca, self._route, ASK_S)
        tools = Tools(calls, self._clock, password, self._own)
        provider = providers.get(access.provider)(access, tools)
        self._open[access] = _Open(vault, provider, calls)
        return provider

    async def _look_after(self) -> None:
        """Forget what serves nobody, and have logins go on."""
        while True:
            await asyncio.sleep(SWEEP_S)
            now_us = self._clock.monotonic_us()
            with self._lock:
                for key in [key for key, kept in self._kept.items() if kept.is_over(now_us)]:
                    del self._kept[key]
            # All at once: one that is silent must not let the logins of others end.
            await asyncio.gather(*[self._keep_up(*one) for one in self._open.items()])

    async def _keep_up(self, access: Access, known: _Open) -> None:
        if self._is_there(known.vault, access):
            await self._asked(known.vault, access, ASK_S, lambda provider: provider.keep_up())
        else:
            del self._open[access]
            await known.calls.close()

    def _is_there(self, vault: str, access: Access) -> bool:
        try:
            return self._find(vault).access == access
        except ChronosError:
            return False

    async def _end(self) -> None:
        for task in tuple(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        for one in self._open.values():
            await one.calls.close()
        asyncio.get_running_loop().stop()
