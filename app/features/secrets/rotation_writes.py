"""Rotates the key that encrypts the cluster's secrets."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from app.features.secrets.schemas import EncryptionKeyRotation
from app.node.context import NodeContext
from app.node.keyring import KeyringError
from engine.core.ids import new_request_id
from engine.model.credentials.sealed_jobs import LABEL
from engine.state.messages.encryption import ReencryptValues, RotateEncryptionKey
from engine.state.rules.encryption import ciphertext_digest, ciphertexts_of
from engine.state.view import View

BATCH_BYTES: Final = 256 << 10


async def rotate_key(node: NodeContext, actor: str, request_id: str) -> EncryptionKeyRotation:
    """Activate a new key, and encrypt all stored secrets and passwords with it.

    No key is ever deleted, so every value stays readable if this is interrupted.

    Raises:
        NotReady: the key did not reach a majority of the nodes.
    """
    keyring, proposer = node.keyring, node.gate.proposer
    await proposer.propose(RotateEncryptionKey(key=await keyring.add_key()), actor, request_id)
    batches: list[dict[str, str]] = []
    unreadable, size = [], 0
    for name, text, label in _ciphertexts(node.view):
        try:
            renewed = keyring.reencrypt(text, label)
        except KeyringError:
            unreadable.append(name)
            continue
        if size >= len(batches) * BATCH_BYTES:
            batches.append({})
        batches[-1][ciphertext_digest(text)] = renewed
        size += len(renewed)
    for values in batches:
        await proposer.propose(ReencryptValues(values=values), actor, new_request_id())
    return {
        "key": node.view.active_key(),
        "reencrypted": sum(map(len, batches)),
        "unreadable": [*dict.fromkeys(unreadable)],
    }


def _ciphertexts(view: View) -> Iterator[tuple[str, str, str]]:
    """Yield each stored ciphertext, between its name for users and the label that opens it."""
    for resource in view.resources():
        for field, text in ciphertexts_of(resource).items():
            label = f"{resource.key}.{field}"
            yield label, text, label
    for job in view.live_versions():
        for text in job.spec.sealed.values():
            yield f"job/{job.namespace}/{job.name}", text, LABEL
