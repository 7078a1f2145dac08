"""Saves memory by interning values that jobs share, such as zones, schedules and policies.

A decoded job has its own object for every field. Each is replaced with an equal object seen before,
which is safe because they are never mutated. A value that equals a default is replaced with the
default object itself, so that equal jobs serialize to equal bytes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import Enum
from itertools import compress
from operator import attrgetter, is_not
from typing import Any, Final

from msgspec import NODEFAULT
from msgspec.structs import FieldInfo, fields, force_setattr

from engine.core.ids import JobId
from engine.core.value import Value
from engine.model.jobs.job import Job, JobSpec, Webhook

INTERNED_VALUES_MAX: Final = 65_536
"""The most values interned per field. At this limit, the field's cache is cleared."""


class _FieldInterner:
    """Interns the fields of one struct type, except for those that are unique to each instance.

    Enum fields are skipped, because their members are already singletons.
    """

    def __init__(self, kind: type[Value], unlike: set[str]):
        shared = [
            field for field in fields(kind) if field.name not in unlike and not _is_enum(field)
        ]
        self._values: Callable[[Value], tuple[Any, ...]] = attrgetter(*(f.name for f in shared))
        self._caches = [(field.name, _initial_cache(field)) for field in shared]
        self._defaults = [_default(field) for field in shared]

    def share(self, value: Value) -> None:
        """Replace, in place, each field value that equals one seen before."""
        values = self._values(value)
        is_set = map(is_not, values, self._defaults)  # most are not, so they are skipped in C
        for current, (name, cache) in compress(zip(values, self._caches, strict=True), is_set):
            key = tuple(current.items()) if type(current) is dict else current
            interned = cache.get(key)
            if interned is None:
                if len(cache) >= INTERNED_VALUES_MAX:
                    cache.clear()
                cache[key] = current
            elif interned is not current:
                force_setattr(value, name, interned)


def _is_enum(field: FieldInfo) -> bool:
    return isinstance(field.type, type) and issubclass(field.type, Enum)


def _default(field: FieldInfo) -> Any:
    return field.default if field.default is not NODEFAULT else NotImplemented


def _initial_cache(field: FieldInfo) -> dict[Any, Any]:
    """Return a field's initial intern cache, which holds only its default."""
    if field.default_factory is not NODEFAULT:
        empty = field.default_factory()
        return {tuple(empty): empty}
    return {} if field.default is NODEFAULT else {field.default: field.default}


_JOB: Final = _FieldInterner(
    Job, {"id", "spec", "enabled", "version", "generation", "updated_at", "ping_key"}
)
_SPEC: Final = _FieldInterner(
    JobSpec, {"name", "webhook", "report", "target", "steps", "inputs", "schedule_inputs"}
)
_WEBHOOK: Final = _FieldInterner(Webhook, {"url"})
_NONE: Final[Mapping[JobId, JobId]] = {}


def intern_job(job: Job, ids: Mapping[JobId, JobId] = _NONE) -> Job:
    """Intern the values that a job has in common with other jobs, and return the job.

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
    >>> intern_job(first).spec.schedule is intern_job(second).spec.schedule
    True

    Args:
        job: modified in place.
        ids: the job IDs already in memory, each mapped to itself.
    """
    _JOB.share(job)
    if (interned_id := ids.get(job.id)) is not None:
        force_setattr(job, "id", interned_id)
    spec = job.spec
    _SPEC.share(spec)
    _WEBHOOK.share(spec.webhook)
    if job.updated_at == job.created_at:
        force_setattr(job, "updated_at", job.created_at)
    return job
