"""Creates the audit log's verifier, and puts legal holds into force."""

from __future__ import annotations

from collections.abc import Iterator

from app.features.audit.holds import LegalHolds
from app.features.audit.verifier import AuditVerifier
from app.node.context import NodeContext
from engine.core.alarms import Alarm
from engine.guard.namespace_set import NamespaceSet
from engine.history.audit.tree import AuditTree
from engine.state.rules.audit import HOLD


def setup(node: NodeContext) -> None:
    holds = node.get(legal_holds)
    node.history.held = holds.held_scope  # the history has not started, so retention has not run
    node.history.held_locally = holds.local_scope
    node.hooks.hold_checks.append(holds.problems)
    node.hooks.resource_fields[HOLD] = lambda resources: [
        {"protection": protection._asdict()} for protection in holds.protection(resources)
    ]


def legal_holds(node: NodeContext) -> LegalHolds:
    return LegalHolds(node.store, node.history)


def audit_tree(node: NodeContext) -> AuditTree:
    return AuditTree(node.history)


def audit_verifier(node: NodeContext) -> AuditVerifier:
    return AuditVerifier(
        node.id,
        node.store,
        node.clock,
        history=node.history,
        tree=node.get(audit_tree),
        keyring=node.keyring,
        epoch=node.epoch,
        node_count=node.view.voter_count,
    )


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    return node.get(audit_verifier).alarms()
