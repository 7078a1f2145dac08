"""In-memory cache of vault secrets, which are fetched once and refreshed before expiry.

If a vault is unreachable, the last value is used for as long as the vault's settings allow. A
secret that the vault denies or no longer has is not used again.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, Final, NamedTuple

import structlog

from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.supervisor import critical_thread, spawn
from engine.dispatch.credentials.grants import MetadataEndpoints
from engine.dispatch.egress import Route
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.secrets.redactor import redact
from engine.dispatch.secrets.substitution import CloudLogin, Secret, SecretPending, no_cloud_login
from engine.dispatch.vaults.cached_secret import CachedSecret, secret_field_value
from engine.dispatch.vaults.calls import SecretUnavailable, StoreHttpClient, VaultUnreachable
from engine.dispatch.vaults.provider import FetchedSecret, Provider, ProviderContext, providers
from engine.model.credentials.references import REFERENCE, parse_vault_reference
from engine.model.credentials.vault import Vault, VaultAccess

log = structlog.get_logger(__name__)

FETCH_TIMEOUT_S: Final = 10.0
"""Timeout for a request to a vault, in seconds."""
CHECK_TIMEOUT_S: Final = 4.0
"""Timeout in seconds for a vault check, which is shorter because a user is waiting."""
SWEEP_S: Final = 30.0
THREADS_MAX: Final = 200
"""Maximum number of threads for DNS lookups and cloud logins.

A vault whose DNS lookup hangs blocks one thread for each of its paths, and other vaults still need
some.
"""
CLOSE_S: Final = 2.0

Key = tuple[VaultAccess, str]


class _OpenProvider(NamedTuple):
    """An open vault provider, with its vault's name and its HTTP client."""

    vault: str
    provider: Provider
    calls: StoreHttpClient


