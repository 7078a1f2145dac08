"""Vault provider for HashiCorp Vault and OpenBao: KV v1 and v2, and dynamic secrets."""

from __future__ import annotations

import asyncio
import math
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urljoin, urlsplit

import msgspec

from engine.core.clock import SECOND_US
from engine.dispatch.vaults.calls import SecretUnavailable, StoreResponse, VaultUnreachable
from engine.dispatch.vaults.provider import (
    FetchedSecret,
    Provider,
    ProviderContext,
    fields_as_json,
    providers,
    secret_error,
    stringify_fields,
)
from engine.model.credentials.vault import VaultAccess

LOGIN_RENEWAL_FRACTION: Final = 0.5
"""Fraction of a login's lifetime after which it is renewed. Its leases expire with it."""
REDIRECTS: Final = (301, 302, 307)
"""Statuses with which a standby node refers to the active node."""
NOT_REPLICATED: Final = 412
"""The status of a node that has not yet received the data that a request needs."""


class _Login(NamedTuple):
    """A HashiCorp Vault token with its renewal and expiry times, in monotonic seconds."""

    token: str
    renew_s: float
    ends_s: float


@providers.register("vault")
class HashiCorpVault(Provider):
    """Reads secrets from HashiCorp Vault or OpenBao."""

    def __init__(self, access: VaultAccess, tools: ProviderContext):
        super().__init__(access, tools)
        self._login: _Login | None = None
        self._lock = asyncio.Lock()

    async def read(self, path: str) -> FetchedSecret:
        """Return a secret, after querying the vault for the engine that is mounted at its path."""
        body = await self._request_json("GET", f"sys/internal/ui/mounts/{path}", path)
        mount, options = body["data"]["path"], body["data"].get("options") or {}
        is_versioned = str(options.get("version")) == "2"
        data_path = f"{mount}data/{path.removeprefix(mount)}" if is_versioned else path
        body = await self._request_json("GET", data_path, path)
        data = body.get("data") or {}
        if is_versioned:
            data = data.get("data") or {}
        fields = stringify_fields(data)
        return self._with_lease(body, FetchedSecret(fields_as_json(fields), fields))

    async def renew(self, path: str, found: FetchedSecret) -> FetchedSecret:
        """Renew a secret's lease, or read a new secret once renewals become much shorter."""
        if found.lease:
            body = {"lease_id": found.lease}
            try:
                longer = self._with_lease(
                    await self._request_json("PUT", "sys/leases/renew", path, body), found
                )
            except VaultUnreachable:
                raise
            except SecretUnavailable:
                return await self.read(path)
            if longer.lasts_s > found.lasts_s / 2:
                return longer
        return await self.read(path)

    async def check(self) -> None:
        """Check that HashiCorp Vault accepts the login token."""
        # Every valid token may read this path, whatever its policies.
        await self._request_json("GET", "sys/internal/ui/mounts", "the login")

    async def keep_up(self) -> None:
        """Renew the HashiCorp Vault login token if there is one and it is due."""
        if self._login is not None:
            await self._token()

    def _with_lease(self, body: dict[str, Any], secret: FetchedSecret) -> FetchedSecret:
        """Return a secret with its lease, which lasts at most until the login expires."""
        lease, lasts_s = body.get("lease_id") or "", float(body.get("lease_duration") or 0)
        if not lease or not lasts_s:
            return secret
        ends_s = self._login.ends_s if self._login else math.inf
        lasts_s = min(lasts_s, ends_s - self._now_s())
        return secret._replace(lasts_s=lasts_s, lease=lease if body.get("renewable") else "")

    async def _request_json(
        self, method: str, path: str, description: str, body: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        token = await self._token()
        response = await self._call(method, path, body, token)
        if response.status == 403 and (self.access.auth != "token" or self._is_rotated(token)):
            # The login may have been revoked early, or the role may have gained permissions.
            if self._login is not None and self._login.token == token:
                self._login = None
            response = await self._call(method, path, body, await self._token())
        if not response.is_good:
            raise secret_error(response, description)
        return response.body

    def _is_rotated(self, token: str) -> bool:
        """Return whether the configured token, which may come from a file, is now another one."""
        return self.tools.password() != token

    async def _call(
        self, method: str, path: str, body: dict[str, Any] | None = None, token: str = ""
    ) -> StoreResponse:
        headers = {"X-Vault-Request": "true"}
        headers |= {"X-Vault-Token": token} if token else {}
        if namespace := self.access.vault_namespace:
            headers["X-Vault-Namespace"] = namespace
        content = b"" if body is None else msgspec.json.encode(body)
        url = f"{self.access.url}/v1/{quote(path)}"
        response = await self.tools.calls.call(method, url, headers=headers, content=content)
        if response.status in REDIRECTS:
            # Like Vault's own client, follow one redirect, and send the token along.
            url = _redirect_target(url, response)
            response = await self.tools.calls.call(method, url, headers=headers, content=content)
        if response.status in (*REDIRECTS, NOT_REPLICATED):
            raise VaultUnreachable(
                f"{urlsplit(url).netloc} cannot serve the request now: HTTP {response.status}"
            )
        return response

    async def _token(self) -> str:
        """Return a valid login token. Concurrent callers share a single login."""
        async with self._lock:
            login, now_s = self._login, self._now_s()
            if login is not None and login.renew_s <= now_s < login.ends_s:
                login = await self._renew_token(login)
            if login is None or now_s >= login.ends_s:
                login = await self._log_in()
            self._login = login
            return login.token

    async def _renew_token(self, login: _Login) -> _Login | None:
        try:
            response = await self._call("POST", "auth/token/renew-self", {}, login.token)
        except VaultUnreachable:
            return login
        return self._parse_login(response.body.get("auth") or {}) if response.is_good else None

    async def _log_in(self) -> _Login:
        access, password = self.access, self.tools.password()
        if access.auth == "token":
            response = await self._call("GET", "auth/token/lookup-self", token=password)
            if response.status == 403:
                # A token without the default policy may not look itself up, so its lifetime is
                # unknown. If it is invalid instead, the request that uses it reports that.
                return _Login(password, math.inf, math.inf)
            token_info = response.body.get("data") or {}
            lasts = {
                "lease_duration": token_info.get("ttl"),
                "renewable": token_info.get("renewable"),
            }
            auth = {"client_token": password, **lasts}
        else:
            names = ("role_id", "secret_id") if access.auth == "approle" else ("role", "jwt")
            credentials = dict(zip(names, (access.username, password), strict=True))
            response = await self._call(
                "POST", f"auth/{access.mount.strip('/') or access.auth}/login", credentials
            )
            auth = response.body.get("auth") or {}
        if not response.is_good:
            raise secret_error(response, f"the login by {access.auth}")
        return self._parse_login(auth)

    def _parse_login(self, auth: dict[str, Any]) -> _Login:
        """Parse the token in a login response. A token without a duration never expires."""
        now_s, lasts_s = self._now_s(), float(auth.get("lease_duration") or math.inf)
        renew_s = now_s + lasts_s * LOGIN_RENEWAL_FRACTION if auth.get("renewable") else math.inf
        return _Login(str(auth["client_token"]), renew_s, now_s + lasts_s)

    def _now_s(self) -> float:
        return self.tools.clock.monotonic_us() / SECOND_US


def _redirect_target(url: str, response: StoreResponse) -> str:
    """Return the URL that a response redirects to.

    Raises:
        VaultUnreachable: the redirect has no valid target, or leads from HTTPS to HTTP.
    """
    source, location = urlsplit(url), response.headers.get("location", "")
    try:
        target = urljoin(url, location) if location else ""
    except ValueError:
        target = ""
    if urlsplit(target).scheme not in (source.scheme, "https"):
        raise VaultUnreachable(
            f"{source.netloc} redirected to an invalid or unencrypted address, where the token is "
            "not sent; check api_addr in the configuration of the active Vault node"
        )
    return target
