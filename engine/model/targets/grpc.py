"""gRPC: makes a unary call to any method."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, ClassVar, Final

from pydantic import Field, field_validator

from engine.core import limits
from engine.model.targets import protocol
from engine.model.targets.server import JsonBody, Message
from engine.model.validation.checked import Base64

_KEY: Final = re.compile(r"(?!grpc-)[a-z0-9_.-]+", re.IGNORECASE)


@protocol("grpc")
class Grpc(Message):
    """Options for a unary gRPC call."""

    METHOD: ClassVar[str] = "CALL"
    PORTS: ClassVar[Mapping[str, int]] = {"grpc": 443, "grpcs": 443}
    SECURED: ClassVar[str] = "grpcs"

    method: Annotated[
        str, Field(pattern=r"^[A-Za-z_][A-Za-z0-9_.]*/[A-Za-z_][A-Za-z0-9_]*$", max_length=500)
    ]
    """The gRPC method to call, such as package.Service/Method."""
    body: JsonBody = ""
    """The request message, as JSON. Defaults to an empty message."""
    headers: Annotated[dict[str, str], Field(max_length=limits.MESSAGE_HEADERS.maximum)] = Field(
        default_factory=dict
    )
    """The gRPC metadata to send, in addition to the run's identifiers."""
    descriptors: Annotated[Base64, Field(max_length=limits.PAYLOAD.maximum)] = ""
    """The descriptor set, as base64, if the server has no reflection and the connection provides
    none. Create it with protoc --include_imports --descriptor_set_out."""

    @field_validator("headers")
    @classmethod
    def _are_metadata(cls, headers: dict[str, str]) -> dict[str, str]:
        for name, value in headers.items():
            if not _KEY.fullmatch(name):
                raise ValueError(
                    f"{name[:60]!r} is not a valid metadata key; use letters, digits, _ - and ."
                )
            if not value.isascii():
                raise ValueError(
                    f"the gRPC metadata key {name!r} has a value with non-ASCII characters"
                )
        return headers

    @property
    def place(self) -> str:
        """The gRPC method that is called."""
        return self.method
