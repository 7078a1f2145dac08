"""Autoscalers (the `scaler` kind): how many workers jobs need, and where to apply that number."""

from __future__ import annotations

from typing import Annotated, Final, Literal, Self

from pydantic import Field, ValidationInfo, field_validator, model_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.model.connected import ConnectionMixin
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import check_no_credentials, check_reference
from engine.model.validation.checked import Description, Duration, reference_schema

EVERYWHERE: Final = "*"
BOUNDS: Final = {"wait": "1h", "startup": "30m", "cooldown": "1h"}
"""The maximum value of each duration field of an autoscaler."""
_NAME: Final = r"[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?"
Text = Annotated[str, Field(min_length=1, max_length=200)]


@kind("scaler", plural="scalers")
class ScalerSpec(ConnectionMixin, Spec):
    """An autoscaler, which computes how many workers jobs need and scales them in time."""

    namespaces: Annotated[tuple[Text, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The namespaces whose jobs the workers serve, or * for all. If empty, the autoscaler's own
    namespace."""
    tags: Annotated[tuple[Text, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """Count only jobs with one of these tags, such as pool:etl."""
    target: Annotated[str, Field(max_length=500)] = ""
    """Count only jobs that call this target, as named on the Endpoints page, such as
    etl.example.com:443."""
    strategy: Literal["predictive", "reactive", "scheduled", "cost_optimized"] = "predictive"
    """How the worker count is computed. predictive: from the forecast, with more if the load
    exceeds it. reactive: from running and waiting runs. scheduled: from the forecast alone.
    cost_optimized: from the forecast, as far as workers are worth their price."""
    runs_per_worker: Annotated[int, Field(ge=1, le=100_000)] = 1
    """The number of runs that one worker handles concurrently."""
    min_workers: Annotated[int, Field(ge=0, le=limits.AUTOSCALED_WORKERS.maximum)] = 0
    """The minimum number of workers."""
    max_workers: Annotated[int, Field(ge=1, le=limits.AUTOSCALED_WORKERS.maximum)] = 100
    """The maximum number of workers."""
    wait: Duration = "1m"
    """How long a run may wait for a worker, up to 1h. This lets short runs share a worker."""
    startup: Duration = "1m"
    """How long a worker takes to start, up to 30m."""
    cooldown: Duration = "5m"
    """Keep an idle worker if it will be needed again within this time, up to 1h."""
    price: Annotated[float, Field(ge=0, le=1e6)] = 0.0
    """The price of one worker for an hour, used by the cost_optimized strategy."""
    wait_price: Annotated[float, Field(ge=0, le=1e6)] = 1.0
    """The cost of one run waiting for an hour, used by the cost_optimized strategy."""
    connection: Annotated[
        str, Field(max_length=257, json_schema_extra=reference_schema("connection"))
    ] = ""
    """The connection to the Kubernetes API, or to the server that receives the worker count.
    Without a connection or url, the count is only published for KEDA and other clients to query."""
    workload: Annotated[
        str, Field(pattern=rf"^({_NAME}/(deployments|statefulsets|replicasets)/{_NAME})?$")
    ] = ""
    """The Kubernetes workload to scale, such as etl/deployments/worker."""
    url: Annotated[str, Field(max_length=2_000, pattern=r"^\S*$")] = ""
    """The URL to which each new worker count is posted. With a connection, a path on that
    server."""
    enabled: bool = True
    """Whether the autoscaler applies its worker count."""
    description: Description = ""

    _check_references = field_validator("connection")(check_reference)
    _check_url = field_validator("url")(check_no_credentials)

    @field_validator(*BOUNDS)
    @classmethod
    def _is_bounded(cls, text: str, about: ValidationInfo) -> str:
        longest = BOUNDS[str(about.field_name)]
        if parse_duration(text or "0s") > parse_duration(longest):
            raise ValueError(f"is longer than {longest}")
        return text

    @model_validator(mode="after")
    def _check_limits(self) -> Self:
        if self.min_workers > self.max_workers:
            raise ValueError("min_workers is more than max_workers")
        if self.strategy == "cost_optimized" and not 0 < self.price < (
            self.wait_price * self.runs_per_worker
        ):
            raise ValueError(
                "cost_optimized needs a price that is above 0 and below wait_price times "
                "runs_per_worker"
            )
        return self

    @model_validator(mode="after")
    def _check_destination(self) -> Self:
        if self.workload and (self.url or not self.connection):
            raise ValueError("workload needs the connection of a Kubernetes API, and no url")
        if self.connection and not (self.workload or self.url):
            raise ValueError(
                "connection needs a workload to scale, or a path in url to post the worker count to"
            )
        if self.url and self.connection == "" and not self.url.startswith(("http://", "https://")):
            raise ValueError("url must begin with https:// unless a connection is set")
        return self

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces whose jobs the autoscaler counts."""
        return ("",) if EVERYWHERE in self.namespaces else self.namespaces or (namespace,)

    def covers(self, job: Job, namespace: str) -> bool:
        """Return whether an autoscaler in `namespace` serves a job, ignoring the job's target."""
        namespaces = self.namespaces or (namespace,)
        if job.namespace not in namespaces and EVERYWHERE not in namespaces:
            return False
        return not self.tags or any(has_tag(job.spec.tags, split_tag(tag)) for tag in self.tags)
