"""What a run takes from who began it: expressions in its job's request, and their values.

A step of a workflow and a run that an event began have such values; to all other runs the text is
what it says. A value is never code and never says which server is called: it has no place in a line
for a shell, in a statement of SQL and in the host of a URL.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, Final

from pydantic import ValidationError

from engine.core.errors import Problem
from engine.model.asked import PLACE
from engine.model.checked import problem_of
from engine.model.execution import Change
from engine.model.expression import (
    Faulty,
    as_text,
    check,
    evaluate,
    expressions_in,
    filled,
    filled_json,
    filled_url,
)
from engine.model.job import JobSpec
from engine.model.references import writer_of
from engine.model.targets import PROTOCOLS

MARK: Final = "${{"
_ALONE: Final = re.compile(r"\s*\$\{\{((?:(?!\}\}).)*)\}\}\s*", re.DOTALL)
CODE: Final = {"run": "env, and use it as a variable", "statement": "parameters"}
"""Options that are code, and where a value belongs instead."""


def takes_values(spec: JobSpec) -> bool:
    """Whether a job's request has expressions."""
    return any(MARK in text for _, text in _texts(spec))


def misplaced(spec: JobSpec) -> Iterator[Problem]:
    """What is wrong with the expressions of a request."""
    for field, text in _texts(spec):
        if MARK not in text:
            continue
        name = field.partition(".")[0]
        host = text.partition("://")[2].partition("/")[0]
        if name in CODE:
            yield Problem(field, "has an expression, and is code", f"give it under {CODE[name]}")
        elif name in PLACE and (spec.target is not None or MARK in host):
            yield Problem(field, "has an expression where the server is named", "write its name")
        for one in expressions_in(text):
            try:
                check(one)
            except Faulty as error:
                yield Problem(field, str(error))


def with_values(spec: JobSpec, known: Mapping[str, Any]) -> Change | None:
    """What a run sends otherwise than its job: the same with values; None where it takes none.

    Args:
        spec: what the job says.
        known: by name, what its expressions may use.

    Raises:
        Faulty: an expression has no value, or one that does not fit its place.
    """
    if not takes_values(spec):
        return None
    if spec.target is None:
        return _request(spec, known)
    kind = PROTOCOLS.get(spec.target.protocol)
    if kind is None:
        raise Faulty(f"this node does not know the protocol {spec.target.protocol}")
    options = {
        name: value if name in (*PLACE, *CODE) else _filled(value, known, name in kind.TYPED)
        for name, value in spec.target.options.items()
    }
    try:
        checked = kind.model_validate(options)
    except ValidationError as error:
        fault = problem_of(error.errors()[0], kind)
        raise Faulty(f"{fault.field} {fault.reason}") from None
    differing = {
        name: value for name, value in options.items() if value != spec.target.options[name]
    }
    url = checked.address
    return Change(options=differing, url=None if url == spec.target.address else url)


def resolved(written: Any, known: Mapping[str, Any]) -> Any:
    """A value as written, with its expressions' values; what is one expression becomes its value.

    >>> resolved({"a": "${{ inputs.n }}", "b": "n${{ inputs.n }}"}, {"inputs": {"n": 2}})
    {'a': 2, 'b': 'n2'}
    """
    if isinstance(written, str):
        if (alone := _ALONE.fullmatch(written)) is not None:
            return evaluate(alone[1], known)
        return filled(written, known) if MARK in written else written
    if isinstance(written, Mapping):
        return {name: resolved(one, known) for name, one in written.items()}
    if isinstance(written, list | tuple):
        return [resolved(one, known) for one in written]
    return written


def _request(spec: JobSpec, known: Mapping[str, Any]) -> Change:
    webhook = spec.webhook
    headers = {name: filled(value, known) for name, value in webhook.headers.items()}
    for name, value in headers.items():
        if any(sign in value for sign in "\r\n\x00"):
            raise Faulty(f"the header {name} would have a line break")
    url = filled_url(webhook.url, known)
    return Change(
        url=None if url == webhook.url else url,
        headers=None if headers == webhook.headers else headers,
        body=_body(webhook.body, webhook.headers, known) if MARK in webhook.body else None,
    )


def _body(body: str, headers: Mapping[str, str], known: Mapping[str, Any]) -> str:
    """A value in a body stands as its place wants it written."""
    if body.lstrip().startswith(("{", "[", '"')):
        return filled_json(body, known)
    return filled(body, known, writer_of(body, headers))


def _filled(value: Any, known: Mapping[str, Any], is_typed: bool = False) -> Any:
    if isinstance(value, str):
        if is_typed and (alone := _ALONE.fullmatch(value)) is not None:
            result = evaluate(alone[1], known)
            return result if result is None or isinstance(result, bool) else as_text(result)
        return filled_json(value, known) if value.lstrip()[:1] in "{[" else filled(value, known)
    if isinstance(value, Mapping):
        return {name: _filled(one, known, is_typed) for name, one in value.items()}
    if isinstance(value, list | tuple):
        return [*map(partial(_filled, known=known), value)]
    return value


def _texts(spec: JobSpec) -> Iterator[tuple[str, str]]:
    """All texts of a request, and where each stands."""
    if spec.target is not None:
        yield from _within("", spec.target.options)
        return
    webhook = spec.webhook
    yield from (("url", webhook.url), ("body", webhook.body))
    yield from _within("headers", webhook.headers)


def _within(place: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, str):
        yield place, value
    elif isinstance(value, Mapping):
        for name, one in value.items():
            yield from _within(f"{place}.{name}".lstrip("."), one)
    elif isinstance(value, list | tuple):
        for number, one in enumerate(value):
            yield from _within(f"{place}.{number}", one)
