"""Namespaces: groups of jobs, with an owner and limits on their use of the cluster."""

from __future__ import annotations

from typing import Annotated, Final, Literal

from pydantic import Field, field_validator

from engine.core import limits
from engine.model.allowed_machines import AllowedMachine
from engine.model.egress import read_rule
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description

Quota = Literal["max_jobs", "max_concurrent_jobs", "max_executions_per_minute", "max_history_bytes"]
JOBS: Final = "max_jobs"
RUNNING: Final = "max_concurrent_jobs"
PER_MINUTE: Final = "max_executions_per_minute"
HISTORY_BYTES: Final = "max_history_bytes"
_QUOTA_MINIMUMS: Final = {JOBS: 0, RUNNING: 1, PER_MINUTE: 1, HISTORY_BYTES: 1_000_000}
_QUOTA_MAX: Final = 10**15


@kind("namespace", plural="namespaces", is_global=True)
class NamespaceSpec(Spec):
    """A group of jobs with an owner and quotas. An undeclared namespace works and has no quotas."""

    title: Annotated[str, Field(max_length=200)] = ""
    """The namespace's display name."""
    description: Description = ""
    owner: Annotated[str, Field(max_length=128)] = ""
    """The team that owns the namespace."""
    labels: Annotated[dict[str, str], Field(max_length=200)] = Field(default_factory=dict)
    """Key-value pairs that describe the namespace."""
    quotas: dict[Quota, int] = Field(default_factory=dict)
    """The namespace's limits: max_jobs, max_concurrent_jobs, max_executions_per_minute and
    max_history_bytes. A quota that is not set is unlimited."""
    weight: Annotated[float, Field(ge=0.01, le=100)] = 1.0
    """The namespace's relative share of dispatch capacity when there is not enough for all."""
    allowed_hosts: Annotated[tuple[str, ...], Field(max_length=limits.EGRESS_RULES.maximum)] = ()
    """The hosts that the namespace's jobs, channels and connections may call, such as
    api.example.com, *.example.com, 10.0.0.1:8443 or 10.0.0.0/8. If empty, all hosts are allowed."""
    denied_hosts: Annotated[tuple[str, ...], Field(max_length=limits.EGRESS_RULES.maximum)] = ()
    """The hosts that the namespace may never call, even if allowed_hosts includes them."""
    allowed_machines: Annotated[
        tuple[AllowedMachine, ...], Field(max_length=limits.LIST_ITEMS.maximum)
    ] = ()
    """The machines, users and modes that the namespace's commands may use. A command must match
    one entry. If empty, it may use all of them, including the nodes."""

    @field_validator("allowed_hosts", "denied_hosts")
    @classmethod
    def _are_hosts(cls, hosts: tuple[str, ...]) -> tuple[str, ...]:
        for text in hosts:
            read_rule(text)
        return hosts

    @field_validator("quotas")
    @classmethod
    def _are_usable(cls, quotas: dict[Quota, int]) -> dict[Quota, int]:
        for name, most in quotas.items():
            if not _QUOTA_MINIMUMS[name] <= most <= _QUOTA_MAX:
                raise ValueError(
                    f"{name} must be at least {_QUOTA_MINIMUMS[name]:,}; "
                    "to run nothing, pause the namespace"
                )
        return quotas
