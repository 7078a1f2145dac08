"""Settings sections for the cluster, listeners, scheduler, dispatcher and history."""

from __future__ import annotations

import os
import ssl
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Final, Literal

from pydantic import (
    AfterValidator,
    ByteSize,
    Field,
    ValidationInfo,
    field_validator,
    model_validator,
)

from app.config.data_home import default_data_dir
from app.config.section import Section
from app.config.setting_sources import with_secret
from app.config.values import (
    Address,
    Addresses,
    Certificates,
    Days,
    Duration,
    Modes,
    Names,
    Networks,
    Origins,
    Paths,
    Proxy,
    RateText,
    SenderNames,
    WebAddress,
    is_loopback,
    split_address,
)
from engine.core.certificates import TlsFiles
from engine.core.clock import MINUTE_US, SECOND_US
from engine.core.errors import InvalidDocument
from engine.model.credentials.node_identity import NodeIdentityPolicy, metadata_servers
from engine.model.kinds.retention import check_rule_scope
from engine.timing.zones import find_zone

AwsService = Annotated[str, Field(pattern=r"^([a-z0-9-]+/)?[a-z]+$")]
ConnectionName = Annotated[str, Field(pattern=r"^([\w.-]+/)?[\w.-]+$")]


class ListenerSettings(Section):
    """A server's advertised `address`, and the address to `listen` on if that differs."""

    address: Address
    listen: Address | None = None

    @property
    def bind_address(self) -> str:
        return self.listen or self.address

    @property
    def exposed_address(self) -> str | None:
        """An address at which other machines may reach the server, or None if there is none.

        The advertised address counts even if the server listens on loopback, because a proxy or
        a tunnel then forwards connections to it.
        """
        addresses = (self.bind_address, self.address)
        return next((address for address in addresses if not is_loopback(address)), None)

    @property
    def bind_key(self) -> str:
        """The key that sets `bind_address`, for error messages."""
        return "listen" if self.listen else "address"


def read_peers(path: Path) -> list[str]:
    """Read a file with one Raft address on each line.

    Raises:
        ValueError: the file is unreadable or empty, or has an invalid address.
    """
    try:
        peers = path.read_text(encoding="utf-8").split()
    except OSError as error:
        raise ValueError(f"{path} cannot be read: {error.strerror}") from None
    if not peers:
        raise ValueError(f"{path} is empty; list the Raft addresses of all nodes")
    for peer in peers:
        split_address(peer)
    return peers


class RaftSettings(ListenerSettings):
    """Raft consensus settings.

    `secret` is shared by all nodes; if it is empty, traffic between nodes is not encrypted. While
    `secret` is being rotated node by node, `previous_secret` is accepted too.

    `peers` may include this node's own address, which is ignored, so all nodes can use the same
    list.
    """

    address: Address = "127.0.0.1:7000"
    peers: Addresses = ()
    peers_file: Path | None = None
    secret: str = Field(default="", repr=False)
    secret_file: Path | None = None
    previous_secret: str = Field(default="", repr=False)
    previous_secret_file: Path | None = None
    heartbeat_timeout_us: Duration = Field(default=500_000, alias="heartbeat_timeout", ge=10_000)
    election_timeout_us: Duration = Field(default=SECOND_US, alias="election_timeout", ge=50_000)
    snapshot_interval_us: Duration = Field(
        default=30 * SECOND_US, alias="snapshot_interval", ge=100_000
    )
    snapshot_threshold: int = Field(default=1000, ge=1)

    @field_validator("peers")
    @classmethod
    def _remove_own_address(cls, peers: tuple[str, ...], known: ValidationInfo) -> tuple[str, ...]:
        return tuple(peer for peer in peers if peer != known.data.get("address"))

    @model_validator(mode="before")
    @classmethod
    def _read_files(cls, value: object) -> object:
        if isinstance(value, Mapping) and value.get("peers_file"):
            if "peers" in value:  # takes precedence, as --standby requires
                value = {**value, "peers_file": None}
            else:
                value = {**value, "peers": read_peers(Path(str(value["peers_file"])))}
        return with_secret(with_secret(value, "secret"), "previous_secret")


