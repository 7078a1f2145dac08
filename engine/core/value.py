"""Base classes for compact, frozen structs that the garbage collector does not track.

Because they are untracked, a million jobs do not delay a scheduler tick. This requires that they
are never part of a reference cycle, which being frozen guarantees. A field is omitted from JSON
only if its value *is* the default object, which interning ensures for stored values.
"""

from __future__ import annotations

import msgspec


class Value(msgspec.Struct, frozen=True, kw_only=True, gc=False, omit_defaults=True):
    """Base class of immutable values. Use `msgspec.structs.replace` to get a changed copy."""


class Record(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """Base class of high-volume records, such as one per run. JSON includes all fields."""
