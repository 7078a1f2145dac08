"""Resolves the secrets and connections that jobs refer to, on the node that sends them."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import cached_property
from typing import TYPE_CHECKING

from app.config.sections import LocalSecretSettings
from app.node.keyring import Keyring
from app.node.local_secrets import LocalSecrets
from app.writes.resources import open_connection, open_secret, open_vault
from engine.core.clock import Clock
from engine.dispatch.egress import Egress
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.secrets.substitution import Secret, resolve_vault_credentials
from engine.dispatch.vaults.vaults import Vaults
from engine.model.connection import Connection
from engine.model.credentials.node_identity import NodeIdentityPolicy
from engine.model.credentials.references import is_local, parse_vault_reference
from engine.model.credentials.vault import NODE_AUTH, Vault
from engine.model.egress import EgressPolicy
from engine.state.view import View

if TYPE_CHECKING:
    from engine.dispatch.credentials.cloud.broker import CredentialBroker


class CredentialResolver:
    """Resolves secrets from the cluster, a vault or the local machine, and connections.

    Args:
        view: the cluster state, with secrets, connections and vaults.
        keyring: decrypts stored values.
        clock: this node's clock.
        allowed: the local secrets that jobs may read.
        http: the node's proxies and certificate authorities.
        on_local: called each time that a local secret is used.
        identity: the restrictions on the node's cloud identity.

    Attributes:
        egress: opens connections for everything but jobs.
    """

    def __init__(
        self,
        view: View,
        keyring: Keyring,
        clock: Clock,
        allowed: LocalSecretSettings,
        http: HttpSettings,
        on_local: Callable[[str], None] = lambda _: None,
        identity: NodeIdentityPolicy | None = None,
    ):
        self._view = view
        self._keyring = keyring
        self._local = LocalSecrets(allowed.env, allowed.files)
        self._on_local = on_local
        self._clock = clock
        self._http = http
        self._identity = identity or NodeIdentityPolicy()
        self.vaults = Vaults(self._vault, self._local_secret, clock, http, self.cloud_login)
        self.reach = self._identity.restricting(view.reach)
        """Returns the hosts that a namespace may call from this node, or None for any."""
        self.egress = Egress(http, self.reach, self.connection, self.cloud_login, self._identity)

    def secret(self, name: str) -> Secret:
        """Return the named secret. Implements `OpenSecret`."""
        if is_local(name):
            return Secret(self._local_secret(name))
        if parse_vault_reference(name):
            return self.vaults.open(name)
        return open_secret(self._view, self._keyring, name)

    def connection(self, name: str) -> Connection:
        """Return the named connection with its credentials. Implements `OpenConnection`."""
        return resolve_vault_credentials(
            open_connection(self._view, self._keyring, name), name, self.secret
        )

    def cloud_login(
        self, server: Connection, namespaces: Collection[str], reach: EgressPolicy | None
    ) -> Connection:
        """Return a connection with temporary cloud credentials. Implements `CloudLogin`."""
        return self._broker.log_in(server, namespaces, reach)

    def close(self) -> None:
        """Stop fetching secrets and cloud credentials."""
        self.vaults.close()
        if "_broker" in vars(self):
            self._broker.close()

    @cached_property
    def _broker(self) -> CredentialBroker:
        # Imported here, because most nodes never need it.
        from engine.dispatch.credentials.cloud.broker import CredentialBroker

        return CredentialBroker(self._identity, self._http, self._clock)

    def _vault(self, name: str) -> Vault:
        """Return a vault. It lends the node's identity to all namespaces that it serves."""
        vault = open_vault(self._view, self._keyring, name)
        if vault.access.auth == NODE_AUTH:
            self._broker.check_node_identity(vault.namespaces or ("*",))
        return vault

    def _local_secret(self, name: str) -> str:
        self._on_local(name)
        return self._local.open(name)
