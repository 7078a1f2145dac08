"""Converts protobuf messages from and to JSON."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.json_format import MessageToDict

_LONG_TYPES: Final = (FieldDescriptor.CPPTYPE_INT64, FieldDescriptor.CPPTYPE_UINT64)
_LONG_WRAPPERS: Final = ("google.protobuf.Int64Value", "google.protobuf.UInt64Value")
_ANY: Final = "google.protobuf.Any"
_FREE_FORM: Final = ("google.protobuf.Struct", "google.protobuf.Value")


class TypeResolver:
    """Finds the types of `Any` values during one conversion, in place of a descriptor pool.

    Args:
        pool: the types that the service imports.
        extra: further types by their full names, found through reflection.
    """

    def __init__(self, pool: DescriptorPool, extra: Mapping[str, Descriptor]):
        self._pool = pool
        self._extra = extra
        self.missing = ""
        """The type that the conversion needed and did not find."""

    def FindMessageTypeByName(self, name: str) -> Descriptor:  # noqa: N802  # called by protobuf
        """Return the descriptor of a message type, recording its name if it is missing."""
        try:
            return self._extra.get(name) or self._pool.FindMessageTypeByName(name)
        except KeyError:
            self.missing = name
            raise


def message_value(message: Any, types: TypeResolver) -> Any:
    """Convert a protobuf message to the value that workflow expressions see.

    Unlike in protobuf's JSON mapping, default values are included and 64-bit integers are numbers.
    """
    value = MessageToDict(message, always_print_fields_with_no_presence=True, descriptor_pool=types)
    return _with_integers(value, message.DESCRIPTOR, types)


def _with_integers(value: Any, descriptor: Descriptor, types: TypeResolver) -> Any:
    name = descriptor.full_name
    if name in _LONG_WRAPPERS:
        return int(value)
    if not isinstance(value, dict) or not value or name in _FREE_FORM:
        return value
    if name == _ANY:
        packed = types.FindMessageTypeByName(value["@type"].rpartition("/")[2])
        if packed.full_name in (*_LONG_WRAPPERS, _ANY):
            return value | {"value": _with_integers(value["value"], packed, types)}
        return _with_integers(value, packed, types)
    for field in descriptor.fields:
        if (key := field.json_name) not in value:
            continue
        if field.message_type is not None and field.message_type.GetOptions().map_entry:
            entry = field.message_type.fields_by_name["value"]
            value[key] = {
                map_key: _field(child, entry, types) for map_key, child in value[key].items()
            }
        elif field.is_repeated:
            value[key] = [_field(child, field, types) for child in value[key]]
        else:
            value[key] = _field(value[key], field, types)
    return value


def _field(value: Any, field: FieldDescriptor, types: TypeResolver) -> Any:
    if field.message_type is not None:
        return _with_integers(value, field.message_type, types)
    return int(value) if field.cpp_type in _LONG_TYPES else value
