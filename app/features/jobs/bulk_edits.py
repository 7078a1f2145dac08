"""The edits that a bulk request makes to each job: a merge patch, or find and replace."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Final, NamedTuple

from app.api.merge import merged
from app.api.problems import invalid
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Document
from engine.model.jobs.short_form import expanded_patch

SEARCHED_FIELDS: Final = ("description", "webhook", "dispatch")
_KEYWORD_FIELDS: Final = ("type", "method")
"""Fields whose values are Chronos's own words, and not the user's text."""
_USER_MAPS: Final = ("headers", "env", "labels", "parameters")
"""Objects whose keys the user chooses."""


class BulkEdit(NamedTuple):
    """An edit of a job's document, with a summary for the comment of the new version."""

    apply: Callable[[Document], Document]
    summary: str


def parse_edit(body: Document) -> BulkEdit:
    """Return the edit of a `change` or `replace` request.

    Raises:
        InvalidDocument: the action's options are missing or of the wrong type.
    """
    if body["do"] == "change":
        patch = body.get("change")
        if not isinstance(patch, dict) or not patch:
            raise invalid("change", "is missing or not an object", '{"timezone": "Europe/Berlin"}')
        return BulkEdit(lambda job: merged(job, expanded_patch(patch)), ", ".join(patch))
    find, replacement = body.get("find"), body.get("replacement")
    if not isinstance(find, str) or not find:
        raise invalid("find", "is missing or not text", "the text to look for")
    if not isinstance(replacement, str):
        raise invalid("replacement", "is missing or not text", 'send "" to remove the text')
    # The texts stay out of the comment, because a user may be replacing a credential.
    return BulkEdit(partial(_replace_in_job, find, replacement), "find and replace")


def _replace_in_job(find: str, replacement: str, job: Document) -> Document:
    def replaced(value: Any, parent: str = "") -> Any:
        if isinstance(value, str):
            return HIDDEN.join(part.replace(find, replacement) for part in value.split(HIDDEN))
        if isinstance(value, list):
            return [*map(replaced, value)]
        if isinstance(value, dict):
            keywords = () if parent in _USER_MAPS else _KEYWORD_FIELDS
            return {
                name: item if name in keywords else replaced(item, name)
                for name, item in value.items()
            }
        return value

    return job | {name: replaced(job[name]) for name in SEARCHED_FIELDS if name in job}
