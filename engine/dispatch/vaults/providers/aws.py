"""Vault provider for AWS Secrets Manager."""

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
"""AWS error types that are temporary, so a retry may succeed."""
NOWHERE: Final = "chronos/none"
ROLE: Final = "kubernetes"
LENT_US: Final = 45 * 60 * SECOND_US
"""How long an assumed role's temporary keys are used. They are valid for an hour."""
_LENT: Final = re.compile(
    r"<(AccessKeyId|SecretAccessKey|SessionToken|Message)>\s*([^<]+?)\s*</\1>"
)


class _Keys(NamedTuple):
    """AWS signing keys. Temporary keys have a `session` and last until `ends_us` (monotonic)."""

    key_id: str
    secret: str
    session: str = ""
    ends_us: int = 0


@providers.register("aws")
class SecretsManager(Provider):
    """Reads secrets from AWS Secrets Manager. A path is a secret's name or ARN.

    Requests are signed with an access key, or with a role that a Kubernetes pod may assume.
    """

    def __init__(self, access: Access, tools: Tools):
        super().__init__(access, tools)
        self._lent: _Keys | None = None
        self._lock = asyncio.Lock()

    async def read(self, path: str) -> Found:
        """Return the current version of a secret in AWS Secrets Manager."""
        error, body = await self._ask(path)
        if error:
            raise NoSecret(error)
        text = body.get("SecretString")
        if text is None:
            return found_in_base64(body.get("SecretBinary", ""), path)
        return found_in(text)

    async def check(self) -> None:
        """Check the AWS login by reading a secret that does not exist.

        A valid login gets a "not found" or "access denied" error.
        """
        error, body = await self._ask(NOWHERE)
        if error and _kind_of(body) not in (MISSING, DENIED):
            raise NoSecret(error)

    async def _ask(self, path: str) -> tuple[str, dict[str, Any]]:
        """Call GetSecretValue, and return an error message (or "") and the response body."""
        content = msgspec.json.encode({"SecretId": path})
        timestamp = to_datetime(self.tools.clock.now_us()).strftime("%Y%m%dT%H%M%SZ")
        headers = {
            "content-type": "application/x-amz-json-1.1",
            "host": urlsplit(self.access.url).netloc,
            "x-amz-date": timestamp,
            "x-amz-target": f"{SERVICE}.GetSecretValue",
        }
        keys = await self._keys()
        if keys.session:
            headers["x-amz-security-token"] = keys.session
        credentials = sigv4.Access(keys.key_id, keys.secret, self.access.region, SERVICE)
        digest = sha256(content).hexdigest()
        signature = sigv4.authorization(credentials, "POST", "/", "", headers, digest)
        response = await self.tools.calls.call(
            "POST",
            f"{self.access.url}/",
            headers=headers | {"authorization": signature},
            content=content,
        )
        body = response.body
        if response.is_good:
            return "", body
        kind = _kind_of(body)
        if kind in PASSING:
            raise Silent(f"{kind}: {response.reason}")
        if kind == MISSING:
            return f"there is no {path}", body
        return f"{refusal(response, path)} ({kind})", body

    async def _keys(self) -> _Keys:
        if self.access.auth != ROLE:
            return _Keys(self.access.username, self.tools.password())
        async with self._lock:
            now_us = self.tools.clock.monotonic_us()
            if self._lent is None or now_us >= self._lent.ends_us:
                self._lent = await self._lend(now_us)
            return self._lent

    async def _lend(self, now_us: int) -> _Keys:
        """Assume the AWS role with a web identity token, which needs no access keys."""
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
        response = await self.tools.calls.call("POST", f"{url}/", form=form)
        fields = dict(_LENT.findall(response.content.decode(errors="replace")))
        if not response.is_good or "SessionToken" not in fields:
            detail = fields.get("Message") or f"HTTP {response.status}"
            raise NoSecret(f"the role {self.access.username} is refused: {detail[:SHOWN]}")
        ends_us = now_us + LENT_US
        return _Keys(
            fields["AccessKeyId"], fields["SecretAccessKey"], fields["SessionToken"], ends_us
        )


def _kind_of(body: dict[str, Any]) -> str:
    return str(body.get("__type", "")).rpartition("#")[2]
