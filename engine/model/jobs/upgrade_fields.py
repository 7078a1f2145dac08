"""Keeps the values that an upgrade has written into the fields of `_DEFAULTS`.

The files that users maintain lack what an upgrade wrote, so a document that omits such a value
keeps it. Once a user has changed the value, the field is like any other.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

from msgspec import structs

from engine.model.jobs.job import Document, JobSpec

_DEFAULTS: Final[dict[str, Any]] = {"separate_streams": False}


def with_upgrade_values(spec: JobSpec, given: Collection[str], stored: JobSpec) -> JobSpec:
    """Return an edited spec with what an upgrade wrote, unless the `given` fields change that."""
    # A job keeps `compatibility` until the last node is upgraded, unless it gets a new request.
    kept = (*_DEFAULTS, "compatibility") if stored.has_same_request(spec) else _DEFAULTS
    values: dict[str, Any] = {
        name: getattr(stored, name)
        for name in stored.set_by_upgrade
        if name in kept and (name not in given or getattr(spec, name) == getattr(stored, name))
    }
    return structs.replace(spec, **values, set_by_upgrade=tuple(values))


def without_upgrade_values(document: Document, spec: JobSpec) -> Document:
    """Return a job's document without what an upgrade wrote, to compare it with its source."""
    return {name: value for name, value in document.items() if name not in spec.set_by_upgrade}


def spec_without_upgrade_values(spec: JobSpec) -> JobSpec:
    """Return a job's spec without what an upgrade wrote, to compare it with its source."""
    cleared = {name: _DEFAULTS[name] for name in spec.set_by_upgrade if name in _DEFAULTS}
    return structs.replace(spec, **cleared, compatibility=(), repeatable=False, set_by_upgrade=())
