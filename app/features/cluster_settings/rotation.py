"""Rotates the Raft secret, and keeps its sealed copy in the membership up to date.

The members first accept the new secret, then use it, and then forget the old one. Each stores a
step before it reports it, and the leader begins the next step only once all have reported. Any two
members therefore always share a secret, however long one of them is down.
"""

from __future__ import annotations

import asyncio
import secrets
from contextlib import suppress
from typing import Any, Final

from msgspec.structs import replace

from app.config.generated import PREVIOUS_SECRET, SECRET, update_generated
from app.features.cluster_settings.record import config_after_restart, settings_reports
from app.node.context import NodeContext
from app.node.node_settings import secret_hash
from app.writes.refused import Refused
from engine.core.errors import NotReady
from engine.raft.membership import Membership, MembershipError

POLL_INTERVAL_S: Final = 1.0
START_ATTEMPTS: Final = 30


def secret_settings(secret: str, other: str | None = None) -> dict[str, str | None]:
    return {SECRET: secret or None, PREVIOUS_SECRET: other}


def check_secret_is_generated(node: NodeContext) -> None:
    """Refuse a rotation that the node's own configuration would undo at its next start."""
    probe = secrets.token_urlsafe()
    raft = config_after_restart(node, secret_settings(probe, probe)).cluster.raft
    if {raft.secret, raft.previous_secret} != {
        probe
    } or not node.replication.raft.membership.sealed_secret:
        raise Refused(
            "CONFLICT",
            f"{node.id} does not use a Raft secret that chronos init generated; rotate it in the "
            f"nodes' configuration, with {PREVIOUS_SECRET}",
        )


class SecretRotation:
    """Takes this node's steps of a rotation and, on the leader, begins the next ones."""

    def __init__(self, node: NodeContext):
        self._node, self._raft = node, node.replication.raft
        self._secrets = node.replication.settings.secrets

    async def start(self) -> None:
        """Begin a rotation on the leader, unless one is in progress."""
        sealed = await self._seal(secrets.token_urlsafe())
        for _ in range(START_ATTEMPTS):
            if (membership := self._raft.membership).rotation:
                return
            await self._change(membership, rotation="accept", sealed_next_secret=sealed)
            await asyncio.sleep(0.1)
        raise NotReady("the rotation was not committed in time; repeat the command")

    async def run(self) -> None:
        keyring = self._node.keyring
        while True:
            membership = self._raft.membership
            sealed = membership.sealed_next_secret or membership.sealed_secret
            if sealed and not keyring.is_missing_key([sealed]):  # which has its own alarm
                secret = keyring.decrypt(sealed, SECRET)
                if membership.rotation:
                    await self._take_step(membership.rotation, secret)
                if self._raft.lease_valid():
                    with suppress(NotReady):  # too few nodes are up, so try again later
                        await self._advance(membership, secret_hash(secret))
            await asyncio.sleep(POLL_INTERVAL_S)

    def waiting_for(self, membership: Membership) -> list[str]:
        """Return the members that have not reported the current step of a rotation."""
        if not membership.rotation:
            return []
        sealed = membership.sealed_next_secret or membership.sealed_secret
        new = secret_hash(self._node.keyring.decrypt(sealed, SECRET))
        done = {
            name
            for name, report in settings_reports(self._node).items()
            if [*report.secrets] == _after_step(membership.rotation, new, *report.secrets)
        }
        return [member.name for member in membership.members if member.name not in done]

    async def _take_step(self, step: str, new: str) -> None:
        node, wanted = self._node, _after_step(step, new, *self._secrets)
        if wanted != self._secrets:
            await asyncio.to_thread(check_secret_is_generated, node)
            await asyncio.to_thread(update_generated, node.data_dir, secret_settings(*wanted))
            node.replication.set_secrets(wanted)

    async def _advance(self, membership: Membership, sealed_hash: str) -> None:
        if self.waiting_for(membership):
            return
        if new := membership.sealed_next_secret:
            await self._change(membership, rotation="use", sealed_secret=new, sealed_next_secret="")
        elif membership.rotation:
            await self._change(
                membership, rotation="forget" if membership.rotation == "use" else ""
            )
        elif self._secrets[0] and (own := secret_hash(self._secrets[0])) != sealed_hash:
            # The operator is rotating it by hand. A restored node must be able to stop a majority.
            in_use = [report.secrets[0] for report in settings_reports(self._node).values()]
            if 2 * in_use.count(own) > len(membership.voters):
                await self._change(membership, sealed_secret=await self._seal(self._secrets[0]))

    async def _seal(self, secret: str) -> str:
        await self._node.keyring.ready()
        return self._node.keyring.seal(secret, SECRET)

    async def _change(self, expected: Membership, **fields: Any) -> None:
        """Try to change the membership, unless it is no longer the expected one."""
        with suppress(MembershipError):  # the cluster's identity is not confirmed yet
            await asyncio.wrap_future(
                self._raft.change_members(
                    lambda now: replace(now, **fields) if now == expected else now
                )
            )


def _after_step(step: str, new: str, *current: str) -> list[str]:
    """Return a node's secrets after a step, starting with the one in use.

    >>> [_after_step(step, "new", "old") for step in ("accept", "use", "forget")]
    [['old', 'new'], ['new', 'old'], ['new']]
    """
    old = [secret for secret in current if secret != new][:1]
    return {"accept": [*old, new], "use": [new, *old], "forget": [new]}[step]
