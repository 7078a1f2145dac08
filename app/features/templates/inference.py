"""Infers a template's values from a job that does not store them all, as after an edit by hand.

Other jobs store all their values by variable, and never need this.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any
from urllib.parse import parse_qsl, unquote

from engine.model.templates.template import Template
from engine.model.templates.template_rendering import PLACEHOLDER, as_text, is_form, job_form

type Path = tuple[str, ...]


def infer_values(template: Template, document: Mapping[str, Any]) -> dict[str, str]:
    """Infer, as text, the template values from which a job document was rendered.

    Fields that were edited afterwards are ignored. A variable is omitted if two fields imply
    different values for it.
    """
    candidates: dict[str, set[str]] = {}
    for name, value in _inferred_values(template, job_form(template.job), document, ()):
        candidates.setdefault(name, set()).add(value)
    return {name: values.pop() for name, values in candidates.items() if len(values) == 1}


def _inferred_values(
    template: Template, written: Any, live: Any, path: Path
) -> Iterator[tuple[str, str]]:
    if isinstance(written, Mapping | list) and isinstance(live, str):  # a serialized request body
        live = _read_body(live, is_form(template.job.get("webhook", {})))
    if isinstance(written, Mapping) and isinstance(live, Mapping):
        for key, value in written.items():
            if key in live:
                yield from _inferred_values(template, value, live[key], (*path, str(key)))
    elif isinstance(written, list) and isinstance(live, list) and len(written) == len(live):
        for value, lives in zip(written, live, strict=True):
            yield from _inferred_values(template, value, lives, path)
    elif isinstance(written, str) and isinstance(live, str | int | float):
        decode = unquote if path == ("webhook", "url") else str
        yield from _match_placeholders(written, str(as_text(live)), decode)


def _match_placeholders(
    written: str, live: str, decode: Callable[[str], str]
) -> Iterator[tuple[str, str]]:
    pieces = PLACEHOLDER.split(
        written.strip() if PLACEHOLDER.fullmatch(written.strip()) else written
    )
    names = pieces[1::2]
    if not names:
        return
    pattern = "(.*?)".join(re.escape(text) for text in pieces[::2])
    if pattern.startswith("(.*?)/(") and "://" in live:  # a base URL has slashes of its own
        pattern = pattern.replace("(.*?)", "(.*)", 1)
    match = re.fullmatch(pattern, live, re.DOTALL)
    if match:
        for position, (name, value) in enumerate(zip(names, match.groups(), strict=True)):
            is_address = position == 0 and not pieces[0]
            yield name, value if is_address else decode(value)


def _read_body(live: Any, form: bool) -> Any:
    if not isinstance(live, str):
        return None
    if form:
        return dict(parse_qsl(live, keep_blank_values=True))
    try:
        return json.loads(live)
    except ValueError:
        return None
