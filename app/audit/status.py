"""Whether the audit log of the whole cluster verifies."""

from __future__ import annotations

from typing import NamedTuple, Protocol


class AuditStatus(NamedTuple):
    """Whether the audit log verifies, or None if that is not known, and why."""

    verified: bool | None
    reason: str


class _Keeper(Protocol):
    def status(self) -> AuditStatus: ...


class _Services(Protocol):
    @property
    def audit_keeper(self) -> _Keeper: ...


def audit_status(services: _Services) -> AuditStatus:
    """Check this node's log and combine the result with those of the others. Blocks."""
    return services.audit_keeper.status()
