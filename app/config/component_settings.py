"""Converts the node's configuration into the settings objects of each component."""

from __future__ import annotations

import hashlib
import hmac
from pathlib import Path

from analytics.reports.registry import kinds
from app.config.machine import allowed_commands, local_timezone
from app.config.node import Config
from engine.core.version import LEVEL, VERSION
from engine.dispatch.commands.order import CommandSettings
from engine.dispatch.commands.orphans import lock_file_in
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.http.outbound import HttpSettings
from engine.history.retention.policy import Retention, Rule
from engine.logs.store import LogStore
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.job import MissedRunPolicy, RetryPolicy
from engine.raft.pysync.node import RaftConfig
from engine.state.messages.cluster import RegisterNode


def raft_config(config: Config) -> RaftConfig:
    """Return the settings for this node's Raft instance."""
    raft = config.cluster.raft
    return RaftConfig(
        address=raft.address,
        listen=raft.bind_address,
        name=config.cluster.node_id,
        peers=raft.peers,
        is_standby=config.cluster.standby,
        data_dir=config.cluster.data_dir / "raft",
        secret=raft.secret,
        previous_secret=raft.previous_secret,
        trusted_uids=config.auth.trusted_uids(),
        trusts_everyone=config.auth.trusts_everyone,
        heartbeat_timeout_us=raft.heartbeat_timeout_us,
        election_timeout_us=raft.election_timeout_us,
        snapshot_interval_us=raft.snapshot_interval_us,
        snapshot_threshold=raft.snapshot_threshold,
    )


def _built_in_reports() -> list[str]:
    """Return the names of the built-in reports and saved queries."""
    data = Path(__file__).parents[2] / "data"
    return [
        path.stem
        for name in ("reports", "queries")
        for path in sorted((data / name).glob("*.yaml"))
    ]


def retention(config: Config) -> Retention:
    """Return the retention policy for run history and incidents."""
    settings = config.history.retention
    return Retention(
        days=settings.keep_days,
        incident_days=settings.incidents_days,
        rules=tuple(
            Rule(days=rule.keep_days, namespace=rule.namespace, job=rule.job)
            for rule in settings.rules
        ),
        archive=settings.archive,
    )


def worker_limits(
    config: Config, connections_max: int, logs: LogStore | None = None
) -> WorkerLimits:
    """Return the dispatch worker's limits, given at most `connections_max` connections."""
    concurrency, http = config.dispatcher.concurrency, config.dispatcher.http
    return WorkerLimits(
        in_flight_max=min(concurrency.max_concurrent_jobs, connections_max),
        per_job_max=concurrency.per_job_limit,
        connect_us_max=http.timeout_us,
        idle_connections_max=http.max_idle_conns,
        idle_connection_us_max=http.idle_conn_timeout_us,
        ca_file=http.ca_file,
        proxy=http.proxy,
        no_proxy=http.no_proxy,
        logs=logs,
    )


def http_settings(config: Config) -> HttpSettings:
    """Return the proxy, TLS and identity settings that apply to all HTTP targets."""
    http = config.dispatcher.http
    return HttpSettings(
        proxy=http.proxy,
        no_proxy=http.no_proxy,
        ca_file=http.ca_file,
        cert_file=http.cert_file,
        key_file=http.key_file,
        google_identity=http.google_identity,
        azure_identity=http.azure_identity,
        follows_redirects=http.follow_redirects,
    )


def command_settings(config: Config) -> CommandSettings:
    """Return which commands this node may run, and the files that sandboxes must hide."""
    private_paths = [
        config.cluster.data_dir,
        *config.files,
        *(file for section in config.sections.values() for file in section.secret_files()),
        *config.dispatcher.secrets.files,
    ]
    allowed = config.dispatcher.commands
    return CommandSettings(
        modes=allowed.modes,
        users=allowed.users,
        own=tuple(str(path.absolute()) for path in private_paths),
        lock_file=lock_file_in(config.cluster.data_dir),
    )


def job_defaults(config: Config) -> Defaults:
    """Return the default values for fields that a job definition leaves out."""
    scheduler, policy = config.scheduler, config.scheduler.default_retry_policy
    return Defaults(
        machine=allowed_commands(
            config.dispatcher.commands.modes, config.dispatcher.commands.users
        ),
        timeout_us=scheduler.execution_timeout_us,
        timezone=scheduler.timezone,
        missed_run_policy=MissedRunPolicy(scheduler.missed_run_policy),
        retry_policy=RetryPolicy(
            max_attempts=policy.max_attempts,
            initial_interval_us=policy.initial_interval_us,
            max_interval_us=policy.max_interval_us,
            multiplier=policy.multiplier,
        ),
        report_kinds=(*_built_in_reports(), *kinds.names()),
    )


def registration(config: Config) -> RegisterNode:
    """Return this node's registration: its addresses, version and log format level."""
    return RegisterNode(
        node=config.cluster.node_id,
        raft_address=config.cluster.raft.address,
        http_address=config.server.http.address,
        version=VERSION,
        level=LEVEL,
        timezone=local_timezone(),
    )


def peer_tokens(*secrets: str) -> tuple[str, ...]:
    """Return the tokens that authenticate nodes to each other, one for each Raft secret."""
    return tuple(
        hmac.new(secret.encode(), b"chronos history", hashlib.sha256).hexdigest()
        for secret in secrets
    )
