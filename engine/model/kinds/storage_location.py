"""The storage location fields shared by backups and cold storage."""

from __future__ import annotations

from typing import Annotated, Self

from pydantic import Field, field_validator, model_validator

from engine.model.kinds import Spec
from engine.model.kinds.connection import ConnectionName


class Placed(Spec):
    """Base class for resources that store data in a bucket or a shared directory."""

    place: Annotated[str, Field(min_length=1, max_length=1_000, pattern=r"^[^\x00-\x1f\x7f]+$")]
    """The storage location: a bucket and prefix, such as backups/chronos. Without a connection, a
    directory that all nodes share, such as /mnt/backups/chronos."""
    connection: ConnectionName = ""
    """The connection to S3-compatible storage, with auth: aws."""

    @field_validator("place")
    @classmethod
    def _check_path(cls, place: str) -> str:
        if "\0" in place:
            raise ValueError("contains a NUL character, which no path can contain")
        if ".." in place.split("/"):
            raise ValueError("must not contain '..', which would lead outside its directory")
        return place.rstrip("/")

    @model_validator(mode="after")
    def _check_location(self) -> Self:
        if self.place.startswith("/") == bool(self.connection):
            raise ValueError(
                "place must be a directory such as /mnt/backups, or a bucket if a connection is set"
            )
        return self

    def uses(self, namespace: str) -> tuple[str, ...]:
        """Return the namespace of the storage connection, if there is one."""
        return (self.connection.partition("/")[0],) if self.connection else ()
