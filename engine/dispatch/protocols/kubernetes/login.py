"""Authenticates requests to a Kubernetes API server."""

from __future__ import annotations

import asyncio
from typing import Final

from engine.core.errors import ChronosError
from engine.core.extras import install_advice
from engine.dispatch.http.headers import auth_header
from engine.dispatch.http.webhook_connection import static_auth_of
from engine.dispatch.remote.work import Unreachable
from engine.dispatch.secrets.substitution import renewed
from engine.model.connection import Connection

EKS_TOKEN_REUSE_S: Final = 300
"""How long an EKS token is used. The cluster accepts it for 15 minutes."""


class ClusterLogin:
    """Provides current credentials for each request, because a Job can outlast temporary ones.

    Raises:
        ConnectionError: the connection's authentication method does not work with Kubernetes.
    """

    def __init__(self, server: Connection):
        if server.auth == "password" and not server.username:
            server = server._replace(auth="bearer")
        if server.auth not in ("password", "bearer", "header", "aws"):
            supported = "auth bearer with a service account token, a certificate or node_identity"
            raise ConnectionError(
                f"auth {server.auth} is not supported for Kubernetes; use {supported}"
            )
        if server.auth == "aws" and not server.audience:
            raise ConnectionError("auth aws needs the name of the EKS cluster; set it as audience")
        self._server = server
        self._lock = asyncio.Lock()
        self._eks_token = ""
        self._eks_signer: Connection | None = None
        self._eks_until_s = 0.0

    async def headers(self) -> dict[str, str]:
        """Return the authorization header, or raise `ConnectionError` if there is none now."""
        try:
            server = await renewed(self._server)
            if server.auth == "aws":
                return {"Authorization": f"Bearer {await self._token_for_eks(server)}"}
        except ChronosError as error:
            raise Unreachable(str(error)) from None
        auth = static_auth_of(server) if server.password else None
        return dict([auth_header(auth).split(": ", 1)]) if auth else {}

    async def _token_for_eks(self, server: Connection) -> str:
        from engine.dispatch.credentials.cloud.aws import eks_token

        async with self._lock:
            now_s = asyncio.get_running_loop().time()
            if server != self._eks_signer or now_s >= self._eks_until_s:
                try:
                    self._eks_token = await asyncio.to_thread(eks_token, server)
                except ImportError:
                    raise ConnectionError(
                        f"EKS needs the extra aws, which is not installed; {install_advice('aws')}"
                    ) from None
                self._eks_signer, self._eks_until_s = server, now_s + EKS_TOKEN_REUSE_S
            return self._eks_token
