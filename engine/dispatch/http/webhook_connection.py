"""Applies a connection's base URL and credentials to a webhook."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.dispatch.dispatcher import Unsendable
from engine.model.connection import Connection
from engine.model.jobs.job import Webhook, WebhookAuth

SCHEMES: Final = ("http://", "https://")


def apply_connection(webhook: Webhook, server: Connection) -> Webhook:
    """Return the webhook with its paths expanded to full URLs on the connection's server.

    Raises:
        Unsendable: the connection does not point to an HTTP server.
    """
    if not server.url.startswith(SCHEMES):
        reason = (
            f"the connection {webhook.connection} points to {server.url}, which is not an "
            "HTTP server"
        )
        raise Unsendable(reason, is_final=True)
    headers = webhook.headers
    if server.auth == "aws" and webhook.auth is None:  # the AWS signature sets these headers
        signed = ("authorization", "x-amz-security-token" if server.session_token else "")
        headers = {name: value for name, value in headers.items() if name.lower() not in signed}
    return structs.replace(
        webhook,
        url=server.at(webhook.url),
        status_url=webhook.status_url and server.at(webhook.status_url),
        headers=headers,
    )


def static_auth_of(server: Connection) -> WebhookAuth | None:
    """Return the credentials of a connection that are sent unchanged in HTTP requests.

    Return None if it has none, or if they are exchanged for a token.
    """
    if server.auth == "bearer":
        return WebhookAuth(type="bearer", token=server.password)
    if server.auth == "header":
        return WebhookAuth(type="api_key", header=server.username, api_key=server.password)
    if server.auth == "password" and (server.username or server.password):
        return WebhookAuth(type="basic", username=server.username, password=server.password)
    return None
