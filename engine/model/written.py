"""What of a job somebody wrote: its document without what it says by default only.

A job keeps values, not texts. What is not the default was written, as far as values tell; where
they do not, `JobSpec.written` has the field's path: plain where it was written although it is the
default, and after a `-` where a node's own settings gave the value. Jobs of releases that did not
note it, and edits that change nothing else, are as their values tell. An HTTP job whose user stated
no retry policy also has `NO_RETRY_POLICY` there.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from operator import attrgetter
from typing import Any, Final, NamedTuple

from engine.model.dependencies import ALSO, FIELD
from engine.model.document import job_document
from engine.model.job import (
    NO_RETRY_POLICY,
    Document,
    JobSpec,
    ReportOrder,
    Webhook,
    WindowStart,
    unsaved,
)
from engine.model.target_document import report_document

_BLANK: Final = JobSpec(
    name="-", schedule="-", webhook=Webhook(url="-"), window_start=WindowStart.DRAWN
)


class _Field(NamedTuple):
    """A field that has a default: its path in documents, and in a spec."""

    path: str
    parts: tuple[str, ...]
    attribute: str
    default: Any


def _field(path: str, attribute: str = "") -> _Field:
    attribute = attribute or path
    return _Field(path, tuple(path.split(".")), attribute, attrgetter(attribute)(_BLANK))


FIELDS: Final = (
    _field("description"),
    _field("timezone"),
    _field("dialect"),
    _field("dst"),
    _field("starts_at", "starts_us"),
    _field("ends_at", "ends_us"),
    _field("calendar"),
    _field("on_closed"),
    _field("webhook.method"),
    _field("webhook.headers"),
    _field("webhook.body"),
    _field("webhook.auth"),
    _field("webhook.success_codes"),
    _field("webhook.status_url"),
    _field("webhook.cloudevent"),
    _field("webhook.connection"),
    _field("webhook.retry_codes"),
    _field("webhook.follow_redirects"),
    _field("webhook.signing_keys"),
    _field("webhook.accepted"),
    _field("retry_policy.max_attempts"),
    _field("retry_policy.initial_interval", "retry_policy.initial_interval_us"),
    _field("retry_policy.max_interval", "retry_policy.max_interval_us"),
    _field("retry_policy.multiplier"),
    _field("timeout", "timeout_us"),
    _field("concurrency"),
    _field("guarantee"),
    _field("missed_run_policy"),
    _field("catch_up_window", "catch_up_us"),
    _field("tags"),
    _field("window", "window_us"),
    _field("window_start"),
    _field("semaphores"),
    _field("on_full"),
    _field("after_last_run"),
    _field("dependencies"),
    _field("region_config"),
)
_values: Final[Callable[[JobSpec], tuple[Any, ...]]] = attrgetter(
    *(one.attribute for one in FIELDS)
)
ALWAYS: Final = ("name", "namespace", "schedule", "enabled")
"""What every job says, whoever wrote it."""
_POLICY: Final = "retry_policy"
_READ_BACK: Final = "updated_at"
"""A document with this was read from here, and says all of its defaults."""
_ORIGIN: Final = re.compile(r"[^/]*//[^/?#]*")


def noted(
    document: Mapping[str, Any],
    spec: JobSpec,
    stored: JobSpec | None = None,
    said: Mapping[str, Any] | None = None,
) -> tuple[str, ...]:
    """What `JobSpec.written` is for a document.

    Args:
        document: of the whole job.
        spec: what it was read as.
        stored: of the job that it replaces.
        said: what of the document somebody wrote, where the rest was added from what is stored.
    """
    document = _in_our_words(document)
    is_read_back = stored is not None and (said is not None or _READ_BACK in document)
    told = _in_our_words(said) if said is not None else document
    reads_text = not is_read_back or said is not None
    found = []
    lacks_policy = not is_read_back or (stored is not None and NO_RETRY_POLICY in stored.written)
    for one, value, before in zip(FIELDS, _values(spec), _values(stored or _BLANK), strict=True):
        differs = value is not one.default and value != one.default
        wrote = reads_text and _says(told, one.parts)
        if not wrote and is_read_back and stored is not None:
            wrote = _wrote(stored, one, value) if value == before else differs or said is None
        if wrote is not differs:
            found.append(one.path if wrote else f"-{one.path}")
        if wrote and one.parts[0] == _POLICY:
            lacks_policy = False
    if lacks_policy and spec.calls_a_url:
        found.append(NO_RETRY_POLICY)
    return tuple(found)


def toggles_retry_policy(before: tuple[str, ...], after: tuple[str, ...]) -> bool:
    """Whether the only difference in what was written is that a retry policy is stated or removed.

    >>> stated = ("retry_policy.max_attempts",)
    >>> toggles_retry_policy((NO_RETRY_POLICY,), stated), toggles_retry_policy((), stated)
    (True, False)
    """
    changes = {path.removeprefix("-") for path in {*before} ^ {*after}}
    is_about_policy = all(path.startswith(_POLICY) for path in changes)
    return is_about_policy and _POLICY in changes and len(changes) > 1


def _in_our_words(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """The same in our words; a call that is written as `dispatch.http` stands as `webhook`."""
    for name in ALSO:
        if name in document:
            document = {**document, FIELD: document.get(FIELD) or document[name]}
    dispatch = document.get("dispatch")
    if isinstance(dispatch, Mapping) and "http" in dispatch:
        return {**document, "webhook": dispatch["http"]}
    return document


def _says(document: Any, parts: tuple[str, ...]) -> bool:
    for part in parts:
        if document is None:
            return False
        document = document.get(part)  # its shape is right: it was read
    return document is not None


def _wrote(spec: JobSpec, one: _Field, value: Any) -> bool:
    """Whether somebody wrote a field of a stored job that has this value."""
    if value is one.default or value == one.default:
        return one.path in spec.written
    return not spec.written or f"-{one.path}" not in spec.written


def as_written(spec: JobSpec, enabled: bool) -> Document:
    """The document of a job with what somebody wrote, its secrets hidden.

    The scheme and the host of its URL are in small letters, as they mean the same.
    """
    whole = job_document(unsaved(spec, enabled=enabled))
    document = {name: whole[name] for name in ALWAYS}
    for one, value in zip(FIELDS, _values(spec), strict=True):
        if not _wrote(spec, one, value):
            continue
        first, *rest = one.parts
        if first not in whole:
            continue  # it has no webhook
        if not rest:
            document[first] = whole[first]
        else:
            document.setdefault(first, {})[rest[0]] = whole[first][rest[0]]
    if spec.calls_a_url:
        url = _ORIGIN.sub(lambda found: found[0].lower(), whole["webhook"]["url"], count=1)
        document["webhook"] = {"url": url, **document.get("webhook", {})}
    else:
        document["dispatch"] = _dispatch(spec, whole["dispatch"])
    return document


def _dispatch(spec: JobSpec, dispatch: Document) -> Document:
    """What a job does that calls no URL, without the defaults of its protocol."""
    kind = dispatch["type"]
    if spec.target is not None:
        said = {
            name: value for name, value in dispatch[kind].items() if name in spec.target.options
        }
        return {"type": kind, kind: said}
    usual = report_document(ReportOrder(kind=""))
    said = {name: value for name, value in dispatch[kind].items() if usual.get(name) != value}
    return {"type": kind, kind: said}
