"""What a run takes from who began it: expressions in its job's request, and their values.

A step of a workflow and a run that an event began have such values; to all other runs the text is
what it says. A value is never code and never says which server is called: it has no place in a line
for a shell, in a statement of SQL and in the host of a URL. Values are escaped for their
destination, and `join_values` keeps them from being read as secret references later.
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
from engine.model.execution import Change, Trigger
from engine.model.expression import (
    EXPRESSION,
    Faulty,
    as_text,
    check,
    evaluate,
    expressions_in,
    filled,
    json_pieces_of,
    pieces_of,
    url_pieces_of,
)
from engine.model.job import JobSpec, Target
from engine.model.references import REFERENCE, join_values, writer_of
from engine.model.targets import PROTOCOLS, Options
from engine.model.texts import map_texts, request_texts, texts_in

MARK: Final = "${{"
_ALONE: Final = re.compile(r"\s*\$\{\{((?:(?!\}\}).)*)\}\}\s*", re.DOTALL)
_PLACEHOLDER: Final = re.compile(f"{EXPRESSION.pattern}|{REFERENCE.pattern}", re.DOTALL)
_CONTROL: Final = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
CODE: Final = {"run": "env, and use it as a variable", "statement": "parameters"}
"""Options that are code, and where a value belongs instead."""


def takes_values(spec: JobSpec) -> bool:
    """Whether a job's request has expressions."""
    return any(MARK in text for _, text in _texts(spec))


def lacks_values(spec: JobSpec, trigger: str) -> bool:
    """Whether repeating a run that had this trigger would send expressions instead of values.

    A scheduled run has no values, and sends the same text again.
    """
    had_none = trigger in (Trigger.SCHEDULE, Trigger.BACKFILL)
    return not had_none and not spec.is_workflow and takes_values(spec)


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


def unsafe_expressions(spec: JobSpec) -> Iterator[Problem]:
    """The expressions that a shell would run, or that expect their value to name a secret."""
    texts = [(field, text) for field, text in _texts(spec) if MARK in text]
    for field, text in texts:
        if any(map(REFERENCE.search, expressions_in(text))):
            reason = "has a secret reference inside an expression, where it is not resolved"
            yield Problem(field, reason, "move the reference out of ${{ }}")
    if not texts or spec.target is None:
        return
    from engine.model.command_lines import shell_scripts  # few jobs need it

    try:
        options = _with_split_lines(spec.target)
    except Faulty as error:
        yield Problem("command", f"cannot be split: {error}", "write the arguments as a list")
        return
    for field, script in shell_scripts(options):
        if MARK in script:
            reason = "has an expression in a shell script, which would run its value"
            yield Problem(field, reason, f"give it under {CODE['run']}")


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
    for problem in unsafe_expressions(spec):
        raise Faulty(f"{problem.field} {problem.reason}; {problem.hint}")
    if spec.target is None:
        return _request(spec, known)
    kind = PROTOCOLS.get(spec.target.protocol)
    if kind is None:
        raise Faulty(f"this node does not know the protocol {spec.target.protocol}")
    written, fill = spec.target.options, partial(_filled, kind, known)
    options = written | {
        name: map_texts(value, fill, name)
        for name, value in _with_split_lines(spec.target).items()
        if name not in (*PLACE, *CODE) and any(MARK in text for _, text in texts_in(value))
    }
    try:
        checked = kind.model_validate(options)
    except ValidationError as error:
        fault = problem_of(error.errors()[0], kind)
        raise Faulty(f"{fault.field} {fault.reason}") from None
    differing = {name: value for name, value in options.items() if value != written[name]}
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
    headers = {name: _header(name, text, known) for name, text in webhook.headers.items()}
    url = join_values(url_pieces_of(webhook.url, known))
    return Change(
        url=None if url == webhook.url else url,
        headers=None if headers == webhook.headers else headers,
        body=_body(webhook.body, webhook.headers, known) if MARK in webhook.body else None,
    )


def _header(name: str, text: str, known: Mapping[str, Any]) -> str:
    pieces = pieces_of(text, known)
    if any(map(_CONTROL.search, pieces[1::2])):
        raise Faulty(f"the header {name} would have a line break or another control character")
    return join_values(pieces)


def _body(body: str, headers: Mapping[str, str], known: Mapping[str, Any]) -> str:
    """A value in a body stands as its place wants it written."""
    if body.lstrip().startswith(("{", "[", '"')):
        return join_values(json_pieces_of(body, known))
    return join_values(pieces_of(body, known, writer_of(body, headers)))


def _filled(kind: type[Options], known: Mapping[str, Any], field: str, text: str) -> Any:
    """One string of a protocol's options, with its values."""
    if MARK not in text:
        return text
    if field.partition(".")[0] in kind.TYPED and (alone := _ALONE.fullmatch(text)) is not None:
        value = evaluate(alone[1], known)
        is_typed = value is None or isinstance(value, bool)
        return value if is_typed else join_values(["", as_text(value)])
    if is_expanded := kind.expands_dollars(field):
        from engine.model.dollar_expansion import escape_dollars, isolate  # few jobs need it

        text = isolate(text, _PLACEHOLDER)
    pieces = json_pieces_of(text, known) if text.lstrip()[:1] in "{[" else pieces_of(text, known)
    if is_expanded:
        pieces[1::2] = map(escape_dollars, pieces[1::2])
    return join_values(pieces)


def _with_split_lines(target: Target) -> dict[str, Any]:
    """A target's options with their command lines split, so that a value cannot add arguments."""
    from engine.model.command_lines import split_line  # few jobs need it

    lines = PROTOCOLS.get(target.protocol, Options).COMMAND_LINES
    return {
        name: split_line(value) if name in lines and isinstance(value, str) else value
        for name, value in target.options.items()
    }


def _texts(spec: JobSpec) -> Iterator[tuple[str, str]]:
    """The strings of a request that can have expressions, which credentials cannot."""
    texts = request_texts(spec)
    if spec.target is not None:
        return texts
    return (pair for pair in texts if not pair[0].startswith(("auth.", "signing_keys.")))
