"""Chooses the chains of one cluster and its predecessors from those in a backup location."""

from __future__ import annotations

from app.features.backups.ownership import OWNER_FILE
from app.features.backups.pieces import Chain, Identity, NotInBackup, chains_of
from app.features.backups.storage import Storage
from engine.core.clock import rfc3339
from engine.raft.membership import Membership


def writer_of(storage: Storage, chain: Chain) -> Membership:
    """Return the cluster that wrote a chain. It is empty for a chain of an older release."""
    return storage.read_identity(f"{chain.name}/{Identity(chain.log_id).name}")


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
        is_same_log = bool(later.log_id) and later.log_id == earlier.log_id
        return is_same_log or earlier.last_us <= later.states[0].at_us

    newest = [chain for chain in chains if not any(continues(other, chain) for other in chains)]
    owner = storage.read_identity(OWNER_FILE).cluster_id if len(newest) > 1 else ""
    owned = [chain for chain in newest if owner and writers[chain.name].cluster_id == owner]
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
