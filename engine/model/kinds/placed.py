"""What is kept in a bucket or a folder: both kinds of it say where in the same words."""

from __future__ import annotations

from typing import Annotated, Self

from pydantic import Field, field_validator, model_validator

from engine.model.kinds import Spec
from engine.model.kinds.connection import ConnectionName
from engine.model.resource import CONNECTION


class Placed(Spec):
    """Base of what names a place."""

    place: Annotated[
        str,
        Field(
            min_length=1,
            max_length=1_000,
            pattern=r"^[^\x00-\x1f\x7f]+$",
            description="A bucket and a folder in it, such as backups/chronos; without a "
            "connection, a folder that all nodes share, such as /mnt/backups/chronos.",
        ),
    ]
    connection: Annotated[
        ConnectionName, Field(description="The storage that speaks S3, with auth: aws.")
    ] = ""

    @field_validator("place")
    @classmethod
    def _is_within(cls, place: str) -> str:
        if "\0" in place:
            raise ValueError("contains a NUL character, which no path can contain")
        if ".." in place.split("/"):
            raise ValueError("leaves its folder; leave out ..")
        return place.rstrip("/")

    @model_validator(mode="after")
    def _says_where(self) -> Self:
        if self.place.startswith("/") == bool(self.connection):
            raise ValueError(
                "place is a folder such as /mnt/backups, or with a connection a bucket"
            )
        return self

    def uses(self, namespace: str) -> tuple[str, ...]:
        """The namespace of its connection."""
        return (self.connection.partition("/")[0],) if self.connection else ()

    def named(self, namespace: str) -> tuple[str, ...]:
        """Its connection."""
        return (f"{CONNECTION}/{self.connection}",) if self.connection else ()
