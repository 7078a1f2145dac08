"""What a node, its listeners, its jobs and its history are set to."""

from __future__ import annotations

import ssl
from pathlib import Path
from typing import Annotated, Final, Literal

from pydantic import Field, ValidationInfo, field_validator, model_validator

from app.setting_sources import with_secret
from app.settings.section import Section
from app.settings.values import (
    MINUTE_US,
    SECOND_US,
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
    WebAddress,
)
from engine.core.certificates import Files

AwsService = Annotated[str, Field(pattern=r"^([a-z0-9-]+/)?[a-z]+$")]
ConnectionName = Annotated[str, Field(pattern=r"^([\w.-]+/)?[\w.-]+$")]


class RaftSettings(Section):
    """How the nodes agree. `secret` is shared by all nodes; empty means no encryption.

    `peers` may name this node, too, so that one list fits all; it is left out here.
    While `secret` is being changed node by node, `previous_secret` is understood as well.
    """

    address: Address = "127.0.0.1:7000"
    peers: Addresses = ()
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
    def _are_others(cls, peers: tuple[str, ...], known: ValidationInfo) -> tuple[str, ...]:
        return tuple(peer for peer in peers if peer != known.data.get("address"))

    @model_validator(mode="before")
    @classmethod
    def _read_files(cls, value: object) -> object:
        return with_secret(with_secret(value, "secret"), "previous_secret")


