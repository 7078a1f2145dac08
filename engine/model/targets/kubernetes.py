"""Kubernetes: a Job in a cluster, followed to its end."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Annotated, Any, ClassVar, Final, Literal, Self, TypeAlias

import msgspec
from pydantic import Field, JsonValue, field_validator, model_validator

from engine.model.checked import Duration
from engine.model.connection import connection_of
from engine.model.targets import protocol
from engine.model.targets.line import OUTPUT_MAX, holds_secret
from engine.model.targets.server import BODY_MAX, Server

Json: TypeAlias = dict[str, Any]

NAMES_MAX: Final = 100
KINDS: Final = ("Job", "CronJob", "PodTemplate")
_NAME: Final = r"[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?"
_APART: Final = "write ${secret:NAME}, or valueFrom with a secretKeyRef in a manifest"
_EXPANDED: Final = re.compile(
    r"(command|args|env)\..*|manifest\..*\.(containers|initContainers)\.\d+\."
    r"((command|args|\w+Probe\.exec\.command)\.\d+|env\.\d+\.value|volumeMounts\.\d+\.subPathExpr)",
    re.DOTALL,
)

Text = Annotated[str, Field(max_length=BODY_MAX)]
Quantity = Annotated[str, Field(max_length=60, coerce_numbers_to_str=True)]


@protocol("kubernetes")
class Kubernetes(Server):
    """What runs in the cluster: an image, a manifest, or what a CronJob there runs."""

    METHOD: ClassVar[str] = "RUN"
    PORTS: ClassVar[Mapping[str, int]] = {"https": 443, "http": 80}

    namespace: Annotated[
        str,
        Field(
            pattern=f"^({_NAME})?$",
            description="Of the cluster; if left out, that of the manifest, or default.",
        ),
    ] = ""
    image: Annotated[
        str,
        Field(
            pattern=r"^\S*$",
            max_length=1_000,
            description="Such as registry.example.com/etl:2. This and what follows describe one "
            "container; beside a manifest or a CronJob they change its first.",
        ),
    ] = ""
    command: Annotated[
        tuple[Text, ...],
        Field(max_length=NAMES_MAX, description="In place of the image's entry point."),
    ] = ()
    args: Annotated[
        tuple[Text, ...], Field(max_length=NAMES_MAX, description="Given to the command.")
    ] = ()
    env: Annotated[
        dict[str, str],
        Field(
            max_length=NAMES_MAX,
            description="Its environment. A secret is written as ${secret:NAME}; whoever may read "
            "pods of that namespace can read it there.",
        ),
    ] = Field(default_factory=dict)
    resources: Annotated[
        dict[Literal["requests", "limits"], dict[str, Quantity]],
        Field(description="As in Kubernetes, such as limits: {cpu: 500m, memory: 1Gi}."),
    ] = Field(default_factory=dict)
    service_account: Annotated[
        str, Field(pattern=f"^({_NAME})?$", description="Of the pod, within its namespace.")
    ] = ""
    cronjob: Annotated[
        str,
        Field(
            pattern=f"^({_NAME})?$",
            description="The name of a CronJob of that namespace: run what it would run.",
        ),
    ] = ""
    manifest: Annotated[
        dict[str, JsonValue],
        Field(description="A Job, a CronJob or a PodTemplate, as kubectl takes it."),
    ] = Field(default_factory=dict)
    keep: Annotated[
        Duration,
        Field(
            description="How long an ended Job stays in the cluster, such as 1d; if left out, as "
            "its manifest says, or an hour."
        ),
    ] = ""
    output: Annotated[
        int,
        Field(
            ge=0,
            le=OUTPUT_MAX,
            description="How many characters of its log are kept, from the beginning and the end.",
        ),
    ] = 16 * 1024

    @classmethod
    def expands_dollars(cls, field: str) -> bool:
        """As in `Options`: the fields of a container that the kubelet expands."""
        return _EXPANDED.fullmatch(field) is not None

    @field_validator("env")
    @classmethod
    def _holds_no_secret(cls, env: dict[str, str]) -> dict[str, str]:
        for name, value in env.items():
            if holds_secret(name, value):
                raise ValueError(f"{name[:60]!r} holds a secret; {_APART}")
        return env

    @field_validator("manifest")
    @classmethod
    def _is_a_job(cls, manifest: Json) -> Json:
        if not manifest:
            return manifest
        if manifest.get("kind") not in KINDS:
            raise ValueError(f"has another kind than {', '.join(KINDS)}")
        if len(msgspec.json.encode(manifest)) > BODY_MAX:
            raise ValueError(f"is longer than {BODY_MAX} bytes")
        try:
            containers = [*containers_of(template_in(manifest))]
            given = [
                (str(one["name"]), one.get("value"))
                for container in (containers[0], *containers[1:])
                for one in container.get("env") or ()
            ]
        except (AttributeError, IndexError, KeyError, TypeError):
            raise ValueError("does not say its containers where a pod has them") from None
        for name, value in given:
            if isinstance(value, str) and holds_secret(name, value):
                raise ValueError(f"holds a secret as {name[:60]!r}; {_APART}")
        return manifest

    @model_validator(mode="after")
    def _says_what_runs(self) -> Self:
        if self.manifest and self.cronjob:
            raise ValueError("has a manifest and a cronjob; keep one of them")
        if not (self.image or self.manifest or self.cronjob):
            raise ValueError("needs an image, a manifest or a cronjob")
        return self

    @property
    def place(self) -> str:
        """The namespace, and what runs there."""
        if not self.manifest:
            return f"{self.space}/{self.cronjob or self.image}"
        image = next(containers_of(template_in(self.manifest))).get("image")
        return f"{self.space}/{self._about('name') or image}"

    @property
    def space(self) -> str:
        """The namespace in which it runs."""
        return self.namespace or self._about("namespace") or "default"

    @property
    def has_valid_namespace(self) -> bool:
        """Whether the namespace is a name; a manifest can take it from a run-time value."""
        return re.fullmatch(_NAME, self.space) is not None

    def _about(self, name: str) -> str:
        """What the metadata of the manifest say."""
        about = self.manifest.get("metadata")
        found = about.get(name) if isinstance(about, dict) else ""
        return found if isinstance(found, str) else ""

    @property
    def address(self) -> str:
        """As in `Options`: no path of HTTP."""
        if self.connection:
            return f"kubernetes:{self.connection}/{self.place}"
        return f"{connection_of(self.url).url.rstrip('/')}/{self.place}"


def template_in(manifest: Json) -> Json:
    """Metadata and spec of the Job that a manifest describes."""
    if manifest["kind"] == "PodTemplate":
        return {"spec": {"template": manifest["template"]}}
    template: Json = manifest["spec"]["jobTemplate"] if manifest["kind"] == "CronJob" else manifest
    return template


def containers_of(job: Json) -> Iterator[Json]:
    """Those of a Job's pods: the first that it is about, and those that prepare it at the end."""
    pod = job["spec"]["template"]["spec"]
    yield from pod["containers"]
    yield from pod.get("initContainers") or ()
