"""Tracks which fields of a job the user set explicitly, as opposed to defaults.

A job stores values, not its original text. A value that differs from the default counts as set by
the user. `JobSpec.written` lists the exceptions by field path: a plain path if the user wrote the
default value, and a path prefixed with `-` if the value is another default.

For jobs stored by releases that did not record this, and for edits that change nothing else, only
the values count.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from operator import attrgetter
from typing import Any, Final, NamedTuple

from engine.model.jobs import part_fields, target_fields
from engine.model.jobs.dependencies import DEPENDENCY_ALIASES, FIELD
from engine.model.jobs.fields import BLANK_SPEC, STORED_FIELDS
from engine.model.jobs.following import inherited_fields
from engine.model.jobs.job import (
    READ_BACK_FIELD,
    Document,
    JobSpec,
    ReportOrder,
    unsaved_job,
)
from engine.model.jobs.job_document import job_document
from engine.model.jobs.short_form import expanded
from engine.model.jobs.target_document import report_document
from engine.model.validation.document_model import DocumentModel

ALWAYS_SHOWN_FIELDS: Final = ("name", "namespace", "schedule", "enabled")
"""The fields that every job document shows, whether or not the user set them."""
_UNTRACKED: Final = (*ALWAYS_SHOWN_FIELDS, "follows_upstream", "inherits_covers", "webhook.url")
_PARTS: Final[dict[str, type[DocumentModel]]] = {
    "webhook": target_fields.Webhook,
    "retry_policy": part_fields.RetryPolicy,
}
"""The fields whose parts are tracked one by one."""


class _Field(NamedTuple):
    """A job field that has a default, with its document path and its spec attribute."""

    path: str
    parts: tuple[str, ...]
    attribute: str
    default: Any


def _paths_and_attributes() -> Iterator[tuple[str, str]]:
    for field in STORED_FIELDS:
        if field.key not in _PARTS:
            yield field.key, field.attribute
            continue
        for name, part in _PARTS[field.key].model_fields.items():
            yield f"{field.key}.{part.alias or name}", f"{field.attribute}.{name}"


_FIELDS: Final = tuple(
    _Field(path, tuple(path.split(".")), attribute, attrgetter(attribute)(BLANK_SPEC))
    for path, attribute in _paths_and_attributes()
    if path not in _UNTRACKED
)
OPTIONAL_FIELDS: Final = frozenset(field.parts[0] for field in _FIELDS)
"""The top-level fields that a job's document shows, as written, only if the user set them."""
_values: Final[Callable[[JobSpec], tuple[Any, ...]]] = attrgetter(
    *(field.attribute for field in _FIELDS)
)
_ORIGIN: Final = re.compile(r"[^/]*//[^/?#]*")


def explicit_field_markers(
    document: Mapping[str, Any],
    spec: JobSpec,
    stored: JobSpec | None = None,
    said: Mapping[str, Any] | None = None,
) -> tuple[str, ...]:
    """Compute `JobSpec.written`, which records the job fields that the user set explicitly.

    Args:
        document: the complete job document.
        spec: the spec parsed from the document.
        stored: the spec of the job being replaced.
        said: the part of the document that the user wrote, if the rest came from the stored job.
    """
    document = _normalize_aliases(expanded(document))
    is_read_back = stored is not None and (said is not None or READ_BACK_FIELD in document)
    user_document = _normalize_aliases(said) if said is not None else document
    written_keys = user_document.keys() if not is_read_back or said is not None else ()
    markers, inherited = [], inherited_fields(spec)
    for field, value, before in zip(
        _FIELDS, _values(spec), _values(stored or BLANK_SPEC), strict=True
    ):
        if field.path in inherited:  # it changes with the upstream, and never counts as set
            continue
        differs = value is not field.default and value != field.default
        wrote = field.parts[0] in written_keys and _has_path(user_document, field.parts)
        if not wrote and is_read_back and stored is not None:
            wrote = (
                _was_explicit(stored, field, value) if value == before else differs or said is None
            )
        if wrote is not differs:
            markers.append(field.path if wrote else f"-{field.path}")
    return tuple(markers)


def has_cronjob_timeout(spec: JobSpec) -> bool:
    """Return whether a job leaves its timeout to its CronJob, so that a copy must omit it."""
    has_cronjob = spec.target is not None and bool(spec.target.options.get("cronjob"))
    return has_cronjob and not is_explicit(spec, "timeout")


def _normalize_aliases(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """Normalize a job document's field aliases, treating `dispatch.http` as `webhook`."""
    for name in DEPENDENCY_ALIASES:
        if name in document:
            document = {**document, FIELD: document.get(FIELD) or document[name]}
    dispatch = document.get("dispatch")
    if isinstance(dispatch, Mapping) and "http" in dispatch:
        return {**document, "webhook": dispatch["http"]}
    return document


def _has_path(document: Any, parts: tuple[str, ...]) -> bool:
    for part in parts:
        if document is None:
            return False
        document = document.get(part)  # the document's structure is already validated
    return document is not None


def is_explicit(spec: JobSpec, name: str) -> bool:
    """Return whether the user set a top-level field of a job, or any part of it."""
    fields = zip(_FIELDS, _values(spec), strict=True)
    return any(
        field.parts[0] == name and _was_explicit(spec, field, value) for field, value in fields
    )


def _was_explicit(spec: JobSpec, field: _Field, value: Any) -> bool:
    """Return whether the user explicitly set a stored job's field, given its value."""
    if spec.follows_upstream and field.path in inherited_fields(spec):
        return False
    if value is field.default or value == field.default:
        return field.path in spec.written
    return not spec.written or f"-{field.path}" not in spec.written


def as_written(spec: JobSpec, enabled: bool) -> Document:
    """Return a job's document with only the fields that the user set, and secrets redacted.

    The URL's scheme and host are lower-cased, since they are case-insensitive.
    """
    full_document = job_document(unsaved_job(spec, enabled=enabled))
    document = {name: full_document[name] for name in ALWAYS_SHOWN_FIELDS}
    if spec.follows_upstream:
        document["follows_upstream"] = True
    for field, value in zip(_FIELDS, _values(spec), strict=True):
        if not _was_explicit(spec, field, value):
            continue
        first, *rest = field.parts
        if first not in full_document:
            continue  # the job has no webhook
        if not rest:
            document[first] = full_document[first]
        else:
            document.setdefault(first, {})[rest[0]] = full_document[first].get(rest[0])
    if spec.calls_a_url:
        url = lower_origin(full_document["webhook"]["url"])
        document["webhook"] = {"url": url, **document.get("webhook", {})}
    else:
        document["dispatch"] = _dispatch(spec, full_document["dispatch"])
    return document


def lower_origin(url: str) -> str:
    """Return a URL with its scheme and host in lower case."""
    return _ORIGIN.sub(lambda match: match[0].lower(), url, count=1)


def _dispatch(spec: JobSpec, dispatch: Document) -> Document:
    """Return the `dispatch` section of a non-HTTP job, without its protocol's defaults."""
    kind = dispatch["type"]
    if spec.target is not None:
        explicit = {
            name: value for name, value in dispatch[kind].items() if name in spec.target.options
        }
        return {"type": kind, kind: explicit}
    usual = report_document(ReportOrder(kind=""))
    explicit = {name: value for name, value in dispatch[kind].items() if usual.get(name) != value}
    return {"type": kind, kind: explicit}
