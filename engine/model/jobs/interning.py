"""Saves memory by interning values that jobs share, such as zones, schedules and policies.

A decoded job has its own object for every field. Each is replaced with an equal object seen before,
which is safe because they are never mutated. A value that equals a default is replaced with the
default object itself, so that equal jobs serialize to equal bytes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from enum import Enum
from itertools import compress
from operator import attrgetter, is_not
from typing import Any, Final

from msgspec import NODEFAULT
from msgspec.structs import FieldInfo, astuple, fields, force_setattr

from engine.core.ids import JobId
from engine.core.value import Value
from engine.model.jobs.job import Job, JobSpec, Webhook

INTERNED_VALUES_MAX: Final = 65_536
"""The most values interned per field. At this limit, the field's cache is cleared."""


class _Field:
    """The interned values of one field."""

    def __init__(self, field: FieldInfo):
        self._name, self._value_of = field.name, attrgetter(field.name)
        self._initial = _initial_cache(field)
        self._cache = self._initial.copy()

    def share(self, structs: Sequence[Value]) -> None:
        """Replace, in place, each value of this field that equals one seen before."""
        if len(self._cache) >= INTERNED_VALUES_MAX:
            self._cache = self._initial.copy()
        name, value_of, interned = self._name, self._value_of, self._cache.setdefault
        for struct in structs:
            value = value_of(struct)
            key = tuple(value.items()) if type(value) is dict else value
            force_setattr(struct, name, interned(key, value))


class _StructInterner:
    """Interns the fields of one struct type, except for those that are unique to each instance.

    Enum fields are skipped, because their members are already singletons.
    """

    def __init__(self, kind: type[Value], unique: set[str]):
        self._defaults = [field.default for field in fields(kind)]
        self._fields = [
            None if field.name in unique or _is_enum(field) else _Field(field)
            for field in fields(kind)
        ]

    def share(self, structs: Sequence[Value]) -> None:
        """Intern the fields that any of the structs sets. Most are not set, and cost no loop."""
        shapes = {
            bytes(map(is_not, astuple(struct), self._defaults, strict=True)) for struct in structs
        }
        for field in {field for shape in shapes for field in compress(self._fields, shape)}:
            if field is not None:
                field.share(structs)


def _is_enum(field: FieldInfo) -> bool:
    return isinstance(field.type, type) and issubclass(field.type, Enum)


def _initial_cache(field: FieldInfo) -> dict[Any, Any]:
    """Return a field's initial intern cache, which holds only its default."""
    if field.default_factory is not NODEFAULT:
        empty = field.default_factory()
        return {tuple(empty): empty}
    return {} if field.default is NODEFAULT else {field.default: field.default}


_JOB: Final = _StructInterner(
    Job, {"id", "spec", "enabled", "version", "generation", "updated_at", "ping_key"}
)
_SPEC: Final = _StructInterner(
    JobSpec,
    {
        "name",
        "webhook",
        "report",
        "target",
        "steps",
        "inputs",
        "schedule_inputs",
        "template_secrets",
        "sealed",
    },
)
_WEBHOOK: Final = _StructInterner(Webhook, {"url"})
_NONE: Final[Mapping[JobId, JobId]] = {}


def intern_jobs(jobs: Sequence[Job], ids: Mapping[JobId, JobId] = _NONE) -> None:
    """Intern the values that jobs have in common with each other and with earlier jobs.

    >>> first, second = (
    ...     Job(
    ...         id=name,
    ...         spec=JobSpec(name=name, schedule="".join(["@", "daily"])),
    ...         enabled=True,
    ...         version=1,
    ...         generation=1,
    ...         created_at=0,
    ...         updated_at=0,
    ...         updated_by="",
    ...     )
    ...     for name in "ab"
    ... )
    >>> intern_jobs([first, second])
    >>> first.spec.schedule is second.spec.schedule
    True

    Args:
        jobs: modified in place.
        ids: the job IDs already in memory, each mapped to itself.
    """
    specs = [job.spec for job in jobs]
    _JOB.share(jobs)
    _SPEC.share(specs)
    _WEBHOOK.share([spec.webhook for spec in specs])
    for job in jobs:
        force_setattr(job, "id", ids.get(job.id, job.id))
        if job.updated_at == job.created_at:
            force_setattr(job, "updated_at", job.created_at)
