"""Decides who may use the cloud identity of the machine that a node runs on."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Final, NamedTuple

from engine.model.credentials.hosts import host_port_of
from engine.model.egress import EgressPolicy

type RulesOf = Callable[[str], EgressPolicy | None]

STRICT_SETTING: Final = "dispatcher.node_identity.strict"
_METADATA_SERVERS: Final = (
    "169.254.169.0/24",  # AWS, Azure, Google Cloud and GKE
    "169.254.170.0/24",  # ECS and EKS Pod Identity
    "168.63.129.16",  # Azure's WireServer
    *("fd00:ec2::/64", "fd20:ce::254", "metadata.google.internal"),
)
_METADATA_VARIABLES: Final = (
    *("AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_EC2_METADATA_SERVICE_ENDPOINT"),
    *("AZURE_POD_IDENTITY_AUTHORITY_HOST", "GCE_METADATA_HOST", "IDENTITY_ENDPOINT"),
)
"""The environment variables that direct the vendors' libraries to another metadata server."""


def metadata_servers(environment: Mapping[str, str]) -> tuple[str, ...]:
    """Return the servers that could give out a machine's identity, as egress rules."""
    addresses = filter(None, map(environment.get, _METADATA_VARIABLES))
    urls = (address if "://" in address else f"http://{address}" for address in addresses)
    return *_METADATA_SERVERS, *map(str, filter(None, map(host_port_of, urls)))


class NodeIdentityPolicy(NamedTuple):
    """The restrictions on a node's own AWS, Google or Azure identity.

    Attributes:
        namespaces: those whose connections and vaults may request it. `*` stands for all.
        is_strict: whether such a request is the only way to the identity.
        metadata_servers: the servers that no namespace may call if `is_strict` is set.
    """

    namespaces: tuple[str, ...] = ()
    is_strict: bool = False
    metadata_servers: tuple[str, ...] = ()

    def refusal(self, namespaces: Collection[str]) -> str:
        """Return why not all of these namespaces may request the identity, or "" if they may."""
        refused = sorted(set(namespaces).difference(self.namespaces))
        if not refused or "*" in self.namespaces:
            return ""
        who = "all namespaces" if refused[0] == "*" else f"namespace {refused[0]}"
        return (
            f"this node's cloud identity is not available to {who}; the node's operator can "
            "allow it in the setting dispatcher.node_identity.namespaces"
        )

    def implicit_use_refusal(self, subject: str) -> str:
        """Return why something may not get the identity without requesting it, or "" if it may."""
        if not self.is_strict:
            return ""
        return (
            f"{subject} would use this node's cloud identity, which {STRICT_SETTING} forbids; "
            "give the connection or vault its own credentials, or set node_identity: true on the "
            "connection or auth: node on the vault"
        )

    def restricting(self, rules_of: RulesOf) -> RulesOf:
        """Return a function that gives a namespace's egress rules as they apply on this node."""

        def strict_rules_of(namespace: str) -> EgressPolicy:
            rules = rules_of(namespace) or EgressPolicy(namespace)
            return rules._replace(metadata_servers=self.metadata_servers)

        return strict_rules_of if self.is_strict else rules_of
