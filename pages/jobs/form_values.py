"""Converts any job document, even an invalid one, to values that the job form can show."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from app.console.widgets.target import EMPTY_WEBHOOK
from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import default_fields
from engine.model.jobs.document import parse_job
from engine.model.jobs.following import lacks_own_schedule
from engine.model.jobs.job import unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.target_fields import AUTH_TYPES
from pages.jobs.job_defaults import NEW_JOB
from pages.jobs.job_inputs import INPUT_FIELDS
from pages.jobs.periods import COVERS

_TEXT_FIELDS: Final = (
    *("name", "namespace", "description", "schedule", "timezone", "starts_at", "ends_at"),
    *("calendar", "window", "timeout", "catch_up_window", "success_condition"),
    *("webhook.url", "webhook.body", "webhook.connection", "webhook.status_url"),
)
_FLAGS: Final = ("as_cron", "follows_upstream", "inherits_covers", "latest_only")
"""Flags that are not parsed, because some are invalid or dropped on their own."""
_VALID_WEBHOOK: Final = {"url": "http://any", "status_url": "/{execution_id}"}
_VALID_JOB: Final = {"name": "any.job", "namespace": "any.namespace", "schedule": "@daily"}


def form_values(
    document: Mapping[str, Any], stored: Mapping[str, Any] | None, zone: str
) -> tuple[dict[str, Any], list[str]]:
    """Return a value for every field of the form, and the paths of those it cannot show.

    A field that the document omits, or that cannot be shown, gets the value that omitting it means.
    `zone` is the time zone of the cluster.
    """
    webhook = EMPTY_WEBHOOK | {"method": "GET"}
    values: dict[str, Any] = (
        NEW_JOB | default_fields(document) | {"timezone": zone, "webhook": webhook}
    )
    if stored:
        values |= {name: stored[name] for name in ("name", "namespace", "enabled", "timezone")}
    fields = dict(document)
    if isinstance(fields.get("webhook"), dict):
        fields |= {f"webhook.{name}": value for name, value in fields.pop("webhook").items()}
    not_shown = []
    for path, value in fields.items():
        section = webhook if path.startswith("webhook.") else values
        name = path.removeprefix("webhook.")
        if value is None or value == section.get(name):
            continue
        if path == "retry_policy" and isinstance(value, dict):  # the attempts depend on the target
            value = {"max_attempts": values[path]["max_attempts"]} | value  # noqa: PLW2901  # see above
        try:
            section[name] = value if _is_shown_as_written(path, value) else _parsed(path, value)
        except InvalidDocument, KeyError:
            not_shown.append(path)
    if lacks_own_schedule(document):  # the document of a follower has its upstream's schedule
        values["schedule"] = ""
    return values, not_shown


def _is_shown_as_written(path: str, value: Any) -> bool:
    """Return whether a field's widgets accept this value, whether or not it is valid."""
    if path in _TEXT_FIELDS:
        return isinstance(value, str)
    if path in _FLAGS:
        return isinstance(value, bool)
    if path == "covers":
        return value in ("", *COVERS)
    if path in INPUT_FIELDS:
        return True
    if not isinstance(value, dict):
        return False
    if path == "code":  # it has no widget, and saving leaves it as it is
        return True
    kind = value.get("type")
    if path == "dispatch" and isinstance(kind, str) and kind not in ("http", "report"):
        return isinstance(value.get(kind) or {}, dict)
    return path == "webhook.headers" or (path == "webhook.auth" and kind in AUTH_TYPES)


def _parsed(path: str, value: Any) -> Any:
    """Return a field's value in the spelling of the API, such as `POST` for `post`.

    Raises:
        InvalidDocument: the value is invalid.
        KeyError: the API returns the value in another field.
    """
    name = path.removeprefix("webhook.")
    if name != path:
        fields = {"webhook": _VALID_WEBHOOK | {name: value}}
    else:
        fields = {name: value} if name == "dispatch" else {"webhook": _VALID_WEBHOOK, name: value}
    spec, enabled = parse_job(_VALID_JOB | fields)
    document = job_document(unsaved_job(spec, enabled=enabled))
    if name == "dispatch" and (span := (value.get("report") or {}).get("span")):
        document[name]["report"]["span"] = str(span)  # 30d, instead of 720h
    return document["webhook"][name] if name != path else document[name]
