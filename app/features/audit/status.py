"""Determines whether the audit log of the whole cluster passes verification."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from engine.core.clock import rfc3339
from engine.proof.head import AuditHead
from engine.proof.record import count_records
from engine.state.messages.audit import AuditCheck

GRACE_MS: Final = 60_000
"""Milliseconds that a node may take to compare its audit log with a new signature."""


class AuditStatus(NamedTuple):
    """Whether the audit log passes verification (None if unknown), with the reason."""

    verified: bool | None
    reason: str


def cluster_status(
    alarms: Sequence[str],
    checks: Mapping[str, AuditCheck | None],
    node_count: int,
    head: AuditHead | None,
    now_ms: int,
    unproven: int,
) -> AuditStatus:
    """Combine the audit checks of all nodes into the cluster's verification status.

    Args:
        alarms: the unresolved alarms of all nodes.
        checks: the latest check of each known node; None if it has made none.
        node_count: the number of nodes in the cluster.
        head: the latest signed tree head.
        now_ms: the current time.
        unproven: the number of blanked records that an erasure by an earlier release did not list.
    """
    if alarms:
        return AuditStatus(False, "; ".join(alarms))
    done = {node: check for node, check in sorted(checks.items()) if check}
    if problems := [f"on {node}, {check.problem}" for node, check in done.items() if check.problem]:
        return AuditStatus(False, f"the audit log does not verify: {'; '.join(problems)}")
    if head is None:
        return AuditStatus(None, "nothing is signed yet")
    when = rfc3339(head.at_ms * 1000)
    current = [node for node, check in done.items() if check.size >= head.size]
    waited_for = done if now_ms - head.at_ms < GRACE_MS and current else current
    if len(waited_for) < node_count:
        late = ", ".join(sorted(checks.keys() - set(waited_for))) or "a member"
        return AuditStatus(
            None,
            f"{late} has not compared its audit log with the signature of {when}: it may be down, "
            "catching up, still checking, or waiting for all nodes to be upgraded",
        )
    if unproven:
        from engine.proof.amendments import ACCEPT_ERASURES_HINT  # rarely used

        return AuditStatus(
            None,
            f"{count_records(unproven)} cannot be verified, because an erasure by an earlier "
            "release did not list what it blanked; chronosctl access audit verify names the "
            f"records: {ACCEPT_ERASURES_HINT}",
        )
    return AuditStatus(
        True,
        f"the signature of {when} matches {count_records(head.size)} on {', '.join(current)}",
    )
