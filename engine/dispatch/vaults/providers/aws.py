"""AWS Secrets Manager."""

from __future__ import annotations

import asyncio
import re
from hashlib import sha256
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import msgspec

from engine.core.clock import SECOND_US, to_datetime
from engine.dispatch import sigv4
from engine.dispatch.vaults.calls import SHOWN, NoSecret, Silent
from engine.dispatch.vaults.provider import (
    Found,
    Provider,
    Tools,
    found_in,
    found_in_base64,
    providers,
    refusal,
)
from engine.model.vault import Access

SERVICE: Final = "secretsmanager"
MISSING: Final = "ResourceNotFoundException"
DENIED: Final = "AccessDeniedException"
PASSING: Final = ("ThrottlingException", "InternalServiceError", "ServiceUnavailable")
"""Faults that another try may not meet."""
NOWHERE: Final = "chronos/none"
ROLE: Final = "kubernetes"
LENT_US: Final = 45 * 60 * SECOND_US
"""So long the keys of a role are used; they are good for an hour."""
_LENT: Final = re.compile(
    r"<(AccessKeyId|SecretAccessKey|SessionToken|Message)>\s*([^<]+?)\s*</\1>"
)


class _Keys(NamedTuple):
    """Who signs; `session` is of keys that are lent, until `ends_us` (monotonic)."""

    key_id: str
    secret: str
    session: str = ""
    ends_us: int = 0


@providers.register("aws")
class SecretsManager(Provider):
    """A `Provider`; a path is the name of a secret, or its ARN.

    It signs by an access key, or as a role that a pod of Kubernetes may take.
    """

    def __init__(self, access: Access, tools: Tools):
        super().__init__(access, tools)
        self._lent: _Keys | None = None
        self._lock = asyncio.Lock()

    async def read(self, path: str) -> Found:
        """As in `Provider`: the current version."""
        fault, said = await self._ask(path)
        if fault:
            raise NoSecret(fault)
        text = said.get("SecretString")
        if text is None:
            return found_in_base64(said.get("SecretBinary", ""), path)
        return found_in(text)

    async def check(self) -> None:
        """As in `Provider`: who is known is told that nothing is there, or not for them."""
        fault, said = await self._ask(NOWHERE)
        if fault and _kind_of(said) not in (MISSING, DENIED):
            raise NoSecret(fault)

    async def _ask(self, path: str) -> tuple[str, dict[str, Any]]:
        """What is wrong, and what was answered."""
        content = msgspec.json.encode({"SecretId": path})
        at = to_datetime(self.tools.clock.now_us()).strftime("%Y%m%dT%H%M%SZ")
        headers = {
            "content-type": "application/x-amz-json-1.1",
            "host": urlsplit(self.access.url).netloc,
            "x-amz-date": at,
            "x-amz-target": f"{SERVICE}.GetSecretValue",
        }
        keys = await self._keys()
        if keys.session:
            headers["x-amz-security-token"] = keys.session
        who = sigv4.Access(keys.key_id, keys.secret, self.access.region, SERVICE)
        digest = sha256(content).hexdigest()
        signature = sigv4.authorization(who, "POST", "/", "", headers, digest)
        answer = await self.tools.calls.call(
            "POST",
            f"{self.access.url}/",
            headers=headers | {"authorization": signature},
            content=content,
        )
        said = answer.body
        if answer.is_good:
            return "", said
        kind = _kind_of(said)
        if kind in PASSING:
            raise Silent(f"{kind}: {answer.reason}")
        if kind == MISSING:
            return f"there is no {path}", said
        return f"{refusal(answer, path)} ({kind})", said

    async def _keys(self) -> _Keys:
        if self.access.auth != ROLE:
            return _Keys(self.access.username, self.tools.password())
        async with self._lock:
            now_us = self.tools.clock.monotonic_us()
            if self._lent is None or now_us >= self._lent.ends_us:
                self._lent = await self._lend(now_us)
            return self._lent

    async def _lend(self, now_us: int) -> _Keys:
        """Take the role, which needs no keys."""
        url, region = self.access.url, self.access.region
        if (urlsplit(url).hostname or "").endswith(".amazonaws.com"):
            url = f"https://sts.{region}.amazonaws.com"
        form = {
            "Action": "AssumeRoleWithWebIdentity",
            "Version": "2011-06-15",
            "RoleArn": self.access.username,
            "RoleSessionName": "chronos",
            "WebIdentityToken": self.tools.password(),
        }
        answer = await self.tools.calls.call("POST", f"{url}/", form=form)
        said = dict(_LENT.findall(answer.content.decode(errors="replace")))
        if not answer.is_good or "SessionToken" not in said:
            why = said.get("Message") or f"HTTP {answer.status}"
            raise NoSecret(f"the role {self.access.username} is refused: {why[:SHOWN]}")
        ends_us = now_us + LENT_US
        return _Keys(said["AccessKeyId"], said["SecretAccessKey"], said["SessionToken"], ends_us)


def _kind_of(said: dict[str, Any]) -> str:
    return str(said.get("__type", "")).rpartition("#")[2]
