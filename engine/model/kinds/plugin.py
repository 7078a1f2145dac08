"""Plugins: WebAssembly modules that process job definitions, requests and responses."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Annotated, Any, ClassVar, Literal

from pydantic import Field, field_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.core.ids import JobId
from engine.model.jobs.selectors import selects
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import (
    Description,
    Duration,
    JobNames,
    JobTags,
    Names,
    reference_schema,
)


@kind("plugin", plural="plugins", is_global=True)
class PluginSpec(Spec):
    """A WebAssembly module that validates jobs and modifies their requests and responses."""

    former_defaults: ClassVar[Mapping[str, Any]] = {"on_error": "ignore"}

    module: Annotated[str, Field(pattern="^[0-9a-f]{64}$")]
    """The SHA-256 digest of the module that `chronosctl config plugin add` uploads."""
    namespaces: Annotated[Names, Field(json_schema_extra=reference_schema("namespace"))] = ()
    """The namespaces to whose jobs the plugin applies. If empty, all namespaces."""
    jobs: JobNames = ()
    tags: JobTags = ()
    enabled: bool = True
    """Whether the plugin is called."""
    on_error: Literal["ignore", "fail"] = "fail"
    """The reaction if a hook other than `after` fails or times out. fail: reject the document or
    fail the attempt. ignore: continue without the plugin."""
    timeout: Duration = "100ms"
    """The CPU time limit for each plugin call, up to 1s."""
    memory: Annotated[int, Field(ge=1, le=limits.PLUGIN_MEMORY.maximum)] = 32
    """The memory limit for each plugin instance, in MiB."""
    grants: Annotated[tuple[Literal["clock", "random"], ...], Field(max_length=2)] = ()
    """The system services that the plugin may use: the clock and random numbers."""
    settings: Annotated[dict[str, Any], Field(default_factory=dict)]
    """Settings passed to the plugin on each call. Anyone who can view the plugin can read them."""
    description: Description = ""

    @field_validator("timeout")
    @classmethod
    def _check_timeout(cls, text: str) -> str:
        if not 1_000 <= parse_duration(text or "0s") <= limits.PLUGIN_TIMEOUT.maximum:
            raise ValueError("must be between 1ms and 1s")
        return text

    @field_validator("settings")
    @classmethod
    def _is_short(cls, settings: dict[str, Any]) -> dict[str, Any]:
        if len(json.dumps(settings)) > limits.PLUGIN_SETTINGS.maximum:
            raise ValueError(f"has more than {limits.PLUGIN_SETTINGS.amount}")
        return settings

    def covers(self, job_id: JobId, namespace: str, name: str, tags: Mapping[str, str]) -> bool:
        """Return whether the plugin applies to a job."""
        if self.namespaces and namespace not in self.namespaces:
            return False
        return selects(self.jobs, self.tags, job_id, f"{namespace}/{name}", tags)
