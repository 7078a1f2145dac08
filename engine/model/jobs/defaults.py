"""The one table of a job's defaults. They follow from what it does, never from how it is written.

The defaults of `JobSpec` are something else: they say what a log entry means if it omits a field.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from msgspec import structs

from engine.core.clock import DAY_US, MINUTE_US
from engine.core.durations import format_duration
from engine.model.jobs.following import lacks_own_schedule
from engine.model.jobs.job import (
    COMMAND,
    COMMAND_PROTOCOLS,
    WORKFLOW,
    Concurrency,
    Document,
    MissedRunPolicy,
    RetryPolicy,
)
from engine.model.machine import Machine

PROGRAM_TIMEOUT_US: Final = DAY_US
PROGRAM_ATTEMPTS: Final = 1
"""A program that has failed may have done a part of its work, so only its owner can allow more."""
PERIOD_DEFAULTS: Final[dict[str, Any]] = {
    "concurrency": Concurrency.QUEUE.value,
    "missed_run_policy": MissedRunPolicy.EXECUTE_ALL.value,
}
"""With `covers` or without a schedule, every fire time gets its run, one after the other."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Defaults:
    """The defaults of jobs that come from a node's settings or from its cluster.

    Attributes:
        timeout_us: that of a request or message.
        retry_policy: that of a request or message. A program has only its intervals.
        timezone: that of a new job, or "" if neither the settings nor a cluster have named one.
        report_kinds: the kinds of reports that a job may request. If empty, any kind is allowed.
        machine: the modes and users of the commands that this node runs itself, if they are known.
    """

    timeout_us: int = 5 * MINUTE_US
    missed_run_policy: MissedRunPolicy = MissedRunPolicy.EXECUTE_ONE
    retry_policy: RetryPolicy = field(default_factory=RetryPolicy)
    timezone: str = ""
    report_kinds: tuple[str, ...] = ()
    machine: Machine | None = None


BUILT_IN: Final = Defaults()


class JobDefaults(NamedTuple):
    """The defaults that differ between jobs."""

    timeout_us: int
    retry_policy: RetryPolicy
    concurrency: Concurrency
    missed_run_policy: MissedRunPolicy
    as_cron: bool

    def to_document(self) -> Document:
        return {
            "timeout": format_duration(self.timeout_us),
            "retry_policy": retry_policy_document(self.retry_policy),
            "concurrency": self.concurrency.value,
            "missed_run_policy": self.missed_run_policy.value,
            "as_cron": self.as_cron,
        }


def defaults_for(
    protocol: str,
    options: Mapping[str, Any],
    settings: Defaults = BUILT_IN,
    *,
    has_periods: bool = False,
) -> JobDefaults:
    """Return the defaults of a job or step, given the protocol and the options of its target.

    >>> [defaults_for(protocol, {}).to_document()["timeout"] for protocol in ("http", "ssh")]
    ['5m', '24h']
    """
    timeout_us, retry_policy = settings.timeout_us, settings.retry_policy
    if protocol in COMMAND_PROTOCOLS:
        timeout_us = PROGRAM_TIMEOUT_US
        retry_policy = structs.replace(retry_policy, max_attempts=PROGRAM_ATTEMPTS)
    elif protocol == WORKFLOW:  # its steps have their own attempts
        timeout_us, retry_policy = PROGRAM_TIMEOUT_US, RetryPolicy(max_attempts=1)
    # Any label other than `host` selects a pool of workers, whose slots the command must wait for.
    labels = options.get("labels")
    uses_pool = isinstance(labels, Mapping) and any(label != "host" for label in labels)
    usual = JobDefaults(
        timeout_us=timeout_us,
        retry_policy=retry_policy,
        concurrency=Concurrency.FORBID,
        missed_run_policy=settings.missed_run_policy,
        as_cron=protocol == COMMAND and not uses_pool,
    )
    if not has_periods:
        return usual
    return usual._replace(
        concurrency=Concurrency(PERIOD_DEFAULTS["concurrency"]),
        missed_run_policy=MissedRunPolicy(PERIOD_DEFAULTS["missed_run_policy"]),
    )


def default_fields(document: Mapping[str, Any], settings: Defaults = BUILT_IN) -> Document:
    """Return the defaults for a job's document in its full form, which need not be valid."""
    dispatch = document.get("dispatch")
    protocol = str(dispatch.get("type")) if isinstance(dispatch, Mapping) else "http"
    options = dispatch.get(protocol) if isinstance(dispatch, Mapping) else None
    has_periods = bool(document.get("covers")) or lacks_own_schedule(document)
    return defaults_for(
        protocol, options if isinstance(options, Mapping) else {}, settings, has_periods=has_periods
    ).to_document()


def retry_policy_document(policy: RetryPolicy) -> Document:
    """Return a retry policy as it is written in a job document."""
    return {
        "max_attempts": policy.max_attempts,
        "initial_interval": format_duration(policy.initial_interval_us),
        "max_interval": format_duration(policy.max_interval_us),
        "multiplier": policy.multiplier,
    }
