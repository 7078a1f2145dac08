"""The caller of a request: a name together with its permissions."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from engine.guard.access import FULL_ACCESS, Access
from engine.guard.need import StateLookup
from engine.model.resource import Resource, key_of

KEY_NAME_PREFIX: Final = "key:"
"""Prefix of the caller name of an API key. No user's name starts with it."""

ANONYMOUS: Final = "anonymous"
"""Caller name used on a node that does not require authentication."""


class Caller(str):
    """The name of a user or program as recorded in the log, together with its permissions.

    `address` is the address that the call came from, or empty if unknown. `granters` returns some
    users who can grant more permissions. A plain string in place of a `Caller` stands for the node
    itself, which may do everything. `former_name` is a service client's name without `client:`.
    """

    __slots__ = ("access", "address", "former_name", "granters")
    access: Access
    address: str
    former_name: str
    granters: Callable[[], Sequence[str]]

    def __new__(
        cls,
        name: str,
        access: Access = FULL_ACCESS,
        address: str = "",
        granters: Callable[[], Sequence[str]] = tuple,
        former_name: str = "",
    ) -> Caller:
        """Create a caller with this name and access."""
        caller = super().__new__(cls, name)
        caller.access, caller.address, caller.granters = access, address, granters
        caller.former_name = former_name
        return caller


def actor_name_of(resource: Resource) -> str:
    """Return the name under which a user or API key acts, or "" for other resources."""
    names = {"user": resource.name, "key": KEY_NAME_PREFIX + resource.name}
    return names.get(resource.kind, "")


def address_of(actor: str) -> str:
    """Return the address that an actor's call came from, or "" for the node itself."""
    return actor.address if isinstance(actor, Caller) else ""


def access_of(actor: str) -> Access:
    """Return an actor's permissions. The node itself has full access."""
    return actor.access if isinstance(actor, Caller) else FULL_ACCESS


def responsible_user(known: StateLookup, name: str) -> str:
    """Return the user behind an actor's name: for a personal API key, the key's owner.

    Return "" if the key has been deleted. This keeps users from approving their own changes with
    one of their keys.
    """
    return person_behind(known.resource, name)


def person_behind(find_resource: Callable[[str], Resource | None], name: str) -> str:
    """Return the user behind an actor's name, given only a function to look up resources."""
    if not name.startswith(KEY_NAME_PREFIX):
        return str(name)
    key = find_resource(key_of("key", "", name.removeprefix(KEY_NAME_PREFIX)))
    return str(key.body.get("owner") or name) if key else ""
