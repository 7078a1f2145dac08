"""The `chronos recover` command, which makes a surviving node a cluster of its own."""

from __future__ import annotations

from typing import Annotated

import typer
from msgspec.structs import replace

from app.cli.serve import ConfigFile, DataDir, report_errors
from app.config.load import Config, load_config
from app.node.datadir import lock_data_dir
from app.node.ports import is_listening
from engine.raft.membership import (
    Membership,
    MembershipError,
    StoredMembership,
    read_membership,
    write_membership,
)


def recover(
    config: ConfigFile = None,
    data_dir: DataDir = None,
    force: Annotated[
        bool, typer.Option("--force", help="Recover even if other nodes accept connections.")
    ] = False,
) -> None:
    """Make a stopped node the only member of a new cluster, after the other nodes were lost.

    It keeps the jobs and history that this node has. Other nodes then join it.
    """
    with report_errors():
        flags = {"cluster": {"data_dir": data_dir}} if data_dir else {}
        settings = load_config(config, flags, opens_data=True)
        cluster_id = _recover(settings, force=force).cluster_id
    typer.echo(
        f"{settings.cluster.data_dir} is now the only node of the new cluster {cluster_id}. "
        "Start it, join the other nodes, and see the alarms in chronosctl cluster status."
    )


def _recover(config: Config, *, force: bool) -> Membership:
    from engine.raft.pysync.bootstrap import has_whole_log  # imports Raft

    data_dir, raft = config.cluster.data_dir, config.cluster.raft
    folder = data_dir / "raft"
    if not folder.is_dir():
        raise MembershipError(f"{data_dir} is not a node's data directory; use --data-dir")
    with lock_data_dir(data_dir):
        if not has_whole_log(folder):
            raise MembershipError(
                f"the node in {data_dir} had not finished copying the cluster's data; recover "
                "another node, or restore a backup"
            )
        stored = read_membership(folder)
        voters = stored.membership.voters or {raft.address, *raft.peers}
        others = sorted(voters - {stored.address or raft.address})
        running = [] if force else [address for address in others if is_listening(address)]
        if running and 2 * (len(running) + 1) > len(voters):
            raise MembershipError(
                f"the cluster may still have a majority, because {', '.join(running)} can be "
                "reached. Start this node normally; or stop those nodes first, or use --force "
                "if they have lost their data"
            )
        known_peers = sorted({*raft.peers, *voters, *stored.membership.known_peers})
        recovered = replace(
            stored.membership.successor(), known_peers=tuple(known_peers), is_recovered=True
        )
        write_membership(folder, StoredMembership(recovered))
    return recovered
