"""Changes that a replay makes to its job's request. They belong to the run, not the job.

A change takes effect only through `job_with_change`, which dispatch, the history and documents all
use.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from msgspec import structs

from engine.core.durations import format_duration
from engine.model.credentials.redaction import redacted_body, redacted_headers, redacted_url
from engine.model.credentials.references import change_has_escapes
from engine.model.jobs.hidden_commands import hidden_options
from engine.model.jobs.job import COMMAND, Document, Job
from engine.model.runs.execution import Change
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, redacted_options

if TYPE_CHECKING:
    from engine.model.runs.sealed import Sealer

REQUEST_FIELDS: Final = ("url", "method", "headers", "body")
FIELDS: Final = (*REQUEST_FIELDS, "timeout")


@dataclass(frozen=True, slots=True, kw_only=True)
class Difference:
    """A field of a request before and after a change, with secrets redacted."""

    field: str
    before: Any
    after: Any

    def document(self) -> Document:
        """Return a request field's old and new values as a JSON document."""
        return {"field": self.field, "before": self.before, "after": self.after}


def job_with_change(job: Job, change: Change | None) -> Job:
    """Return a job with one run's request overrides applied.

    Args:
        job: the job as it is stored.
        change: the run's change. None leaves the job as it is.
    """
    if change is None:
        return job
    timeout_us = job.spec.timeout_us if change.timeout_us is None else change.timeout_us
    has_escapes = job.spec.has_escapes or change_has_escapes(change)
    if (target := job.spec.target) is not None:
        target = structs.replace(
            target,
            options=target.options | (change.options or {}),
            address=target.address if change.url is None else change.url,
        )
        spec = structs.replace(
            job.spec, target=target, timeout_us=timeout_us, has_escapes=has_escapes
        )
        return structs.replace(job, spec=spec)
    webhook = job.spec.webhook
    webhook = structs.replace(
        webhook,
        url=webhook.url if change.url is None else change.url,
        method=webhook.method if change.method is None else change.method,
        headers=webhook.headers if change.headers is None else change.headers,
        body=webhook.body if change.body is None else change.body,
    )
    spec = structs.replace(
        job.spec, webhook=webhook, timeout_us=timeout_us, has_escapes=has_escapes
    )
    return structs.replace(job, spec=spec)


def opened_change(change: Change | None, sealer: Sealer) -> tuple[Change | None, list[str]]:
    """Return a stored change with its real values, and the sensitive texts in it."""
    if change is None or not change.sealed:
        return change, []
    real, texts = sealer.decrypt(change.sealed, tuple[Change, list[str]])
    return real, texts


def merged_change(first: Change | None, second: Change | None) -> Change | None:
    """Return the change that has the effect of applying one and then the other."""
    if first is None or second is None:
        return first or second
    values = {name: value for name, value in structs.asdict(second).items() if value is not None}
    if first.options:
        values["options"] = first.options | (second.options or {})
    return structs.replace(first, **values)


def change_document(change: Change | None) -> Document | None:
    """Return a replay's request overrides for the API: only set fields, with secrets as `***`."""
    if change is None:
        return None
    document: Document = {}
    if change.options is not None:
        options = redacted_options(hidden_options(COMMAND, change.options))
        document = {name: options.pop(name) for name in HTTP_LIKE_OPTIONS if name in options}
        document |= {"options": options} if options else {}
    elif change.url is not None:
        document["url"] = redacted_url(change.url)
    if change.method is not None:
        document["method"] = change.method
    if change.headers is not None:
        document["headers"] = redacted_headers(change.headers)
    if change.body is not None:
        document["body"] = redacted_body(change.body)
    if change.timeout_us is not None:
        document["timeout"] = format_duration(change.timeout_us)
    return document


def differences(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[Difference]:
    """Return the fields in which two redacted requests differ, in the order of `FIELDS`.

    For protocols other than HTTP, each option is a field, and the address is derived from them.

    >>> differences({"url": "a", "method": "GET"}, {"url": "b", "method": "GET"})
    [Difference(field='url', before='a', after='b')]
    """
    old, new = before.get("options"), after.get("options")
    names: tuple[str, ...] = FIELDS
    if old is not None or new is not None:
        before, after = {**before, **(old or {})}, {**after, **(new or {})}
        option_names = dict.fromkeys([*(old or {}), *(new or {})])
        names = (
            *option_names,
            *(name for name in FIELDS if name not in option_names and name != "url"),
        )
    return [
        Difference(field=name, before=before.get(name), after=after.get(name))
        for name in names
        if before.get(name) != after.get(name)
    ]
