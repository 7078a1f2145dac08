"""Tokens for the node's Azure identity, from azure-identity. This blocks."""

from __future__ import annotations

import os
from typing import Any, Final

from engine.core.clock import SECOND_US
from engine.dispatch.credentials.cloud.issued import IssuedCredentials
from engine.dispatch.credentials.grants import azure_scope
from engine.model.connection import Connection

TIMEOUT_S: Final = 15


def node_token(server: Connection) -> IssuedCredentials:
    """Return a token for the node's workload identity, or otherwise for its managed identity.

    `DefaultAzureCredential` is not used, because it also runs developer tools such as `az`.
    """
    from azure.identity import ManagedIdentityCredential, WorkloadIdentityCredential

    options: dict[str, Any] = {
        "client_id": server.username or os.environ.get("AZURE_CLIENT_ID"),
        "connection_timeout": TIMEOUT_S,
        "read_timeout": TIMEOUT_S,
        "retry_total": 1,
    }
    credential = (
        WorkloadIdentityCredential(tenant_id=server.tenant or None, **options)
        if os.environ.get("AZURE_FEDERATED_TOKEN_FILE")
        else ManagedIdentityCredential(**options)
    )
    with credential:
        token = credential.get_token(azure_scope(server))
    return IssuedCredentials(token.token, expires_us=token.expires_on * SECOND_US)
