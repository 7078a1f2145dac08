"""The audit: who did what, to what, from where; and its proof."""

from __future__ import annotations

from typing import Any

from pydantic import Field

from app.api.schemas.envelope import Shape


class AuditChange(Shape):
    """A field that a command changed; secrets are hidden."""

    of: str = Field(description="What it belongs to, such as default/backup.")
    field: str
    before: Any
    after: Any


class AuditRecord(Shape):
    """Something that was done, refused or read."""

    id: str = Field(description="Its place in the log.")
    timestamp: str
    user_id: str = Field(description="Who; once they are erased, what stands for them.")
    person: str = Field(description="What stands for them in the proof.")
    ip_address: str
    action: str
    resource: str
    resource_name: str = Field(description="Of a job, its latest name.")
    namespace: str = Field(description="Empty where it was not about one alone.")
    success: bool
    error: str = Field(description="Why it was refused.")
    times: int = Field(description="How often, where equal ones were counted.")
    changes: list[AuditChange]
    details: dict[str, Any]


class AuditRecords(Shape):
    """Records, the latest first."""

    records: list[AuditRecord]
    total: int
    next_cursor: str | None


class SignedHead(Shape):
    """The root over the first `size` records, signed by the cluster; all in hexadecimal."""

    size: int
    root: str
    signed_at: str
    key: str = Field(description="The public Ed25519 key.")
    fingerprint: str
    signature: str = Field(description="Of a TreeHeadSignature as in RFC 6962.")


class AuditState(Shape):
    """How many records this node has, and what was signed of them last."""

    size: int
    root: str
    head: SignedHead | None


class InclusionProof(Shape):
    """That a record stands in the tree of the first `size`; hashes in hexadecimal."""

    id: str
    number: int = Field(description="From 0.")
    size: int
    leaf: str
    path: list[str]
    root: str


class ConsistencyProof(Shape):
    """That the tree of the first `size` records begins with that of the first `before`."""

    before: int
    size: int
    path: list[str]
    old_root: str
    root: str


class ErasePerson(Shape):
    """Whom to forget."""

    person: str = Field(description="The name, as the audit shows it.")


class PersonErased(Shape):
    """The result of an erasure."""

    person: str = Field(description="The pseudonym that replaces the name.")
    matched_records: int = Field(description="How many audit records had the name or a key's.")
    matched_keys: list[str] = Field(description="The person's deleted API keys, erased too.")
    remains: list[str] = Field(description="Where the name may still be found.")


class AuditVerdict(Shape):
    """Whether the audit log of the whole cluster verifies."""

    verified: bool | None = Field(description="Null if that is not known.")
    reason: str
    alarms: list[str] = Field(description="The alarms that nobody has resolved yet.")


class ResolveAuditAlarm(Shape):
    """Why the alarms are closed."""

    reason: str = Field(description="What happened and what was done; kept in the audit log.")
    restart_signing: bool = Field(
        default=False,
        description="Give up the earlier signatures. Only allowed if no node's log matches them.",
    )
    accept_old_erasures: bool = Field(
        default=False,
        description="Accept the records that erasures by an earlier release blanked as they are.",
    )
