"""API models for the audit log (who did what, to what, from where) and its proofs."""

from __future__ import annotations

from typing import Any

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class AuditChange(ResponseModel):
    """A field that an audited command changed. Secrets are redacted."""

    of: str
    """The job or resource that the field belongs to, such as default/backup."""
    field: str
    before: Any
    after: Any


class AuditRecord(ResponseModel):
    """An audit log record of a change, a refused request or a read."""

    id: str
    """Position of the record in the log."""
    timestamp: str
    user_id: str
    """The user who acted, or their pseudonym if their personal data was erased."""
    person: str
    """The pseudonym that represents the user in audit proofs."""
    ip_address: str
    action: str
    resource: str
    resource_name: str
    """Name of the affected resource. For a job, this is its latest name."""
    namespace: str
    """Namespace of the action. Empty if it did not concern exactly one namespace."""
    success: bool
    error: str
    """Why the request was refused."""
    times: int
    """Number of identical events that this record represents."""
    changes: list[AuditChange]
    details: dict[str, Any]


class AuditRecords(ResponseModel):
    """A page of audit records, newest first."""

    records: list[AuditRecord]
    total: int
    next_cursor: str | None


class SignedHead(ResponseModel):
    """The Merkle tree root of the first `size` audit records, signed by the cluster.

    Hashes, keys and signatures are hexadecimal.
    """

    size: int
    root: str
    signed_at: str
    key: str
    """The Ed25519 public key that verifies the signature."""
    fingerprint: str
    signature: str
    """Signature over a TreeHeadSignature structure, as defined in RFC 6962."""


class AuditState(ResponseModel):
    """The number of audit records on this node, and the latest signed tree head."""

    size: int
    root: str
    head: SignedHead | None


class InclusionProof(ResponseModel):
    """Proof that an audit record is in the Merkle tree of the first `size` records.

    Hashes are hexadecimal.
    """

    id: str
    number: int
    """Zero-based index of the record in the tree."""
    size: int
    leaf: str
    path: list[str]
    root: str


class ConsistencyProof(ResponseModel):
    """Proof that the audit tree of `size` records extends the tree of `before` records."""

    before: int
    size: int
    path: list[str]
    old_root: str
    root: str


class ChosenRuns(ApiModel):
    """The runs whose output is changed: those that `runs`, `jobs` or `namespaces` names."""

    runs: list[str] = Field(default_factory=list)
    """IDs of runs. A workflow run includes its steps."""
    jobs: list[str] = Field(default_factory=list)
    """Jobs, by ID or as namespace/name."""
    namespaces: list[str] = Field(default_factory=list)
    """Namespaces, by name or as a pattern such as pay-* or *."""
    since: str = ""
    """Only runs that started at or after this time (RFC 3339)."""
    until: str = ""
    """Only runs that started before this time (RFC 3339)."""
    dry_run: bool = False
    """Change nothing, and only report what would change."""


class ChangedJob(ResponseModel):
    """The runs of one job whose output contains the text."""

    job: str
    runs: int
    logs: int
    example: str
    """One of the lines, as it reads after the change."""


class UnsearchableFile(ResponseModel):
    """A stored file that may contain the text, because not all of it can be read."""

    run: str
    job: str
    name: str
    reason: str
    deleted: bool
    """Whether the file is deleted. A redaction deletes it, and an erasure keeps it."""


class OutputChanges(ResponseModel):
    """The changes to the logs, responses, causes and outputs of the chosen runs."""

    runs: int
    """Number of runs in which the text was found and is replaced."""
    jobs: list[ChangedJob]
    unread_logs: int
    """Number of logs that this node lacks or had no time to read. Every copy is changed too."""
    unsearchable_files: list[UnsearchableFile]
    held_runs: int
    """Number of runs that may contain the text, and that a legal hold keeps unchanged."""
    unfinished_runs: int
    """Number of runs that were not searched, because they or their workflow have not ended. A
    redaction leaves them out, and an erasure changes them when they end."""


class UnchangedNamespace(ResponseModel):
    """A namespace that an erasure leaves unchanged, since the person had no part in it."""

    namespace: str
    runs: int
    """Number of runs whose output contains the name as a word."""
    held_runs: int
    """How many of those are under a legal hold."""
    unread_logs: int
    """Number of logs that this node lacks or had no time to read, which may contain the name."""


class ErasedOutput(OutputChanges):
    """An erasure's changes to the output of runs. `jobs` needs `execution:read`."""

    other_namespaces: list[UnchangedNamespace]
    """The namespaces in which the name stays. To erase it there too, give them as `namespaces`."""


class RedactText(ChosenRuns):
    """A request to replace a text with *** in the output of chosen runs."""

    text: str
    """The text, such as a leaked password. It is stored only in encrypted form."""


class RedactedFolderFile(ResponseModel):
    """A file in a job's working folder that contains the text, or cannot be searched."""

    job: str
    name: str
    """The file's path. It is empty if the whole folder cannot be read."""
    unsearchable_because: str
    """Why not all of it can be read. It is empty if the text was found."""
    kept_because: str
    """Why the file stays. It is empty if the file is deleted."""


class TextRedacted(ResponseModel):
    """The result of a redaction, or its preview."""

    output: OutputChanges
    folder_files: list[RedactedFolderFile]
    remains: list[str]
    """Locations where the text may still appear."""


class ErasePerson(ChosenRuns):
    """A request to erase a person's identity from the audit log and the output of runs."""

    person: str
    """The person's name, as it appears in the audit log."""


class PersonErased(ResponseModel):
    """The result of erasing a person's identity from the audit log."""

    person: str
    """The pseudonym that replaces the person's name, or a placeholder in a preview."""
    matched_records: int
    """Number of audit records that contained the name of the person or of one of their API keys."""
    matched_keys: list[str]
    """The person's deleted API keys, whose names were also erased."""
    remains: list[str]
    """Locations where the person's name may still appear."""
    output: ErasedOutput | None
    """The changes to the output of runs. Null until all nodes are upgraded."""


class AuditVerdict(ResponseModel):
    """The result of verifying the audit log across the whole cluster."""

    verified: bool | None
    """Whether the audit log passed verification. Null if unknown."""
    reason: str
    alarms: list[str]
    """Audit alarms that have not been resolved yet."""


class ResolveAuditAlarm(ApiModel):
    """A request to resolve the open audit alarms, with the reason."""

    reason: str
    """What happened and what was done about it. This is recorded in the audit log."""
    restart_signing: bool = False
    """Discard the earlier signatures and start signing again. Only allowed if no node's audit log
    matches them."""
    accept_old_erasures: bool = False
    """Accept, in their current state, audit records that an erasure in an earlier release
    blanked."""
