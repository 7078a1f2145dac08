"""Reads the `google.rpc.Status` message with which an OTLP backend describes an error.

Only three fields are needed, so they are read by number instead of with another package.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.duration_pb2 import Duration
from google.protobuf.empty_pb2 import Empty
from google.protobuf.message import DecodeError
from google.protobuf.unknown_fields import UnknownFieldSet

MESSAGE_FIELD: Final = 2
DETAILS_FIELD: Final = 3
RETRY_DELAY_FIELD: Final = 1


class RpcStatus(NamedTuple):
    """An error's message, and the delay in its `RetryInfo` if it has one."""

    message: str = ""
    retry_delay_s: float | None = None


def parse_rpc_status(data: bytes) -> RpcStatus:
    """Parse a serialized status. One that is malformed counts as empty."""
    try:
        message = b"".join(_field_values(data, MESSAGE_FIELD)).decode(errors="replace")
        for detail in map(AnyMessage.FromString, _field_values(data, DETAILS_FIELD)):
            if detail.TypeName() == "google.rpc.RetryInfo":
                delay = Duration.FromString(
                    b"".join(_field_values(detail.value, RETRY_DELAY_FIELD))
                )
                return RpcStatus(message, delay.seconds + delay.nanos / 1e9)
    except DecodeError:
        return RpcStatus()
    return RpcStatus(message)


def _field_values(data: bytes, number: int) -> list[bytes]:
    """Return the values of a string or message field of a serialized message."""
    return [
        field.data
        for field in UnknownFieldSet(Empty.FromString(data))
        if field.field_number == number and isinstance(field.data, bytes)
    ]
