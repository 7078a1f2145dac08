"""What the process that carries backups is asked and answers; apart, so that a node is light."""

from __future__ import annotations

import msgspec


class Place(msgspec.Struct, frozen=True, kw_only=True):
    """A folder, or a bucket and a folder in it with how to log in there.

    Without `key` a bucket is opened by what this machine has: variables, a profile, a role.
    """

    path: str
    endpoint: str = ""
    region: str = ""
    key: str = ""
    secret: str = ""
    ca: str = ""

    @property
    def is_bucket(self) -> bool:
        """Whether it is in a bucket."""
        return not self.path.startswith("/")


class Errand(msgspec.Struct, frozen=True, kw_only=True):
    """Send these files to a chain, remove these chains, and perhaps say what is there then."""

    place: Place
    chain: str = ""
    send: list[str] = []  # a struct's default, made anew for each
    remove: list[str] = []
    is_asking: bool = False


class Trial(msgspec.Struct, frozen=True, kw_only=True):
    """Restore a point of a chain, and compare."""

    place: Place
    chain: str
    point: int


class Found(msgspec.Struct, frozen=True):
    """A file that is there, or was sent."""

    name: str
    size: int
