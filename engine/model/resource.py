"""The stored form of resources of any kind, including kinds that this node does not know."""

from __future__ import annotations

from typing import Any, Final

from msgspec import field

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.core.value import Record
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Document

SECRET: Final = "secret"  # the name of a kind
NAMESPACE: Final = "namespace"
SEMAPHORE: Final = "semaphore"
CONNECTION: Final = "connection"
VAULT: Final = "vault"
REPOSITORY: Final = "repository"
BACKUP: Final = "backup"
DEPOT: Final = "depot"
EXPERIMENT: Final = "experiment"
SCALER: Final = "scaler"
BIN: Final = "bin"
PLUGIN: Final = "plugin"
"""The kinds that the state machine itself checks, because jobs refer to or belong to them."""
CLUSTER: Final = "cluster"
CLUSTER_SETTINGS: Final = "cluster.settings"
"""The kind of the one record of cluster-wide settings. It has no document, so is not in `KINDS`."""
BASELINE: Final = "baseline"
REGION: Final = "region"
PLACEMENT: Final = "placement"
FROM_BEFORE_SCOPES: Final = "from_0_1_2"
"""In `Resource.own`, marks an alert rule that was last applied before rules had a scope."""
OVERRIDDEN_DELAYS: Final = "overridden_delays"
"""In `Resource.own`, an alert rule's delays from when the built-in rule did not yield to them."""


def delays_of(rule: Document) -> Document:
    """Return the fields of an alert rule's body that hold alerts back."""
    return {name: rule[name] for name in ("after", "quiet") if name in rule}


def key_of(kind: str, namespace: str, name: str) -> str:
    """Return the key under which a resource is stored."""
    return f"{kind}/{namespace}/{name}"


KEEPS_NAME: Final = "keeps_name"
"""In `Resource.own`, marks a saved query that may be older than the built-in one of its name."""


class Resource(Record, frozen=True, kw_only=True):
    """A stored resource: the user's document without its default values.

    `sealed` holds its encrypted secrets by field, and `refs` the keys of the resources that it
    refers to. `set_by` records who last wrote each field. `version` counts edits, starting at 1.
    Cluster-wide resources have an empty namespace. `own` holds internal data that is in no
    document, such as an API key's hashes.
    """

    kind: str
    namespace: str
    name: str
    body: dict[str, Any]
    sealed: dict[str, str] = field(default_factory=dict)
    refs: tuple[str, ...] = ()
    set_by: dict[str, str] = field(default_factory=dict)
    version: int = 1
    created_us: Instant = 0
    updated_us: Instant = 0
    updated_by: str = ""
    own: dict[str, Any] = field(default_factory=dict)

    @property
    def key(self) -> str:
        """The key under which the resource is stored."""
        return key_of(self.kind, self.namespace, self.name)


def delegated_namespace(resource: Resource) -> str:
    """Return the namespace whose administrators may manage a cluster-wide resource, or "".

    A team, schema or API key belongs to a namespace if it applies only there. A key that names a
    user or a certificate does not, because those are identities in the whole cluster.
    """
    body = resource.body
    if (
        resource.kind not in ("team", "schema", "key")
        or body.get("owner")
        or body.get("certificate")
    ):
        return ""
    names = body.get("namespaces", ())
    return str(names[0]) if len(names) == 1 and "*" not in names else ""


def as_written(resource: Resource) -> Document:
    """Return a resource as an editable document, without defaults and with secrets redacted."""
    namespace_field = {"namespace": resource.namespace} if resource.namespace else {}
    hidden = dict.fromkeys(resource.sealed, HIDDEN)
    # If the kind uses `name` for a title, the identifier goes in `id`.
    key = "id" if "name" in resource.body else "name"
    return {"kind": resource.kind, key: resource.name, **namespace_field, **hidden, **resource.body}


def document_of(resource: Resource, body: Document, identity: str = "name") -> Document:
    """Return a resource's API document: its identity, fields and edit metadata."""
    namespace_field = {"namespace": resource.namespace} if resource.namespace else {}
    return {
        "kind": resource.kind,
        identity: resource.name,
        **namespace_field,
        **body,
        "version": resource.version,
        "created_at": rfc3339(resource.created_us),
        "updated_at": rfc3339(resource.updated_us),
        "updated_by": resource.updated_by,
        "set_by": dict(resource.set_by),
    }
