"""Commands and events that rotate the encryption key. They hold its name, never the key itself."""

from __future__ import annotations

from engine.model.resource import Resource
from engine.state.messages import Command, Event


class RotateEncryptionKey(Command, frozen=True, kw_only=True):
    """Make an encryption key the active one, which retires all others."""

    ABOUT = "key"
    LEVEL = 5
    NEEDS = "admin:cluster"

    key: str


class ReencryptValues(Command, frozen=True, kw_only=True):
    """Replace stored ciphertexts with those of the active key, without editing their resources.

    `values` is keyed by the digest of the old ciphertext, so a concurrent edit is not undone.
    """

    LEVEL = 5
    NEEDS = "admin:cluster"

    values: dict[str, str]


class EncryptionKeyRotated(Event, frozen=True, kw_only=True):
    """Another encryption key became the active one."""

    key: str


class ResourceReencrypted(Event, frozen=True, kw_only=True):
    """A resource has new ciphertexts. Its values, version and owner are unchanged."""

    resource: Resource
