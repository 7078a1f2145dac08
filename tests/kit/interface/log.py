"""The wire formats of the replicated log: commands, events, and the records that contain them.

Commands and events are stored under their names. Nested types are described by structure alone,
so their classes can be renamed.
"""

import json

import msgspec
from msgspec import inspect as types

from app.features.workers.exchange import HeldAttempt
from engine.proof.record import AuditRecord
from engine.raft.replica import _Pending
from engine.state.entry import _Envelope
from engine.state.messages import COMMANDS, EVENTS
from engine.state.snapshot import _JobRow
from engine.state.state import State

RECORDS = {
    "log entry": _Envelope,
    "snapshot head": State,
    "snapshot job": _JobRow,
    "snapshot pending entry": _Pending,
    "audit record": AuditRecord,
    "worker lease": HeldAttempt,
}


def wire_formats():
    formats = {f"command {name}": cls for name, cls in sorted(COMMANDS.items())}
    formats |= {f"event {name}": cls for name, cls in sorted(EVENTS.items())}
    return {name: describe_type(cls) for name, cls in (formats | RECORDS).items()}


def describe_type(cls):
    return _type(types.type_info(cls), ())


def _type(info, parents):
    """A mapping from each alternative of a type to its details."""
    if isinstance(info, types.UnionType):
        return {key: value for part in info.types for key, value in _type(part, parents).items()}
    if isinstance(info, types.EnumType):
        return {"str": {member.value: {} for member in info.cls}}
    if isinstance(info, types.LiteralType):
        return {"str": {str(value): {} for value in info.values}}
    if isinstance(info, types.CollectionType):
        return {"list": _type(info.item_type, parents)}
    if isinstance(info, types.TupleType):
        items = {str(n): _type(item, parents) for n, item in enumerate(info.item_types)}
        return {f"tuple of {len(items)}": items}
    if isinstance(info, types.DictType):
        return {"map": _type(info.value_type, parents)}
    if hasattr(info, "fields"):
        return {"recursive": {}} if info.cls in parents else _record(info, (*parents, info.cls))
    return {type(info).__name__.removesuffix("Type").lower(): {}}


def _record(info, parents):
    is_array = isinstance(info, types.NamedTupleType) or getattr(info, "array_like", False)
    omits_defaults = isinstance(info, types.StructType) and info.cls.__struct_config__.omit_defaults
    fields = {}
    for position, field in enumerate(info.fields):
        entry = fields[field.encode_name] = _type(field.type, parents)
        if is_array:
            entry["position"] = position
        if field.required:
            entry["required"] = True
        elif field.default is not msgspec.NODEFAULT:
            entry |= _default(field.default)
        if field.required or not omits_defaults:
            entry["present"] = True  # an older node may be unable to read a record without it
    tag = getattr(info, "tag", None)
    shape = "array" if is_array else "object"
    return {f"{shape} {info.tag_field}={tag}" if tag else shape: fields}


def _default(value):
    """A missing field is read as its default, so the default is part of the format."""
    encoded = json.loads(msgspec.json.encode(value))
    return {} if isinstance(encoded, dict | list) else {"default": encoded}
