"""Compliance checks of the cluster's redundancy, clocks and alarms."""

from __future__ import annotations

from collections import Counter

from app.config.load import is_loopback, split_address
from app.features.compliance.checks import check
from app.features.compliance.findings import Findings
from app.node.services import Services
from engine.core.alarms import AlarmCode


@check("Run three or five nodes on separate machines, and restart those that are down.")
def several_nodes(services: Services, findings: Findings) -> None:
    """Check that a majority of the nodes remains if any one machine fails."""
    nodes = services.node.status()["nodes"]
    addresses = [node["address"] for node in nodes if node.get("connected")]
    hosts = Counter(
        "" if is_loopback(address) else split_address(address)[0] for address in addresses
    )
    remaining = len(addresses) - max(hosts.values(), default=0)
    state = f"Connected nodes: {len(addresses)} of {len(nodes)}. Distinct hosts: {len(hosts)}"
    if remaining > len(nodes) // 2:
        findings.passed(f"{state}. A majority remains if one host fails")
    else:
        findings.failed(f"{state}. The cluster stops if one host fails")


@check("Synchronize all nodes with one time source, for example with chrony.")
def clocks_agree(services: Services, findings: Findings) -> None:
    """Check that the clocks of all nodes have been measured and agree."""
    nodes = services.node.status()["nodes"]
    if len(nodes) < 2:
        findings.manual("A single node has no other clock to compare its own with")
        return
    for node in nodes:
        agrees = node.get("clock_agrees")
        if agrees is None:
            findings.unknown("Nodes whose clocks have not been measured", node["node_id"])
        elif agrees:
            findings.passed("The clocks of all nodes agree", node["node_id"])
        else:
            findings.failed("Nodes whose clocks differ from the cluster's time", node["node_id"])


@check("Resolve the alarms that the Nodes page lists.")
def no_alarm(services: Services, findings: Findings) -> None:
    """Check that this node reports no active alarm."""
    status = services.node.status()
    # `several_nodes` decides how many machines may be absent.
    absences = {
        alarm["message"]
        for alarm in status.get("alarm_details", ())
        if alarm["code"] in (AlarmCode.NODE_UNREACHABLE, AlarmCode.WORKER_LOST)
    }
    if alarms := [alarm for alarm in status["alarms"] if alarm not in absences]:
        findings.failed("Active alarms", *alarms)
    else:
        exception = ", except about absent nodes or workers" if absences else ""
        findings.passed(f"This node reports no alarms{exception}")
