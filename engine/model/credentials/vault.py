"""The settings that a node needs to fetch secrets from an external vault."""

from __future__ import annotations

from typing import Final, NamedTuple

NODE_AUTH: Final = "node"
"""The authentication method of a vault that uses the node's own cloud identity."""
ALL_NAMESPACES: Final = "*"


class VaultAccess(NamedTuple):
    """A vault's address and credentials, with the same fields as the `vault` resource.

    `password` may still be a `${file:/path}` or `${env:NAME}` reference, which the fetching node
    resolves.
    """

    provider: str
    url: str
    auth: str = "token"
    username: str = ""
    password: str = ""
    mount: str = ""
    vault_namespace: str = ""
    region: str = ""
    project: str = ""
    ca: str = ""
    session_token: str = ""


class Vault(NamedTuple):
    """An external secret store, with its access restrictions and caching periods.

    `namespaces` lists those whose jobs may use its secrets, and `hosts` where they may be sent;
    empty means no restriction. A value is fetched again after `refresh_us`, and is used for another
    `keep_us` if the vault does not respond.
    """

    name: str
    access: VaultAccess
    namespaces: tuple[str, ...] = ()
    hosts: tuple[str, ...] = ()
    refresh_us: int = 300_000_000
    keep_us: int = 3_600_000_000