class ClusterSettings(Section):
    """Who this node is and where it keeps its data."""

    node_id: str = Field(default="chronos-1", pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$")
    data_dir: Path = Path("data/var/chronos-1")
    held: bool = False
    backup_folders: Paths = ()
    raft: RaftSettings = RaftSettings()


class TlsSettings(Section):
    """The certificate of the REST API, and whether its callers show one, too."""

    cert_file: Path | None = None
    key_file: Path | None = None
    client_ca_file: Path | None = None
    client_auth: Literal["none", "optional", "required"] = "none"

    @property
    def files(self) -> Files | None:
        """What a listener needs; None where it speaks plain HTTP."""
        if self.cert_file is None or self.key_file is None:
            return None
        return Files(self.cert_file, self.key_file, self.client_ca_file, _ASKS[self.client_auth])


_ASKS: Final = {
    "none": ssl.CERT_NONE,
    "optional": ssl.CERT_OPTIONAL,
    "required": ssl.CERT_REQUIRED,
}


class LimitSettings(Section):
    """How much callers may ask of the whole cluster: a minute's worth at once, of `600/m`."""

    per_address: RateText = "60000/m"
    per_caller: RateText = "60000/m"


class HttpServerSettings(Section):
    """Where the REST API listens, how, and for whom."""

    address: Address = "127.0.0.1:8080"
    tls: TlsSettings = TlsSettings()
    limits: LimitSettings = LimitSettings()
    trusted_proxies: Networks = ("127.0.0.1", "::1")
    cors_origins: Origins = ()
    read_timeout_us: Duration = Field(default=30 * SECOND_US, alias="read_timeout", ge=1000)
    write_timeout_us: Duration = Field(default=30 * SECOND_US, alias="write_timeout", ge=1000)

    def url(self, address: str = "") -> str:
        """The URL of an address that speaks as this listener does; of its own, if none is given."""
        return f"{'https' if self.tls.files else 'http'}://{address or self.address}"


class KedaSettings(Section):
    """Where KEDA asks how many workers there are to be; nowhere unless there is an address."""

    address: Address | None = None


class ServerSettings(Section):
    """The listeners.

    `eventbridge` names connections by services of AWS, as `sqs` or `eu-west-1/sqs`. Where there is
    one, clients of EventBridge Scheduler are served, too.
    """

    http: HttpServerSettings = HttpServerSettings()
    keda: KedaSettings = KedaSettings()
    eventbridge: dict[AwsService, ConnectionName] = Field(default_factory=dict)


class RetryPolicySettings(Section):
    """The retry policy of a job that states none."""

    max_attempts: int = Field(default=3, ge=1, le=100)
    initial_interval_us: Duration = Field(default=SECOND_US, alias="initial_interval", ge=0)
    max_interval_us: Duration = Field(default=MINUTE_US, alias="max_interval", ge=0)
    multiplier: float = Field(default=2.0, ge=1.0, le=10.0)


class SchedulerSettings(Section):
    """What runs when."""

    tick_interval_us: Duration = Field(
        default=SECOND_US, alias="tick_interval", ge=10_000, le=MINUTE_US
    )
    execution_timeout_us: Duration = Field(
        default=5 * MINUTE_US, alias="execution_timeout", ge=1000
    )
    wait_alarm_us: Duration = Field(default=15 * MINUTE_US, alias="wait_alarm", ge=0)
    missed_run_policy: Literal["ignore", "execute_one", "execute_all"] = "execute_one"
    default_retry_policy: RetryPolicySettings = RetryPolicySettings()
    watched_folders: Paths = ()
    namespace_folders: dict[str, Paths] = Field(default_factory=dict)


class HttpDispatchSettings(Section):
    """How targets are called."""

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
    """How much runs at once on this node, and of one job."""

    max_concurrent_jobs: int = Field(default=1000, ge=1, le=100_000)
    per_job_limit: int = Field(default=0, ge=0, le=100_000)


class LocalSecretSettings(Section):
    """What jobs may read of this node by `${env:NAME}` and `${file:/path}`; nothing else."""

    env: Names = ()
    files: Paths = ()


class CommandSettings(Section):
    """Which commands of jobs this machine runs: none unless `modes` says so.

    They run as whoever runs the node, and as `users`; `*` is anybody. A node that stops waits
    up to `drain_timeout` for them.
    """

    modes: Modes = ()
    users: Names = ()
    drain_timeout_us: Duration = Field(default=5 * MINUTE_US, alias="drain_timeout", ge=0)


class ContainerSettings(Section):
    """The engine of this machine that runs containers of jobs: none unless `socket` names its own.

    Whoever may use it is root here.
    """

    socket: Path | None = None

    @field_validator("socket")
    @classmethod
    def _is_absolute(cls, socket: Path | None) -> Path | None:
        if socket is not None and not socket.is_absolute():
            raise ValueError(f"{socket} is no absolute path, such as /run/docker.sock")
        return socket


class DispatcherSettings(Section):
    """How jobs are run."""

    commands: CommandSettings = CommandSettings()
    containers: ContainerSettings = ContainerSettings()
    secrets: LocalSecretSettings = LocalSecretSettings()
    http: HttpDispatchSettings = HttpDispatchSettings()
    concurrency: ConcurrencySettings = ConcurrencySettings()

    @property
    def runs_commands(self) -> bool:
        """Whether jobs can run commands or containers on this node's machine."""
        return bool(self.commands.modes or self.containers.socket)


class PrometheusSettings(Section):
    """The scrape endpoint."""

    enabled: bool = True
    path: str = Field(default="/metrics", pattern=r"^/[A-Za-z0-9._/-]+$")
    public: bool = False
    jobs_max: int = Field(default=1000, ge=0, le=10_000)


class RetentionRuleSettings(Section):
    """How long the runs of one namespace, or of one job, are kept."""

    namespace: str = ""
    job: str = ""
    keep_days: Days = Field(alias="keep")

    @model_validator(mode="after")
    def _names_one(self) -> RetentionRuleSettings:
        if bool(self.namespace) == bool(self.job):
            raise ValueError("a rule names a namespace or a job; {job: shop/orders, keep: 7d}")
        if self.job and "/" not in self.job and not self.job.startswith("job_"):
            raise ValueError(f"{self.job!r} has no namespace; default/{self.job}")
        return self


class RetentionSettings(Section):
    """How long runs are kept; the first rule that fits counts, `keep` is for all others."""

    keep_days: Days = Field(default=None, alias="keep")
    incidents_days: Days = Field(default=None, alias="incidents")
    rules: tuple[RetentionRuleSettings, ...] = ()
    archive: Path | None = None


class HistorySettings(Section):
    """What this node remembers of the past."""

    retention: RetentionSettings = RetentionSettings()


class AnalyticsSettings(Section):
    """What the leader finds out about the runs of jobs."""

    enabled: bool = True
    interval_us: Duration = Field(default=30 * SECOND_US, alias="interval", ge=SECOND_US)
    training_us: Duration = Field(default=6 * 3600 * SECOND_US, alias="training", ge=60 * SECOND_US)


class SearchSettings(Section):
    """How a search understands what is asked.

    `model` is one of Hugging Face, such as `Xenova/all-MiniLM-L6-v2`, or a folder with its files.
    """

    model: str = Field(default="", max_length=500)


class MetricsSettings(Section):
    """What is counted, and where it is read."""

    prometheus: PrometheusSettings = PrometheusSettings()


class LoggingSettings(Section):
    """What is logged, and how; `output` is stdout, stderr or a file."""

    level: Literal["debug", "info", "warning", "error"] = "info"
    format: Literal["json", "text"] = "json"
    output: str = "stdout"


class NotificationSettings(Section):
    """What messages about incidents need, and who hears that all is well.

    `console_url` is where their links lead; `api_url` is how whoever gets one reaches this API, to
    answer without a key. `watcher_url` is called each minute while the cluster is well.
    """

    console_url: WebAddress = ""
    api_url: WebAddress = ""
    watcher_url: WebAddress = ""
