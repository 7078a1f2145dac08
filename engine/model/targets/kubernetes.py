"""Kubernetes: runs a Job in a Kubernetes cluster and waits for it to finish."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, ClassVar, Final, Literal, Self

import msgspec
from pydantic import Field, JsonValue, field_validator, model_validator

from engine.core import limits
from engine.model.connection import connection_of
from engine.model.targets import protocol
from engine.model.targets.server import Server
from engine.model.targets.shell_command import (
    WORKSPACE_MOUNT,
    CommandInImage,
    OutputLimit,
    holds_secret,
    is_in_workspace,
)
from engine.model.validation.checked import Duration

Json = dict[str, Any]

KINDS: Final = ("Job", "CronJob", "PodTemplate")
HOLDER: Final = "chronos-files"
"""The name of the container and the volume that a Job with `run` gets for its files."""
_NAME: Final = r"[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?"
_SECRET_HINT: Final = "write ${secret:NAME}, or valueFrom with a secretKeyRef in a manifest"
_EXPANDED: Final = re.compile(
    r"(command|args|env)\..*|manifest\..*\.(containers|initContainers)\.\d+\."
    r"((command|args|\w+Probe\.exec\.command)\.\d+|env\.\d+\.value|volumeMounts\.\d+\.subPathExpr)",
    re.DOTALL,
)

Text = Annotated[str, Field(max_length=limits.PAYLOAD.maximum)]
Quantity = Annotated[str, Field(max_length=60, coerce_numbers_to_str=True)]


@protocol("kubernetes")
class Kubernetes(Server):
    """Options for a Kubernetes Job, defined by an image, a manifest or an existing CronJob."""

    METHOD: ClassVar[str] = "RUN"
    PORTS: ClassVar[Mapping[str, int]] = {"https": 443, "http": 80}

    namespace: Annotated[str, Field(pattern=f"^({_NAME})?$")] = ""
    """The Kubernetes namespace. Defaults to the manifest's namespace, or else default."""
    image: Annotated[str, Field(pattern=r"^\S*$", max_length=1_000)] = ""
    """The container image, such as registry.example.com/etl:2. This and the following fields
    describe one container. With a manifest or a CronJob, they override its first container."""
    run: CommandInImage = ""
    command: Annotated[tuple[Text, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The command that replaces the image's entry point."""
    args: Annotated[tuple[Text, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The arguments passed to the container's command."""
    env: Annotated[dict[str, str], Field(max_length=limits.LIST_ITEMS.maximum)] = Field(
        default_factory=dict
    )
    """The container's environment variables. Write a secret as ${secret:NAME}; anyone who can read
    pods in that namespace can read its value."""
    resources: dict[Literal["requests", "limits"], dict[str, Quantity]] = Field(
        default_factory=dict
    )
    """The container's resource requests and limits, such as limits: {cpu: 500m, memory: 1Gi}."""
    service_account: Annotated[str, Field(pattern=f"^({_NAME})?$")] = ""
    """The pod's service account, in its namespace."""
    cronjob: Annotated[str, Field(pattern=f"^({_NAME})?$")] = ""
    """The name of an existing CronJob in the namespace, whose job template is run."""
    manifest: dict[str, JsonValue] = Field(default_factory=dict)
    """The manifest of a Job, CronJob or PodTemplate, as kubectl accepts it."""
    keep: Duration = ""
    """How long a finished Job stays in the Kubernetes cluster, such as 1d. Defaults to the
    manifest's setting, or else one hour."""
    output: OutputLimit = 16 * 1024

    @classmethod
    def expands_dollars(cls, field: str) -> bool:
        """Return whether the kubelet expands `$(NAME)` in this field of a container."""
        return _EXPANDED.fullmatch(field) is not None

    @field_validator("env")
    @classmethod
    def _holds_no_secret(cls, env: dict[str, str]) -> dict[str, str]:
        for name, value in env.items():
            if holds_secret(name, value):
                raise ValueError(
                    f"the environment variable {name[:60]!r} holds a secret in plain text; "
                    f"{_SECRET_HINT}"
                )
        return env

    @field_validator("manifest")
    @classmethod
    def _is_a_job(cls, manifest: Json) -> Json:
        if not manifest:
            return manifest
        if manifest.get("kind") not in KINDS:
            raise ValueError(f"the manifest must have one of the kinds {', '.join(KINDS)}")
        if len(msgspec.json.encode(manifest)) > limits.PAYLOAD.maximum:
            raise ValueError(f"the manifest is longer than {limits.PAYLOAD.maximum} bytes")
        try:
            containers = [*containers_of(template_in(manifest))]
            variables = [
                (str(variable["name"]), variable.get("value"))
                for container in (containers[0], *containers[1:])
                for variable in container.get("env") or ()
            ]
        except AttributeError, IndexError, KeyError, TypeError:
            raise ValueError(
                "the manifest does not have a pod template with valid containers"
            ) from None
        for name, value in variables:
            if isinstance(value, str) and holds_secret(name, value):
                raise ValueError(
                    f"the manifest's environment variable {name[:60]!r} holds a secret in plain "
                    f"text; {_SECRET_HINT}"
                )
        return manifest

    @model_validator(mode="after")
    def _check_workload(self) -> Self:
        if self.manifest and self.cronjob:
            raise ValueError(
                "the Kubernetes job has both a manifest and a cronjob; keep only one of them"
            )
        if not (self.image or self.manifest or self.cronjob):
            raise ValueError("the Kubernetes job needs an image, a manifest or a cronjob")
        return self

    @model_validator(mode="after")
    def _check_run(self) -> Self:
        if not self.run:
            return self
        if self.command or self.args:
            raise ValueError("run replaces the container's command and args; remove those")
        if self.cronjob:
            raise ValueError("run cannot be combined with cronjob; copy its template to manifest")
        if self.manifest:
            _check_single_pod(template_in(self.manifest)["spec"])
        return self

    @property
    def place(self) -> str:
        """The Kubernetes namespace, and the name or image of what runs there."""
        if not self.manifest:
            return f"{self.effective_namespace}/{self.cronjob or self.image}"
        image = next(containers_of(template_in(self.manifest))).get("image")
        return f"{self.effective_namespace}/{self._metadata_field('name') or image}"

    @property
    def effective_namespace(self) -> str:
        """The Kubernetes namespace in which the Job runs."""
        return self.namespace or self._metadata_field("namespace") or "default"

    @property
    def has_valid_namespace(self) -> bool:
        """Whether the namespace is a valid name; a manifest can take it from a run-time value."""
        return re.fullmatch(_NAME, self.effective_namespace) is not None

    def _metadata_field(self, name: str) -> str:
        """Return a string field of the manifest's metadata, or "" if it is absent."""
        about = self.manifest.get("metadata")
        value = about.get(name) if isinstance(about, dict) else ""
        return value if isinstance(value, str) else ""

    @property
    def address(self) -> str:
        """The Kubernetes cluster and the workload, in a form that is not a real HTTP path."""
        if self.connection:
            return f"kubernetes:{self.connection}/{self.place}"
        return f"{connection_of(self.url).url.rstrip('/')}/{self.place}"


def _check_single_pod(spec: Json) -> None:
    """Refuse a Job that could run a command twice, or that has no room for its workspace."""
    if spec.get("backoffLimit") or spec.get("backoffLimitPerIndex") or spec.get("podFailurePolicy"):
        raise ValueError(
            "with run, Chronos does the retrying; replace the manifest's backoffLimit and "
            "podFailurePolicy with retry_policy"
        )
    if any(spec.get(name) not in (None, 1) for name in ("parallelism", "completions")):
        raise ValueError("with run, a Job has one pod; use a workflow step with each for several")
    main, *others = spec["template"]["spec"]["containers"]
    if others:
        raise ValueError(
            "with run, a pod has one container; move the others to initContainers, with "
            "restartPolicy: Always"
        )
    mounts = (mount for mount in main.get("volumeMounts") or () if isinstance(mount, dict))
    if any(is_in_workspace(str(mount.get("mountPath"))) for mount in mounts):
        raise ValueError(f"{WORKSPACE_MOUNT} holds the run's files; mount the volume elsewhere")


def template_in(manifest: Json) -> Json:
    """Return the metadata and spec of the Job that a manifest describes."""
    if manifest["kind"] == "PodTemplate":
        return {"spec": {"template": manifest["template"]}}
    template: Json = manifest["spec"]["jobTemplate"] if manifest["kind"] == "CronJob" else manifest
    return template


def containers_of(job: Json) -> Iterator[Json]:
    """Yield the containers of a Job's pod: the main one first, and init containers last."""
    pod = job["spec"]["template"]["spec"]
    yield from pod["containers"]
    yield from pod.get("initContainers") or ()
