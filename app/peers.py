"""The REST APIs of the other nodes: where each is, and by which certificate it is known.

A node that speaks HTTPS says in the address book which certificate it shows. So nodes go on asking
each other while one after the other changes to HTTPS, and need no authority for it.
"""

from __future__ import annotations

import ssl
from collections.abc import Callable, Collection, Iterable
from typing import Any, Final

from engine.core.certificates import Files, knowing, shows_to_others
from engine.state.messages.cluster import NodeRegistered

_NOBODY: Final = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
"""Trusts no certificate; for plain HTTP, where none is shown."""


class NodeUrl(str):
    """The base URL of a node's REST API, with the TLS by which that node is known."""

    __slots__ = ("tls",)
    tls: ssl.SSLContext


def asking(url: str) -> dict[str, Any]:
    """What httpx is told besides the URL of a node: no proxy, and whom to trust."""
    return {"trust_env": False, "verify": url.tls if isinstance(url, NodeUrl) else _NOBODY}


class Peers:
    """The other members of the cluster, and how to reach their REST APIs.

    The address book also lists nodes that were removed, or that belonged to the cluster from whose
    backup this one was restored. Only the configuration says who is a member now.

    Args:
        nodes: the address book.
        addresses: the Raft addresses of the other members, `cluster.raft.peers`.
        files: of this node's listener, whose certificate it shows to nodes that want one.
    """

    def __init__(
        self,
        nodes: Callable[[], Iterable[NodeRegistered]],
        addresses: Collection[str],
        files: Files | None = None,
    ):
        self._nodes = nodes
        self._addresses = addresses
        self._files = files if files is not None and shows_to_others(files) else None
        self._known: dict[str, ssl.SSLContext] = {}

    def members(self) -> list[tuple[NodeRegistered, str]]:
        """The other members that have registered, each with the base URL of its API."""
        nodes = (node for node in self._nodes() if node.raft_address in self._addresses)
        return [(node, self.url(node)) for node in nodes]

    def urls(self) -> list[str]:
        """The base URLs of the other members that have registered."""
        return [url for _, url in self.members()]

    def url(self, node: NodeRegistered) -> str:
        """The base URL of a node."""
        if not node.certificate:
            return f"http://{node.http_address}"
        url = NodeUrl(f"https://{node.http_address}")
        url.tls = self._known.get(node.certificate) or knowing(node.certificate, self._files)
        self._known[node.certificate] = url.tls
        return url

    def renew(self) -> None:
        """Show the certificate that is in the files by now."""
        self._known = {}
