"""Locates the REST APIs of the other nodes, and pins each node's TLS certificate.

A node that serves HTTPS publishes its certificate in the cluster's address book. Nodes can
therefore keep calling each other while they switch to HTTPS one at a time, and need no certificate
authority.
"""

from __future__ import annotations

import ssl
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Any, Final
from urllib.parse import urlsplit

from engine.core.certificates import TlsFiles, accepts_own_certificate, pinned_client_context
from engine.core.lazy_imports import httpx
from engine.core.system.socket_owner import listener_uid
from engine.state.messages.cluster import NodeRegistered

PEER_HEADER: Final = "X-Chronos-Peer"
"""The request header with the token that authenticates one node to another."""
_TRUST_NOTHING: Final = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
"""A TLS context that trusts no certificate, for plain HTTP where none is presented."""


class NodeUrl(str):
    """The base URL of a node's REST API, with what identifies that node.

    Attributes:
        tls: the context that verifies its certificate.
        uids: the local users who may run it, or None if the user does not matter.
    """

    __slots__ = ("tls", "uids")
    tls: ssl.SSLContext
    uids: frozenset[int] | None


def check_listener(url: str) -> None:
    """Raise `httpx.ConnectError` if another local user has taken the port of a stopped node."""
    if isinstance(url, NodeUrl) and url.uids is not None:
        address = urlsplit(url)
        host = "127.0.0.1" if address.hostname == "localhost" else address.hostname
        uid = listener_uid(host or "", address.port or 0)
        if uid is not None and uid not in url.uids:
            raise httpx.ConnectError(f"{url} belongs to another user (uid {uid})")


def peer_client_options(url: str) -> dict[str, Any]:
    """Return the httpx options for calling a node: no proxy, and its pinned certificate."""
    return {"trust_env": False, "verify": url.tls if isinstance(url, NodeUrl) else _TRUST_NOTHING}


async def request_peer(
    url: str, tokens: Sequence[str], method: str, path: str, *, timeout_s: float, **body: Any
) -> httpx.Response:
    """Send a request to another node. `body` is httpx's `json` or `content` argument.

    While the cluster's secret is being rotated, the node may know only one of the tokens, so each
    is tried until one is accepted.

    Raises:
        httpx.HTTPError: the request could not be sent, or the node did not respond.
    """
    if not tokens:
        raise httpx.RequestError("this node has no peer token, because it has no peers")
    check_listener(url)
    async with httpx.AsyncClient(timeout=timeout_s, **peer_client_options(url)) as client:
        for token in tokens:
            headers = {PEER_HEADER: token}
            response = await client.request(method, url + path, headers=headers, **body)
            if response.status_code != httpx.codes.FORBIDDEN:
                break
    return response


@asynccontextmanager
async def stream_from_peer(
    url: str, tokens: Sequence[str], path: str, *, timeout_s: float
) -> AsyncIterator[httpx.Response]:
    """Like `request_peer` with GET, but provide the response before its body has been read."""
    check_listener(url)
    async with httpx.AsyncClient(timeout=timeout_s, **peer_client_options(url)) as client:
        for token in tokens:
            async with client.stream("GET", url + path, headers={PEER_HEADER: token}) as response:
                if response.status_code != httpx.codes.FORBIDDEN:
                    yield response
                    return
    raise httpx.RequestError("the node accepts none of this node's peer tokens")


class Peers:
    """The other members of the cluster, and how to reach their REST APIs.

    Args:
        nodes: returns the registrations of the current members.
        own_address: this node's Raft address.
        files: the TLS files of this node's listener, used as a client certificate if a peer wants
            one.
        uids: the local users who may run a peer, or None for any.
    """

    def __init__(
        self,
        nodes: Callable[[], Iterable[NodeRegistered]],
        own_address: str,
        files: TlsFiles | None = None,
        uids: frozenset[int] | None = None,
    ):
        self._uids = uids
        self._nodes = nodes
        self._own_address = own_address
        self._files = files if files is not None and accepts_own_certificate(files) else None
        self._tls_contexts: dict[str, ssl.SSLContext] = {}

    def members(self) -> list[tuple[NodeRegistered, str]]:
        """Return the other members that have registered, each with the base URL of its API."""
        nodes = (node for node in self._nodes() if node.raft_address != self._own_address)
        return [(node, self.url(node)) for node in nodes]

    def urls(self) -> list[str]:
        """Return the API base URLs of the other members that have registered."""
        return [url for _, url in self.members()]

    def url(self, node: NodeRegistered) -> str:
        """Return the base URL of a node's REST API."""
        url = NodeUrl(f"{'https' if node.certificate else 'http'}://{node.http_address}")
        url.tls, url.uids = self._tls_context(node.certificate), self._uids
        return url

    def _tls_context(self, certificate: str) -> ssl.SSLContext:
        if not certificate:
            return _TRUST_NOTHING
        context = self._tls_contexts.get(certificate)
        context = context or pinned_client_context(certificate, self._files)
        self._tls_contexts[certificate] = context
        return context

    def renew(self) -> None:
        """Drop the cached TLS contexts, so that this node presents its current certificate."""
        self._tls_contexts = {}
