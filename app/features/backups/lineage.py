"""Chooses the chains of one cluster and its predecessors from those in a backup location."""

from __future__ import annotations

from typing import Final

from app.features.backups.pieces import Chain, Identity, NotInBackup, chains_of
from app.features.backups.storage import Storage
from engine.core.clock import MINUTE_US, rfc3339
from engine.raft.membership import Membership

HANDOVER_US: Final = 5 * MINUTE_US
"""How long a deposed leader may add to a chain after the next leader has begun another."""


def writer_of(storage: Storage, chain: Chain) -> Membership:
    """Return the cluster that wrote a chain. It is empty for a chain of an older release."""
    return storage.read_json(f"{chain.name}/{Identity(chain.log_id).name}", Membership)


def select_chains(storage: Storage, selected: str = "") -> list[Chain]:
    """Return the selected chain, by default the owner's newest, after those that it continues.

    Raises:
        NotInBackup: there is no such chain, or none is selected and rival clusters wrote some.
    """
    chains = [chain for chain in chains_of(storage.files()) if chain.states]
    if not chains:
        return []
    writers = {chain.name: writer_of(storage, chain) for chain in chains}

    def continues(later: Chain, earlier: Chain) -> bool:
        writer = writers[later.name]
        lineage = ("", writer.cluster_id, *writer.predecessors)
        if later.name <= earlier.name or writers[earlier.name].cluster_id not in lineage:
            return False
        # A clone of a machine has the same log ID, but its chain runs beside the original's.
        overlap_us = HANDOVER_US if later.log_id and later.log_id == earlier.log_id else 0
        return earlier.last_us <= min(later.last_us, later.states[0].at_us + overlap_us)

    newest = [chain for chain in chains if not any(continues(other, chain) for other in chains)]
    owner = storage.owner().cluster_id if len(newest) > 1 else ""
    owned = [chain for chain in newest if owner and writers[chain.name].cluster_id == owner]
    # An older release does not record that it has replaced the owner, as after a rollback.
    owned += [c for c in newest if not c.log_id and any(c.last_us > o.last_us for o in owned)]
    chosen = [chain for chain in chains if chain.name == selected] if selected else owned or newest
    if len(chosen) != 1:
        problem = f"no chain {selected}" if selected else "backups of several clusters"
        choices = " or ".join(
            f"--chain {chain.name} (cluster {writers[chain.name].cluster_id or 'without an ID'}, "
            f"through {rfc3339(chain.last_us)})"
            for chain in newest
        )
        raise NotInBackup(f"this location has {problem}: select {choices}")
    return [chain for chain in chains if continues(chosen[0], chain)] + chosen
