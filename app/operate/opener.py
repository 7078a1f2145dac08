"""What jobs name, opened on the node that sends: secrets, whoever keeps them, and connections."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from app.gate.resources import open_connection, open_secret, open_vault
from app.keyring import Keyring
from app.local_secrets import LocalSecrets
from app.settings.sections import LocalSecretSettings
from engine.core.clock import Clock
from engine.dispatch.egress import Egress
from engine.dispatch.outbound import HttpSettings
from engine.dispatch.secrets import Secret, from_vaults
from engine.dispatch.vaults.vaults import Vaults
from engine.model.connection import Connection
from engine.model.references import in_vault, is_local
from engine.state.view import View


class Opener:
    """See the module.

    Args:
        view: where secrets, connections and vaults are.
        keyring: opens what is sealed.
        clock: of this node.
        allowed: which secrets of this machine jobs may have.
        http: the node's proxies and certificate authorities.
        on_local: told each time that one of this machine is used.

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
    ):
        self._view = view
        self._keyring = keyring
        self._local = LocalSecrets(allowed.env, allowed.files)
        self._on_local = on_local
        self.vaults = Vaults(partial(open_vault, view, keyring), self._of_this_machine, clock, http)
        self.egress = Egress(http, view.reach, self.connection)

    def secret(self, name: str) -> Secret:
        """A secret, as `OpenSecret` says it."""
        if is_local(name):
            return Secret(self._of_this_machine(name))
        if in_vault(name):
            return self.vaults.open(name)
        return open_secret(self._view, self._keyring, name)

    def connection(self, name: str) -> Connection:
        """A connection, as `OpenConnection` says it."""
        return from_vaults(open_connection(self._view, self._keyring, name), name, self.secret)

    def _of_this_machine(self, name: str) -> str:
        self._on_local(name)
        return self._local.open(name)
