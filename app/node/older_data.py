"""Protects the data of releases without cluster IDs from a first start with the wrong peers."""

from __future__ import annotations

from app.config.node import Config
from app.node.ports import is_listening
from engine.raft.membership import MembershipError
from engine.raft.pysync.bootstrap import replay_log
from engine.raft.replica import Replica
from engine.state.migrations.releases import predates_cluster_ids


def check_older_data(config: Config) -> None:
    """Compare the configured peers with the nodes that registered in a log without members.

    Raises:
        MembershipError: a member would found a second cluster, or empty peers could outvote a
            single node.
    """
    cluster, raft = config.cluster, config.cluster.raft
    replica = Replica(watermark=lambda: 0, on_gap=lambda *_: None)
    replay_log(cluster.data_dir / "raft", replica)
    nodes = replica.view.nodes()
    addresses = {node.raft_address for node in nodes}
    is_outvoted = 2 * len(set(raft.peers) - addresses) > len(raft.peers) + 1
    is_older = any(map(predates_cluster_ids, nodes))
    if is_older and is_outvoted and replica.view.count_jobs()[0]:
        raise MembershipError(
            f"{cluster.data_dir} has an older release's data that its peers do not have; start "
            "it once without the new ones in cluster.raft.peers, and then add them"
        )
    if raft.peers or len(addresses) <= 1:
        return
    # The log also lists nodes that were removed or renamed, but those neither run nor led last.
    others = sorted(addresses - {raft.address})
    if replica.view.leader_node != cluster.node_id or any(map(is_listening, others)):
        raise MembershipError(
            f"{cluster.data_dir} belongs to a cluster with the nodes {', '.join(others)}; start it "
            "with its former settings, including cluster.raft.peers. If those nodes are lost or "
            "were removed, run chronos recover"
        )
