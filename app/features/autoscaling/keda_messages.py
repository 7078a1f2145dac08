"""The protobuf messages of KEDA's external scaler protocol.

They are declared in code so that `protoc` is not needed. KEDA's own definition is
`externalscaler.proto`.
"""

from __future__ import annotations

from typing import Any, Final

from google.protobuf.descriptor_pb2 import (
    DescriptorProto,
    FieldDescriptorProto,
    FileDescriptorProto,
)
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message_factory import GetMessageClass

SERVICE: Final = "externalscaler.ExternalScaler"
_TEXT: Final = FieldDescriptorProto.TYPE_STRING
_INT64: Final = FieldDescriptorProto.TYPE_INT64
_FLOAT: Final = FieldDescriptorProto.TYPE_DOUBLE
_BOOL: Final = FieldDescriptorProto.TYPE_BOOL
_MESSAGES: Final[dict[str, tuple[tuple[str, int | str], ...]]] = {
    "ScaledObjectRef": (("name", _TEXT), ("namespace", _TEXT), ("scalerMetadata", "*Entry")),
    "IsActiveResponse": (("result", _BOOL),),
    "GetMetricSpecResponse": (("metricSpecs", "*MetricSpec"),),
    "MetricSpec": (("metricName", _TEXT), ("targetSize", _INT64), ("targetSizeFloat", _FLOAT)),
    "GetMetricsRequest": (("scaledObjectRef", "ScaledObjectRef"), ("metricName", _TEXT)),
    "GetMetricsResponse": (("metricValues", "*MetricValue"),),
    "MetricValue": (("metricName", _TEXT), ("metricValue", _INT64), ("metricValueFloat", _FLOAT)),
}
"""The fields of each message, numbered from 1. `*` before a type marks a repeated field."""
METHODS: Final = {
    "IsActive": ("ScaledObjectRef", "IsActiveResponse"),
    "StreamIsActive": ("ScaledObjectRef", "IsActiveResponse"),
    "GetMetricSpec": ("ScaledObjectRef", "GetMetricSpecResponse"),
    "GetMetrics": ("GetMetricsRequest", "GetMetricsResponse"),
}
"""The request and response type of each gRPC method. `StreamIsActive` returns a stream."""


def _file_descriptor() -> FileDescriptorProto:
    file = FileDescriptorProto(name="externalscaler.proto", syntax="proto3")
    file.package = SERVICE.partition(".")[0]
    for name, fields in _MESSAGES.items():
        message = file.message_type.add(name=name)
        for number, (field, kind) in enumerate(fields, 1):
            _add_field(message, f".{file.package}.", field, number, kind)
    # Protobuf represents a map as repeated entries of a nested message.
    reference = file.message_type[0]
    pairs = reference.nested_type.add(name="ScalerMetadataEntry")
    pairs.options.map_entry = True
    for number, field in enumerate(("key", "value"), 1):
        _add_field(pairs, "", field, number, _TEXT)
    reference.field[2].type_name = f".{file.package}.{reference.name}.{pairs.name}"
    return file


def _add_field(
    message: DescriptorProto, type_prefix: str, name: str, number: int, kind: int | str
) -> None:
    field = message.field.add(name=name, number=number, label=FieldDescriptorProto.LABEL_OPTIONAL)
    if isinstance(kind, int):
        field.type = kind
        return
    field.type = FieldDescriptorProto.TYPE_MESSAGE
    field.type_name = type_prefix + kind.removeprefix("*")
    if kind.startswith("*"):
        field.label = FieldDescriptorProto.LABEL_REPEATED


def _classes() -> dict[str, Any]:
    pool = DescriptorPool()
    pool.Add(_file_descriptor())
    package = SERVICE.partition(".")[0]
    return {
        name: GetMessageClass(pool.FindMessageTypeByName(f"{package}.{name}")) for name in _MESSAGES
    }


MESSAGES: Final = _classes()
"""The generated class of each KEDA message, by name."""
