"""State machine rules for rotating the encryption key."""

from __future__ import annotations

from hashlib import sha256

from msgspec import structs

from engine.guard.directory import PASSWORD
from engine.model.resource import Resource
from engine.state.messages import Accepted
from engine.state.messages.encryption import (
    EncryptionKeyRotated,
    ReencryptValues,
    ResourceReencrypted,
    RotateEncryptionKey,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


def ciphertexts_of(resource: Resource) -> dict[str, str]:
    """Return a resource's encrypted values by field, including a user's password hash."""
    password = resource.own.get(PASSWORD)
    return resource.sealed | {PASSWORD: password} if password else resource.sealed


def ciphertext_digest(text: str) -> str:
    return sha256(text.encode()).hexdigest()


@decides(RotateEncryptionKey)
def rotate(state: State, command: RotateEncryptionKey, context: Context) -> Decision:
    yield EncryptionKeyRotated(key=command.key)
    return Accepted()


@decides(ReencryptValues)
def reencrypt(state: State, command: ReencryptValues, context: Context) -> Decision:
    """Replace those of the ciphertexts that are still stored."""
    for resource in [*state.resources.values()]:
        before = ciphertexts_of(resource)
        after = {
            field: command.values.get(ciphertext_digest(text), text)
            for field, text in before.items()
        }
        if after != before:
            sealed = {field: after.pop(field) for field in resource.sealed}
            yield ResourceReencrypted(
                resource=structs.replace(resource, sealed=sealed, own=resource.own | after)
            )
    return Accepted()


@evolves(EncryptionKeyRotated)
def rotated(state: State, event: EncryptionKeyRotated) -> None:
    state.active_key = event.key


@evolves(ResourceReencrypted)
def reencrypted(state: State, event: ResourceReencrypted) -> None:
    state.resources[event.resource.key] = event.resource