class ClusterSettings(Section):
    """The node's identity, data directory and cluster membership."""

    node_id: str = Field(default="chronos-1", pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$")
    data_dir: Path = Field(default_factory=default_data_dir)
    memory_limit: ByteSize | None = Field(default=None, ge=256 << 20)
    standby: bool = False
    absence_alarm_us: Duration = Field(default=MINUTE_US, alias="absence_alarm", ge=SECOND_US)
    stopped_worker_alarm: bool = False
    backup_folders: Paths = ()
    raft: RaftSettings = RaftSettings()


class TlsSettings(Section):
    """The REST API's TLS certificate, and whether clients must present their own."""

    cert_file: Path | None = None
    key_file: Path | None = None
    client_ca_file: Path | None = None
    client_auth: Literal["none", "optional", "required"] = "none"

    @property
    def files(self) -> TlsFiles | None:
        """The certificate files for the listener, or None if it uses plain HTTP."""
        if self.cert_file is None or self.key_file is None:
            return None
        return TlsFiles(
            self.cert_file, self.key_file, self.client_ca_file, _VERIFY_MODES[self.client_auth]
        )


_VERIFY_MODES: Final = {
    "none": ssl.CERT_NONE,
    "optional": ssl.CERT_OPTIONAL,
    "required": ssl.CERT_REQUIRED,
}


class LimitSettings(Section):
    """Cluster-wide API rate limits. A limit of `600/m` allows a burst of 600 requests."""

    per_address: RateText = "60000/m"
    per_caller: RateText = "60000/m"
    events_per_caller: RateText = "off"


class HttpServerSettings(ListenerSettings):
    """The REST API's addresses, TLS, rate limits, allowed origins and timeouts."""

    address: Address = "127.0.0.1:8080"
    tls: TlsSettings = TlsSettings()
    limits: LimitSettings = LimitSettings()
    trusted_proxies: Networks = ("127.0.0.1", "::1")
    cors_origins: Origins = ()
    event_origins: SenderNames = ()
    read_timeout_us: Duration = Field(default=30 * SECOND_US, alias="read_timeout", ge=1000)
    write_timeout_us: Duration = Field(default=30 * SECOND_US, alias="write_timeout", ge=1000)

    def url(self, address: str = "") -> str:
        """Return the URL of an address (by default, this listener's) with the API's scheme."""
        return f"{'https' if self.tls.files else 'http'}://{address or self.address}"


class KedaSettings(Section):
    """The listener that KEDA queries for worker counts. It is off unless `address` is set."""

    address: Address | None = None


class ServerSettings(Section):
    """The node's network listeners.

    `eventbridge` maps AWS services, such as `sqs` or `eu-west-1/sqs`, to connection names. If it
    has any entry, the node also serves EventBridge Scheduler clients.
    """

    http: HttpServerSettings = HttpServerSettings()
    keda: KedaSettings = KedaSettings()
    eventbridge: dict[AwsService, ConnectionName] = Field(default_factory=dict)


class RetryPolicySettings(Section):
    """The default retry policy for jobs that do not define their own."""

    max_attempts: int = Field(default=3, ge=1, le=100)
    initial_interval_us: Duration = Field(default=SECOND_US, alias="initial_interval", ge=0)
    max_interval_us: Duration = Field(default=MINUTE_US, alias="max_interval", ge=0)
    multiplier: float = Field(default=2.0, ge=1.0, le=10.0)


def _checked_zone(name: str) -> str:
    try:
        find_zone(name or "UTC")
    except InvalidDocument as error:
        raise ValueError(f"{error.problems[0].reason}; {error.problems[0].hint}") from None
    return name


class SchedulerSettings(Section):
    """Scheduler settings: the tick interval, job defaults and watched folders."""

    tick_interval_us: Duration = Field(
        default=SECOND_US, alias="tick_interval", ge=10_000, le=MINUTE_US
    )
    execution_timeout_us: Duration = Field(
        default=5 * MINUTE_US, alias="execution_timeout", ge=1000
    )
    wait_alarm_us: Duration = Field(default=15 * MINUTE_US, alias="wait_alarm", ge=0)
    missed_run_policy: Literal["ignore", "execute_one", "execute_all"] = "execute_one"
    default_retry_policy: RetryPolicySettings = RetryPolicySettings()
    timezone: Annotated[str, AfterValidator(_checked_zone)] = ""
    watched_folders: Paths = ()
    namespace_folders: dict[str, Paths] = Field(default_factory=dict)


class HttpDispatchSettings(Section):
    """Settings of the HTTP client that calls the targets of jobs."""

    timeout_us: Duration = Field(default=30 * SECOND_US, alias="timeout", ge=1000)
    max_idle_conns: int = Field(default=100, ge=0, le=100_000)
    idle_conn_timeout_us: Duration = Field(default=90 * SECOND_US, alias="idle_conn_timeout", ge=0)
    ca_file: Certificates = None
    cert_file: Certificates = None
    key_file: Path | None = None
    google_identity: WebAddress = ""
    azure_identity: WebAddress = ""
    proxy: Proxy = Field(default="", repr=False)
    no_proxy: str = ""
    follow_redirects: bool = False


class ConcurrencySettings(Section):
    """Limits on concurrent runs, for this node as a whole and for each job."""

    max_concurrent_jobs: int = Field(default=1000, ge=1, le=100_000)
    per_job_limit: int = Field(default=0, ge=0, le=100_000)


class LocalSecretSettings(Section):
    """Allowlist of this node's environment variables and files that jobs may read.

    Jobs refer to them as `${env:NAME}` and `${file:/path}`.
    """

    env: Names = ()
    files: Paths = ()


class NodeIdentitySettings(Section):
    """The namespaces that may use this node's own AWS, Google or Azure identity. `*` means all.

    `strict` closes the ways to the identity that this list does not cover.
    """

    namespaces: Names = ()
    strict: bool = True

    def policy(self) -> NodeIdentityPolicy:
        """Return the restrictions that these settings describe."""
        servers = metadata_servers(os.environ) if self.strict else ()
        return NodeIdentityPolicy(self.namespaces, self.strict, servers)


class CommandSettings(Section):
    """The kinds of job commands that this machine runs. None run unless `modes` is set.

    Commands run as the node's own user or as one of `users`; `*` allows any user. During shutdown,
    the node waits up to `drain_timeout` for running commands, and for the attempts leased to it.
    """

    modes: Modes = ()
    users: Names = ()
    drain_timeout_us: Duration = Field(default=5 * MINUTE_US, alias="drain_timeout", ge=0)


class ContainerSettings(Section):
    """The local container engine that runs container jobs. It is off unless `socket` is set.

    Anyone who may use the engine effectively has root access to this machine.
    """

    socket: Path | None = None

    @field_validator("socket")
    @classmethod
    def _is_absolute(cls, socket: Path | None) -> Path | None:
        if socket is not None and not socket.is_absolute():
            raise ValueError(f"{socket} is not an absolute path, such as /run/docker.sock")
        return socket


class DispatcherSettings(Section):
    """Settings for executing runs: commands, containers, secrets, HTTP and concurrency."""

    commands: CommandSettings = CommandSettings()
    containers: ContainerSettings = ContainerSettings()
    secrets: LocalSecretSettings = LocalSecretSettings()
    node_identity: NodeIdentitySettings = NodeIdentitySettings()
    http: HttpDispatchSettings = HttpDispatchSettings()
    concurrency: ConcurrencySettings = ConcurrencySettings()

    @model_validator(mode="after")
    def _check_identity_settings(self) -> DispatcherSettings:
        for name in ("google_identity", "azure_identity"):
            subject = f"remove dispatcher.http.{name}: with it, every namespace"
            if getattr(self.http, name) and (
                reason := self.node_identity.policy().implicit_use_refusal(subject)
            ):
                raise ValueError(reason)
        return self

    @property
    def runs_commands(self) -> bool:
        """Whether jobs can run commands or containers on this node's machine."""
        return bool(self.commands.modes or self.containers.socket)


class PrometheusSettings(Section):
    """The Prometheus scrape endpoint."""

    enabled: bool = True
    path: str = Field(default="/metrics", pattern=r"^/[A-Za-z0-9._/-]+$")
    public: bool = False
    jobs_max: int = Field(default=1000, ge=0, le=10_000)


class RetentionRuleSettings(Section):
    """The retention period for the runs of one namespace or one job."""

    namespace: str = ""
    job: str = ""
    keep_days: Days = Field(alias="keep")

    @model_validator(mode="after")
    def _check_scope(self) -> RetentionRuleSettings:
        check_rule_scope(self.namespace, self.job)
        return self


class RetentionSettings(Section):
    """How long runs are retained. The first matching rule applies; `keep` is the default."""

    keep_days: Days = Field(default=None, alias="keep")
    incidents_days: Days = Field(default=None, alias="incidents")
    rules: tuple[RetentionRuleSettings, ...] = ()
    archive: Path | None = None


class RunLogSettings(Section):
    """Limits for the logs of runs: for the text of one log, and for all compressed files."""

    size_max: ByteSize = Field(default=ByteSize(10 << 30), ge=1 << 20)
    disk_max: ByteSize = Field(default=ByteSize(20 << 30), ge=1 << 20)


class HistorySettings(Section):
    """Settings for this node's run history."""

    retention: RetentionSettings = RetentionSettings()
    logs: RunLogSettings = RunLogSettings()


class AnalyticsSettings(Section):
    """Settings for the leader's background analysis of job runs."""

    enabled: bool = True
    interval_us: Duration = Field(default=30 * SECOND_US, alias="interval", ge=SECOND_US)
    training_us: Duration = Field(default=6 * 3600 * SECOND_US, alias="training", ge=60 * SECOND_US)


class MetricsSettings(Section):
    """Settings for exporting metrics."""

    prometheus: PrometheusSettings = PrometheusSettings()


class LoggingSettings(Section):
    """The log level, format and destination. `output` is stdout, stderr or a file path."""

    level: Literal["debug", "info", "warning", "error"] = "info"
    format: Literal["json", "text"] = "json"
    output: str = "stdout"


class NotificationSettings(Section):
    """URLs for incident notifications and for an external health monitor.

    `console_url` is the base of the links in notifications. `api_url` is where recipients reach
    this API to respond without an API key. `watcher_url` is called every minute while the cluster
    can schedule jobs.
    """

    console_url: WebAddress = ""
    api_url: WebAddress = ""
    watcher_url: WebAddress = ""
