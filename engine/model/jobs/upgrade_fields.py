"""Reads the fields that an upgrade can write into a job, which are listed in `_DEFAULTS`.

The files that users maintain lack what an upgrade wrote, so a document that omits such a value
keeps it. Once a user has changed the value, the field is like any other.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec import structs

from engine.model.jobs.job import Document, JobSpec
from engine.model.validation.reader import Reader

_DEFAULTS: Final[dict[str, Any]] = {"separate_streams": False}


def with_upgrade_fields(
    reader: Reader, written: Mapping[str, Any], spec: JobSpec, stored: JobSpec | None
) -> JobSpec:
    """Return a spec with these fields from its document, or else from the job that it edits."""
    values: dict[str, Any] = {"separate_streams": reader.flag("separate_streams", False)}
    if stored is None:
        return structs.replace(spec, **values)
    # A job keeps `compatibility` until the last node is upgraded, unless it gets a new request.
    kept = (*_DEFAULTS, "compatibility") if stored.has_same_request(spec) else _DEFAULTS
    unchanged = tuple(
        name
        for name in stored.set_by_upgrade
        if name in kept and (written.get(name) is None or values.get(name) == getattr(stored, name))
    )
    values |= {name: getattr(stored, name) for name in unchanged}
    return structs.replace(spec, **values, set_by_upgrade=unchanged)


def without_upgrade_values(document: Document, spec: JobSpec) -> Document:
    """Return a job's document without what an upgrade wrote, to compare it with its source."""
    return {name: value for name, value in document.items() if name not in spec.set_by_upgrade}


def spec_without_upgrade_values(spec: JobSpec) -> JobSpec:
    """Return a job's spec without what an upgrade wrote, to compare it with its source."""
    cleared = {name: _DEFAULTS[name] for name in spec.set_by_upgrade if name in _DEFAULTS}
    return structs.replace(spec, **cleared, compatibility=(), repeatable=False, set_by_upgrade=())
