"""Who asks: a name that knows what it may do."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from engine.guard.access import FULL, Access
from engine.guard.need import Known
from engine.model.resource import Resource, key_of

OF_KEYS: Final = "key:"
"""Begins the name of a key of the cluster, as no person's does."""

ANONYMOUS: Final = "anonymous"
"""Whoever calls a node that asks nobody who they are."""


class Caller(str):
    """The name of a person or program, as the log keeps it, with its access.

    `address` is where the call came from, empty where that is not known, and `granters` names some
    people who can grant more. A plain name is the node itself, which may do everything.
    """

    __slots__ = ("access", "address", "granters")
    access: Access
    address: str
    granters: Callable[[], Sequence[str]]

    def __new__(
        cls,
        name: str,
        access: Access = FULL,
        address: str = "",
        granters: Callable[[], Sequence[str]] = tuple,
    ) -> Caller:
        """A caller of that name."""
        caller = super().__new__(cls, name)
        caller.access, caller.address, caller.granters = access, address, granters
        return caller


def address_of(actor: str) -> str:
    """Where the call of whoever acts came from; empty for the node itself."""
    return actor.address if isinstance(actor, Caller) else ""


def access_of(actor: str) -> Access:
    """What whoever acts may do."""
    return actor.access if isinstance(actor, Caller) else FULL


def behind(known: Known, name: str) -> str:
    """Who acts by a name: of somebody's own key, that person; empty where the key is gone.

    So nobody approves by a key of theirs what they wrote themselves.
    """
    return person_behind(known.resource, name)


def person_behind(find_resource: Callable[[str], Resource | None], name: str) -> str:
    """The same as `behind`, for callers that have only the resources."""
    if not name.startswith(OF_KEYS):
        return str(name)
    key = find_resource(key_of("key", "", name.removeprefix(OF_KEYS)))
    return str(key.body.get("owner") or name) if key else ""
