"""Tokens for the node's Google identity, from google-auth. These functions block.

Only the node's environment chooses the credential file. A connection's password never reaches the
library, because such a document can name files to read, programs to run and URLs to call.
"""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from engine.core.clock import SECOND_US
from engine.dispatch.credentials.cloud.issued import IssuedCredentials, expiry_of
from engine.dispatch.credentials.grants import GOOGLE_SCOPE, NoToken, google_token_claims
from engine.model.connection import Connection

TIMEOUT_S: Final = 15


def node_token(server: Connection) -> IssuedCredentials:
    """Return an access or identity token from the Application Default Credentials."""
    import google.auth
    from google.auth.credentials import with_scopes_if_required
    from google.auth.transport.requests import Request
    from google.oauth2.id_token import fetch_id_token_credentials

    transport = Request()
    with transport.session:
        request = partial(transport, timeout=TIMEOUT_S)
        claims = google_token_claims(server)
        credentials: Any
        if scope := claims.get("scope"):
            # Given scopes, `default` would also call an API to look up the project.
            credentials, _ = google.auth.default(request=transport)
            credentials = with_scopes_if_required(credentials, scope.split())
        elif (document := _credential_file()).get("type") == "external_account":
            return _federated_identity_token(document, claims["target_audience"], request)
        else:
            credentials = fetch_id_token_credentials(claims["target_audience"], request)
        credentials.refresh(request)
    return IssuedCredentials(credentials.token, expires_us=expiry_of(credentials.expiry))


def _credential_file() -> dict[str, Any]:
    path = os.environ.get("GOOGLE_APPLICATION_CREDENTIALS")
    return msgspec.json.decode(Path(path).read_bytes(), type=dict[str, Any]) if path else {}


def _federated_identity_token(
    document: dict[str, Any], audience: str, request: Any
) -> IssuedCredentials:
    """Return an identity token for workload identity federation, which the library cannot find."""
    from google.auth import aws, identity_pool, jwt, pluggable

    url = document.pop("service_account_impersonation_url", "")
    if not url:
        raise NoToken("an identity token needs a credential file that names a service account")
    source = document.get("credential_source", {})
    module = aws if "environment_id" in source else identity_pool
    kind: Any = pluggable.Credentials if "executable" in source else module.Credentials
    federated = kind.from_info(document, scopes=[GOOGLE_SCOPE])
    federated.refresh(request)
    response = request(
        url.replace(":generateAccessToken", ":generateIdToken"),
        method="POST",
        headers={"Authorization": f"Bearer {federated.token}", "Content-Type": "application/json"},
        body=msgspec.json.encode({"audience": audience, "includeEmail": True}),
    )
    if response.status != 200:
        raise NoToken(f"the service account gave no identity token: HTTP {response.status}")
    token = msgspec.json.decode(response.data)["token"]
    return IssuedCredentials(token, expires_us=jwt.decode(token, verify=False)["exp"] * SECOND_US)