class Vaults:
    """Fetches and caches the secrets of all vaults on this node.

    `open`, `expect` and `report_rejection` may be called from any thread and never block.

    Args:
        find: returns a vault by name, or raises `ChronosError`.
        open_local: reads this node's `env:NAME` and `file:/path` secrets, which are used to log in
            to vaults.
        clock: this node's clock.
        settings: the node's proxies, certificate authorities and cloud identities.
        cloud_login: provides the node's identity. `find` checks who may use it.
    """

    def __init__(
        self,
        find: Callable[[str], Vault],
        open_local: Callable[[str], str],
        clock: Clock,
        settings: HttpSettings | None = None,
        cloud_login: CloudLogin = no_cloud_login,
    ):
        self._cloud_login = cloud_login
        self._find = find
        self._open_local = open_local
        self._clock = clock
        settings = settings or HttpSettings()
        self._metadata_endpoints = MetadataEndpoints(
            settings.google_identity, settings.azure_identity
        )
        # Through a proxy, a metadata server would return the identity of the proxy's machine.
        self._route = Route(settings).bypassing_proxy(self._metadata_endpoints)
        self._lock = threading.Lock()
        self._cache: dict[Key, CachedSecret] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        # Used only in the event loop's thread.
        self._providers: dict[VaultAccess, _OpenProvider] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    def open(self, name: str) -> Secret:
        """Return a vault secret by the name used in a job's spec: `vault/path#field`.

        Raises:
            SecretPending: the secret is still being fetched.
            ChronosError: the secret does not exist, or the vault denies access.
        """
        reference = parse_vault_reference(name)
        assert reference is not None, name
        vault, now_us = self._find(reference.vault), self._clock.monotonic_us()
        key = vault.access, reference.path
        with self._lock:
            cached = self._cache.get(key)
            if cached is None:
                cached = self._cache[key] = CachedSecret(vault)
            cached.vault = vault
            if cached.needs_fetch(now_us):
                self._start_fetch(key, cached)
            secret = cached.usable(now_us)
        if secret is None:
            raise SecretPending(name, partial(self._wait, cached))
        return Secret(secret_field_value(secret, reference), vault.hosts, vault.namespaces)

    def expect(self, names: Iterable[str]) -> None:
        """Prefetch vault secrets that will be needed soon and are not cached."""
        for name in names:
            if parse_vault_reference(name):
                try:
                    self.open(name)
                except SecretPending, ChronosError:
                    continue  # the attempt that needs it will get the error

    def report_rejection(self, sent: Mapping[str, str]) -> bool:
        """Record that a target rejected these secrets, which may have been rotated.

        Return whether a retry may get different values.
        """
        doubted = False
        for name, value in sent.items():
            if (reference := parse_vault_reference(name)) is None:
                continue
            try:
                key = self._find(reference.vault).access, reference.path
            except ChronosError:
                continue
            with self._lock:
                if (cached := self._cache.get(key)) is not None:
                    doubted |= cached.report_rejection(reference, value, self._clock.monotonic_us())
        return doubted

    async def check(self, name: str) -> str:
        """Return why this node cannot use a vault, or "" if it responds and accepts the login.

        Raises:
            ChronosError: there is no such vault.
        """
        vault = self._find(name)
        with self._lock:
            loop = self._ensure_loop()
        future = asyncio.run_coroutine_threadsafe(self._check_vault(vault), loop)
        return await asyncio.wrap_future(future)

    def close(self) -> None:
        """Discard all cached secrets and stop the vault thread."""
        with self._lock:
            loop, self._loop = self._loop, None
            self._cache.clear()
        if loop is None or self._thread is None:
            return
        asyncio.run_coroutine_threadsafe(self._shut_down(), loop)
        self._thread.join(CLOSE_S)

    def _wait(self, cached: CachedSecret, callback: Callable[[str], None]) -> None:
        """Invoke the callback when the current fetch of a secret has succeeded or failed."""
        with self._lock:
            if cached.is_fetching:
                cached.waiting.append(callback)
                return
            reason = cached.verdict(self._clock.monotonic_us())
        callback(reason)

    def _start_fetch(self, key: Key, cached: CachedSecret) -> None:
        """Start fetching a secret on the event loop. The caller must hold the lock."""
        cached.is_fetching = True
        loop = self._ensure_loop()
        loop.call_soon_threadsafe(lambda: self._start(self._fetch(key, cached)))

    def _ensure_loop(self) -> asyncio.AbstractEventLoop:
        """Return the vault event loop, starting it on first use. The caller must hold the lock."""
        if self._loop is None:
            self._loop = loop = asyncio.new_event_loop()
            self._thread = critical_thread("vaults", partial(self._run, loop))
            self._thread.start()
        return self._loop

    # ---- in the event loop's thread --------------------------------------------------------------

    def _run(self, loop: asyncio.AbstractEventLoop) -> None:
        asyncio.set_event_loop(loop)
        loop.set_default_executor(ThreadPoolExecutor(THREADS_MAX, "vaults"))
        self._tasks.add(spawn("vault-logins", self._maintain, loop=loop))
        loop.run_forever()
        loop.close()

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _fetch(self, key: Key, cached: CachedSecret) -> None:
        (access, path), vault = key, cached.vault.name
        secret, error = await self._call_provider(
            vault, access, FETCH_TIMEOUT_S, partial(self._read, path, cached)
        )
        with self._lock:
            now_us = self._clock.monotonic_us()
            cached.record_fetch(secret, error, now_us)
            waiting, cached.waiting = cached.waiting, []
            reason = cached.verdict(now_us)
        if error is not None:
            log.warning("vault secret fetch failed", vault=vault, path=path, reason=str(error))
        for callback in waiting:
            callback(reason)

    @staticmethod
    async def _read(path: str, cached: CachedSecret, provider: Provider) -> FetchedSecret:
        last = cached.fetched
        if last is not None and last.lease and not cached.needs_recheck:
            return await provider.renew(path, last)
        return await provider.read(path)

    async def _check_vault(self, vault: Vault) -> str:
        async def look(provider: Provider) -> None:
            await provider.check()

        _, error = await self._call_provider(vault.name, vault.access, CHECK_TIMEOUT_S, look)
        return str(error or "").removeprefix(f"the vault {vault.name}: ")

    async def _call_provider[T](
        self,
        vault: str,
        access: VaultAccess,
        most_s: float,
        ask: Callable[[Provider], Awaitable[T]],
    ) -> tuple[T | None, SecretUnavailable | None]:
        """Call a vault provider with a timeout, and return its result or its error."""
        kind: type[SecretUnavailable] = SecretUnavailable
        try:
            async with asyncio.timeout(most_s):
                return await ask(self._provider(vault, access)), None
        except TimeoutError:
            kind, reason = VaultUnreachable, f"no answer within {most_s:.0f} s"
        except ChronosError as error:
            kind, reason = (
                VaultUnreachable if isinstance(error, VaultUnreachable) else SecretUnavailable,
                str(error),
            )
        except Exception as error:  # its message may contain a secret
            reason = f"unexpected response ({type(error).__name__})"
        return None, kind(
            f"the vault {vault}: {redact(reason, (access.password, access.session_token))}"
        )

    def _provider(self, vault: str, access: VaultAccess) -> Provider:
        if (opened := self._providers.get(access)) is not None:
            return opened.provider

        def password() -> str:
            match = REFERENCE.fullmatch(access.password)
            return self._open_local(match[4]) if match and match[4] else access.password

        calls = StoreHttpClient(access.url, access.ca, self._route, FETCH_TIMEOUT_S, self._clock)
        tools = ProviderContext(
            calls, self._clock, password, self._metadata_endpoints, self._cloud_login
        )
        provider = providers.get(access.provider)(access, tools)
        self._providers[access] = _OpenProvider(vault, provider, calls)
        return provider

    async def _maintain(self) -> None:
        """Periodically evict expired secrets and renew vault logins."""
        while True:
            await asyncio.sleep(SWEEP_S)
            now_us = self._clock.monotonic_us()
            with self._lock:
                for key in [key for key, cached in self._cache.items() if cached.is_over(now_us)]:
                    del self._cache[key]
            # Renew concurrently, so that an unresponsive vault cannot let other logins expire.
            await asyncio.gather(
                *[self._renew_or_close(*entry) for entry in self._providers.items()]
            )

    async def _renew_or_close(self, access: VaultAccess, opened: _OpenProvider) -> None:
        if self._is_still_defined(opened.vault, access):
            await self._call_provider(
                opened.vault, access, FETCH_TIMEOUT_S, lambda provider: provider.keep_up()
            )
        else:
            del self._providers[access]
            await opened.calls.close()

    def _is_still_defined(self, vault: str, access: VaultAccess) -> bool:
        try:
            return self._find(vault).access == access
        except ChronosError:
            return False

    async def _shut_down(self) -> None:
        for task in tuple(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        for opened in self._providers.values():
            await opened.calls.close()
        asyncio.get_running_loop().stop()
