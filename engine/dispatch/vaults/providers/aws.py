"""Vault provider for AWS Secrets Manager."""

from __future__ import annotations

import asyncio
import re
from hashlib import sha256
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

import msgspec

from engine.core.clock import SECOND_US, to_datetime
from engine.dispatch.credentials import sigv4
from engine.dispatch.vaults.calls import ERROR_LENGTH_MAX, SecretUnavailable, VaultUnreachable
from engine.dispatch.vaults.provider import (
    FetchedSecret,
    Provider,
    ProviderContext,
    providers,
    secret_error,
    secret_from_base64,
    secret_from_text,
)
from engine.model.connection import Connection
from engine.model.credentials.vault import NODE_AUTH, VaultAccess

SERVICE: Final = "secretsmanager"
MISSING: Final = "ResourceNotFoundException"
DENIED: Final = "AccessDeniedException"
TRANSIENT_ERRORS: Final = ("ThrottlingException", "InternalServiceError", "ServiceUnavailable")
"""AWS error types that are temporary, so a retry may succeed."""
PROBE_SECRET_NAME: Final = "chronos/none"
ROLE: Final = "kubernetes"
ROLE_KEYS_REUSE_US: Final = 45 * 60 * SECOND_US
"""How long an assumed role's temporary keys are used. They are valid for an hour."""
_STS_FIELD: Final = re.compile(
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

    Requests are signed with an access key, the node's identity, or a role that a Kubernetes pod
    may assume. The last does not use botocore, so that it works without the extra.
    """

    def __init__(self, access: VaultAccess, tools: ProviderContext):
        super().__init__(access, tools)
        self._role_keys: _Keys | None = None
        self._lock = asyncio.Lock()

    async def read(self, path: str) -> FetchedSecret:
        """Return the current version of a secret in AWS Secrets Manager."""
        error, body = await self._get_secret_value(path)
        if error:
            raise SecretUnavailable(error)
        text = body.get("SecretString")
        if text is None:
            return secret_from_base64(body.get("SecretBinary", ""), path)
        return secret_from_text(text)

    async def check(self) -> None:
        """Check the AWS login by reading a secret that does not exist.

        A valid login gets a "not found" or "access denied" error.
        """
        error, body = await self._get_secret_value(PROBE_SECRET_NAME)
        if error and _error_type(body) not in (MISSING, DENIED):
            raise SecretUnavailable(error)

    async def _get_secret_value(self, path: str) -> tuple[str, dict[str, Any]]:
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
        credentials = sigv4.AwsCredentials(keys.key_id, keys.secret, self.access.region, SERVICE)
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
        kind = _error_type(body)
        if kind in TRANSIENT_ERRORS:
            raise VaultUnreachable(f"{kind}: {response.reason}")
        if kind == MISSING:
            return f"there is no {path}", body
        return f"{secret_error(response, path)} ({kind})", body

    async def _keys(self) -> _Keys:
        access = self.access
        if access.auth == NODE_AUTH:
            server = await self.tools.with_node_identity(
                Connection(access.url, auth="aws", scope=access.region, role=access.username)
            )
            return _Keys(server.username, server.password, server.session_token)
        if access.auth != ROLE:
            return _Keys(access.username, self.tools.password(), access.session_token)
        async with self._lock:
            now_us = self.tools.clock.monotonic_us()
            if self._role_keys is None or now_us >= self._role_keys.ends_us:
                self._role_keys = await self._assume_role(now_us)
            return self._role_keys

    async def _assume_role(self, now_us: int) -> _Keys:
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
        fields = dict(_STS_FIELD.findall(response.content.decode(errors="replace")))
        if not response.is_good or "SessionToken" not in fields:
            detail = fields.get("Message") or f"HTTP {response.status}"
            raise SecretUnavailable(
                f"AWS refused the request to assume the role {self.access.username}: "
                f"{detail[:ERROR_LENGTH_MAX]}"
            )
        ends_us = now_us + ROLE_KEYS_REUSE_US
        return _Keys(
            fields["AccessKeyId"], fields["SecretAccessKey"], fields["SessionToken"], ends_us
        )


def _error_type(body: dict[str, Any]) -> str:
    return str(body.get("__type", "")).rpartition("#")[2]
