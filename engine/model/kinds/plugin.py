"""Plugins: WebAssembly modules that look at what jobs say, send and get."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal

from pydantic import Field, field_validator

from engine.core.durations import parse_duration
from engine.core.ids import JobId
from engine.model.checked import Duration, JobNames, JobTags, Names, names
from engine.model.kinds import Spec, kind
from engine.model.selecting import selects

TIMEOUT_US_MAX: Final = 1_000_000
MEMORY_MAX: Final = 256
SETTINGS_MAX: Final = 16_384


@kind("plugin", plural="plugins", is_global=True)
class PluginSpec(Spec):
    """A WebAssembly module that checks jobs, and changes what they send and get."""

    module: Annotated[
        str,
        Field(
            pattern="^[0-9a-f]{64}$",
            description="The SHA-256 of the module, which `chronosctl plugin add` sends.",
        ),
    ]
    namespaces: Annotated[
        Names,
        Field(
            description="Whose jobs it is about; without any, all.",
            json_schema_extra=names("namespace"),
        ),
    ] = ()
    jobs: JobNames = ()
    tags: JobTags = ()
    enabled: bool = True
    on_error: Annotated[
        Literal["ignore", "fail"],
        Field(
            description="Where it breaks or takes too long: go on without it, or let neither the "
            "document nor the run pass."
        ),
    ] = "ignore"
    timeout: Annotated[
        Duration, Field(description="Processor time that a call may take, up to 1s.")
    ] = "100ms"
    memory: Annotated[
        int, Field(ge=1, le=MEMORY_MAX, description="MiB that an instance may have.")
    ] = 32
    grants: Annotated[
        tuple[Literal["clock", "random"], ...],
        Field(max_length=2, description="What of the system it may know: the time, and chance."),
    ] = ()
    settings: Annotated[
        dict[str, Any],
        Field(
            default_factory=dict,
            description="Given to it with each call. Everybody who sees the plugin reads them.",
        ),
    ]
    description: Annotated[str, Field(max_length=2_000)] = ""

    @field_validator("timeout")
    @classmethod
    def _ends(cls, text: str) -> str:
        if not 1_000 <= parse_duration(text or "0s") <= TIMEOUT_US_MAX:
            raise ValueError("is between 1ms and 1s")
        return text

    @field_validator("settings")
    @classmethod
    def _is_short(cls, settings: dict[str, Any]) -> dict[str, Any]:
        if len(json.dumps(settings)) > SETTINGS_MAX:
            raise ValueError(f"has more than {SETTINGS_MAX:,} characters")
        return settings

    def covers(self, job_id: JobId, namespace: str, name: str, tags: Mapping[str, str]) -> bool:
        """Whether it is about a job."""
        if self.namespaces and namespace not in self.namespaces:
            return False
        return selects(self.jobs, self.tags, job_id, f"{namespace}/{name}", tags)
