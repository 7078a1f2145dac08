"""The short form of a job document, which has `command` or `url` in place of a whole target."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.defaults import PERIOD_DEFAULTS
from engine.model.jobs.image_form import IMAGE_FIELDS, target_in_image
from engine.timing.schedule_words import is_in_words, read_schedule

SHORT_FIELDS: Final = frozenset({"command", "url", "host", *IMAGE_FIELDS})


def refers_to_template(document: object) -> bool:
    """Return whether a job document has `template`, `version` and `values` instead of a target."""
    return isinstance(document, Mapping) and document.get("template") is not None


def expanded(document: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a job document in its full form. This only renames fields.

    >>> expanded({"name": "ping", "url": "https://example.org"})
    {'name': 'ping', 'webhook': {'url': 'https://example.org'}}

    Raises:
        InvalidDocument: it has two targets, or a host without a command.
    """
    if not isinstance(document, Mapping) or SHORT_FIELDS.isdisjoint(document):
        return document
    given = {name: value for name, value in document.items() if value is not None}
    if "host" in given and "command" not in given:
        hint = "with dispatch, write labels: {host: NAME} in its command"
        raise InvalidDocument([Problem("host", "applies only to the field command", hint)])
    return with_full_target(given)


def expanded_patch(patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return a merge patch of a job in its full form, with what its fields imply.

    >>> expanded_patch({"schedule": "@daily"})
    {'follows_upstream': None, 'schedule': '@daily'}
    """
    implied: dict[str, Any] = {}
    if patch.get("schedule"):
        implied["follows_upstream"] = None
    if is_in_words(patch.get("schedule")):
        implied["dialect"] = None
        with suppress(InvalidDocument):  # it is reported when the patched job is read
            if "timezone" in read_schedule(patch["schedule"]).fields:
                implied["timezone"] = None
    if "covers" in patch:
        implied["inherits_covers"] = None
    if patch.get("covers") or ("schedule" in patch and not patch["schedule"]):
        implied |= PERIOD_DEFAULTS
    return implied | with_full_target(patch)


def with_full_target(document: Mapping[str, Any]) -> dict[str, Any]:
    """Replace the short fields of a job document or a patch with `webhook` or `dispatch`."""
    fields = {name: value for name, value in document.items() if name not in SHORT_FIELDS}
    image_fields = [name for name in IMAGE_FIELDS if document.get(name) is not None]
    if image_fields and "command" not in document:
        hint = "write the command too, or set the option under dispatch"
        raise InvalidDocument([Problem(image_fields[0], "applies only to the field command", hint)])
    if not (short := [name for name in ("url", "command", "host") if name in document]):
        return fields
    others = [name for name in ("webhook", "dispatch") if document.get(name) is not None]
    # `command` and `host` describe one target together, but `url` excludes both.
    if others := others + (short[1:] if "url" in short else []):
        hint = "a job has one target; remove one of the two"
        raise InvalidDocument([Problem(short[0], f"cannot be combined with {others[0]}", hint)])
    if "url" in short:
        return fields | {"webhook": {"url": document["url"]}}
    command = document.get("command", {})
    options = dict(command) if isinstance(command, Mapping) else {"run": command}
    if "host" in short:
        # `host` is short for the label of that name.
        if "labels" in options:
            hint = "make the host one of the labels"
            raise InvalidDocument([Problem("host", "cannot be combined with labels", hint)])
        options["labels"] = {"host": document["host"]}
    protocol, options = target_in_image(options, document) if image_fields else ("command", options)
    return fields | {"dispatch": {"type": protocol, protocol: options}}
