"""Interface for providers that read secrets from external vaults.

Each provider registers a `Provider` class. `Vaults` decides when secrets are fetched, how long they
are cached, and what happens during an outage.
"""

from __future__ import annotations

import json
import math
from abc import ABC, abstractmethod
from base64 import b64decode
from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Any, Final, NamedTuple

import msgspec

from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.registry import Registry
from engine.dispatch.credentials.grants import MetadataEndpoints
from engine.dispatch.secrets.substitution import CloudLogin, await_secrets, no_cloud_login
from engine.dispatch.vaults.calls import (
    SecretUnavailable,
    StoreHttpClient,
    StoreResponse,
    VaultUnreachable,
)
from engine.model.connection import Connection
from engine.model.credentials.vault import VaultAccess

ACCESS_DENIED_CODES: Final = (401, 403)

NOT_TEXT: Final = "is not UTF-8 text; store binary data in an encoding such as base64"


class FetchedSecret(NamedTuple):
    """A secret read from a vault: its whole text, and its fields if it has any.

    `lasts_s` limits how long it is valid, in seconds. `lease` is the id with which it can be
    renewed.
    """

    text: str
    fields: Mapping[str, str] = MappingProxyType({})
    lasts_s: float = math.inf
    lease: str = ""


class ProviderContext(NamedTuple):
    """Services that a vault provider needs in addition to its access settings.

    `password` re-reads the password of those settings. `own` has the metadata servers that the
    node's settings name.
    """

    calls: StoreHttpClient
    clock: Clock
    password: Callable[[], str]
    own: MetadataEndpoints = MetadataEndpoints()
    cloud_login: CloudLogin = no_cloud_login

    async def with_node_identity(self, server: Connection) -> Connection:
        """Return a connection with temporary credentials for the node's own cloud identity.

        Raises:
            VaultUnreachable: there are no credentials at the moment.
        """
        wanted = server._replace(node_identity=True)
        try:
            return await await_secrets(lambda: self.cloud_login(wanted, (), None))
        except ChronosError as error:
            raise VaultUnreachable(str(error)) from None


class Provider(ABC):
    """Reads secrets from one vault. It runs on one event loop and gets concurrent calls."""

    def __init__(self, access: VaultAccess, tools: ProviderContext):
        self.access = access
        self.tools = tools

    @abstractmethod
    async def read(self, path: str) -> FetchedSecret:
        """Return the current secret at a path in the vault.

        Raises:
            VaultUnreachable: the vault is temporarily unavailable.
            SecretUnavailable: the secret does not exist, or access is denied.
        """

    @abstractmethod
    async def check(self) -> None:
        """Check that the vault responds and accepts the login. Raises the errors of `read`."""

    async def renew(self, path: str, found: FetchedSecret) -> FetchedSecret:
        """Extend a secret's lease, or read its current value. Raises the errors of `read`."""
        return await self.read(path)

    async def keep_up(self) -> None:  # noqa: B027  # most logins can simply expire
        """Renew the vault login before it expires. This is called periodically."""


MakeProvider = Callable[[VaultAccess, ProviderContext], Provider]

providers: Registry[MakeProvider] = Registry(
    "kind of vault", package="engine.dispatch.vaults.providers", group="chronos.vaults"
)
"""Registry of vault providers, by the name used in a vault's definition."""


def secret_error(answer: StoreResponse, what: str) -> SecretUnavailable:
    """Return the error for an unsuccessful vault response. `what` names what was requested."""
    detail = f": {answer.reason}" if answer.reason else ""
    if answer.status == 404:
        return SecretUnavailable(f"there is no {what}{detail}")
    if answer.status in ACCESS_DENIED_CODES:
        return SecretUnavailable(f"{what} is refused{detail}")
    return SecretUnavailable(f"{what} cannot be read: HTTP {answer.status}{detail}")


def secret_from_text(text: str) -> FetchedSecret:
    """Return a secret with this text, and with its fields if the text is a JSON object.

    >>> secret_from_text('{"user": "ann", "port": 1}').fields
    {'user': 'ann', 'port': '1'}
    """
    try:
        value = msgspec.json.decode(text) if text.lstrip().startswith("{") else None
    except msgspec.DecodeError:
        value = None
    return FetchedSecret(text, stringify_fields(value) if isinstance(value, dict) else {})


def secret_from_base64(data: str, path: str) -> FetchedSecret:
    """Decode the base64-encoded secret at `path` and parse it as `secret_from_text` does.

    Raises:
        SecretUnavailable: the secret is not UTF-8 text.
    """
    try:
        return secret_from_text(b64decode(data).decode())
    except UnicodeDecodeError:
        raise SecretUnavailable(f"{path} {NOT_TEXT}") from None


def stringify_fields(value: Mapping[str, Any]) -> dict[str, str]:
    """Return the fields of a JSON object with every value converted to a string."""
    return {
        name: field_value
        if isinstance(field_value, str)
        else json.dumps(field_value, ensure_ascii=False)
        for name, field_value in value.items()
    }


def fields_as_json(fields: Mapping[str, str]) -> str:
    """Serialize a secret's fields as a JSON object."""
    return json.dumps(fields, ensure_ascii=False)
