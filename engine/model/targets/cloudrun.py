"""Google Cloud Run: runs a Cloud Run job and waits for it to finish."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, ClassVar, Final

from pydantic import Field, field_validator

from engine.core import limits
from engine.model.credentials.references import REFERENCE
from engine.model.targets import protocol
from engine.model.targets.server import WEB, Server
from engine.model.targets.shell_command import holds_secret

TEXT_MAX: Final = 32_768
_EXPOSED_SECRET_MESSAGE: Final = (
    "holds a secret, which anyone who can view the execution could read; have the Cloud "
    "Run job read it from Secret Manager"
)


@protocol("cloudrun")
class CloudRun(Server):
    """Options for running a Google Cloud Run job, with overrides of its own settings."""

    METHOD: ClassVar[str] = "RUN"
    PORTS: ClassVar[Mapping[str, int]] = WEB

    job: Annotated[
        str,
        Field(
            pattern=r"^projects/[A-Za-z0-9.:-]+/locations/[a-z0-9-]+/jobs/[a-z0-9-]+$",
            max_length=300,
        ),
    ]
    """The Cloud Run job's full name, such as projects/shop/locations/europe-west1/jobs/nightly."""
    args: Annotated[
        tuple[Annotated[str, Field(max_length=TEXT_MAX)], ...],
        Field(max_length=limits.LIST_ITEMS.maximum),
    ] = ()
    """Arguments that replace those of the Cloud Run job."""
    env: Annotated[
        dict[
            Annotated[str, Field(pattern=r"^[^=\s]+$", max_length=500)],
            Annotated[str, Field(coerce_numbers_to_str=True, max_length=TEXT_MAX)],
        ],
        Field(max_length=limits.LIST_ITEMS.maximum),
    ] = Field(default_factory=dict)
    """Environment variables added to the Cloud Run job's own and to those that identify the run."""
    tasks: Annotated[int | None, Field(ge=1, le=10_000)] = None
    """The number of tasks to run. If empty, the Cloud Run job's setting applies."""
    container: Annotated[str, Field(max_length=63)] = ""
    """The container that receives args and env, if the Cloud Run job has several."""

    @field_validator("args", "env")
    @classmethod
    def _reject_secrets[Texts: (tuple[str, ...], dict[str, str])](cls, written: Texts) -> Texts:
        pairs = (
            written.items()
            if isinstance(written, dict)
            else (("", argument) for argument in written)
        )
        for name, value in pairs:
            if REFERENCE.search(value) or holds_secret(name, value):
                raise ValueError(
                    f"{name!r} {_EXPOSED_SECRET_MESSAGE}" if name else _EXPOSED_SECRET_MESSAGE
                )
        return written

    @property
    def place(self) -> str:
        """The Cloud Run job's full name."""
        return self.job
