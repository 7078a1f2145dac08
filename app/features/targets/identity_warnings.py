"""Warns when a job, connection or vault is saved that may not use the node's cloud identity.

It is saved all the same, because the setting can change and can differ between nodes.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from app.node.context import NodeContext
from app.writes.policies import add_warning
from engine.dispatch.secrets.substitution import namespaces_using
from engine.model.credentials.vault import NODE_AUTH
from engine.model.jobs.job import JobSpec
from engine.model.kinds import ValidatedResource
from engine.model.resource import CONNECTION, VAULT


def setup(node: NodeContext) -> None:
    identity = node.config.dispatcher.node_identity.policy()

    def warn(kind: str, subject: tuple[str, str], namespaces: Collection[str]) -> None:
        if reason := identity.refusal(namespaces):
            add_warning(kind, subject, "", f"the {kind} {subject[1]} will not work: {reason}")

    def check_jobs(jobs: Sequence[tuple[JobSpec, bool]]) -> None:
        for spec, _ in jobs:
            name = spec.connection
            connection = node.view.resource(f"{CONNECTION}/{name}") if name else None
            if connection is not None and connection.body.get("node_identity"):
                warn("job", (spec.namespace, spec.name), namespaces_using(name, spec.namespace))

    async def check_resources(documents: Sequence[ValidatedResource]) -> None:
        for document in documents:
            subject, body = (document.namespace, document.name), document.body
            if document.kind == CONNECTION and body.get("node_identity"):
                warn(CONNECTION, subject, (document.namespace,))
            elif document.kind == VAULT and body.get("auth") == NODE_AUTH:
                warn(VAULT, subject, body.get("namespaces") or ("*",))

    node.hooks.job_checks.append(check_jobs)
    node.hooks.resource_checks.append(check_resources)
