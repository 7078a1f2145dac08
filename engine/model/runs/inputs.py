"""Run inputs: validates the expressions in a job's request and substitutes their values.

A value must never become code or choose the server. Expressions are therefore not allowed in the
host of a URL, and commands and SQL statements can only contain a run's ID, times and dates. Values
are escaped for their destination, and `join_values` keeps them from being read as secret
references later.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import Any, Final

from pydantic import ValidationError

from engine.core.errors import Problem
from engine.model.credentials.references import REFERENCE, body_escaper, join_values
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import (
    EXPRESSION,
    as_text,
    check,
    evaluate,
    expressions_in,
    interpolate,
    is_path,
    json_pieces_of,
    pieces_of,
    referenced_paths,
    split_request_text,
    url_pieces_of,
    variable_names,
)
from engine.model.jobs.job import JobSpec, Target
from engine.model.runs.execution import Change
from engine.model.runs.public_request import SERVER_OPTIONS
from engine.model.targets import EVALUATED, PROTOCOLS, Options
from engine.model.validation.checked import problem_of
from engine.model.validation.texts import map_texts, request_texts, texts_in

MARK: Final = "${{"
ESCAPED_MARK: Final = "${{ '$' }}{{"
_SINGLE_EXPRESSION: Final = re.compile(r"\s*\$\{\{((?:(?!\}\}).)*)\}\}\s*", re.DOTALL)
_PLACEHOLDER: Final = re.compile(f"{EXPRESSION.pattern}|{REFERENCE.pattern}", re.DOTALL)
_CONTROL: Final = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
CODE: Final = {"run": "env, and use it as a variable", "statement": "parameters"}
"""The options that contain code, each mapped to the option in which to pass values instead."""
_RUN_FACT: Final = re.compile(
    r"\$\{\{\s*run\.(id|work_id|date|scheduled_time|(?:previous|original)_(?:date|time))\s*\}\}"
)
"""The expressions whose values are safe in code: no user chooses them, and none needs escaping."""
_RUN_VARIABLES: Final = frozenset({"run", "inputs", "event", "events"})


def request_expressions(spec: JobSpec) -> list[str]:
    """Return the expressions in a job's request."""
    texts = (text for _, text in _texts(spec) if MARK in text)
    return [expression for text in texts for expression in split_request_text(text)[1::2]]


def takes_values(spec: JobSpec) -> bool:
    """Return whether a job's request contains expressions."""
    return bool(request_expressions(spec))


def variables_read(spec: JobSpec) -> set[str]:
    """Return the variables that a job's request, steps or input defaults refer to."""
    return {name for expression in job_expressions(spec) for name in variable_names(expression)}


def run_values_read(spec: JobSpec, *, in_defaults: bool = True) -> set[tuple[Any, ...]]:
    """Return the paths below `run` that a job's expressions refer to, such as `("date",)`."""
    expressions = job_expressions(spec, in_defaults=in_defaults)
    paths = (path for text in expressions if "run" in text for path in referenced_paths(text))
    return {tuple(path[1:]) for path in paths if path[0] == "run" and path[1:]}


def job_expressions(spec: JobSpec, *, in_defaults: bool = True) -> list[str]:
    """Return the expressions in a job's request, steps and input defaults."""
    defaults = texts_in([declared.default for declared in spec.inputs if in_defaults])
    expressions = [found for _, text in defaults for found in expressions_in(text)]
    for field, text in _texts(spec):
        if spec.is_workflow and field.startswith("inputs.") and not in_defaults:
            continue
        if spec.is_workflow and field.endswith((".each", ".expression")):
            expressions.append(text)
        elif MARK in text:
            expressions += expressions_in(text)
    return expressions


def field_that_reads_steps(spec: JobSpec) -> str:
    """Return the first field of a job's request with an expression over `steps`, or ""."""
    for field, text in _texts(spec):
        if MARK in text and any("steps" in variable_names(found) for found in expressions_in(text)):
            return f"dispatch.{spec.protocol}.{field}" if spec.target else f"webhook.{field}"
    return ""


def evaluates_expressions(spec: JobSpec, stored: JobSpec | None) -> bool:
    """Return `has_expressions` for a new version. An unchanged request keeps its meaning."""
    if spec.is_workflow:  # its steps always evaluate theirs, but older nodes lack these values
        uses_dates = any(
            re.search(r"\brun\.(date|previous_|original_|upstream)", text)
            for _, text in _texts(spec)
        )
        return uses_dates or any(step.has_expressions for step in spec.parts)
    # Declared inputs are of no use unless the request is evaluated.
    if not spec.inputs and stored and stored.has_same_request(spec):
        return stored.has_expressions
    has_escape = any(ESCAPED_MARK in text for _, text in _texts(spec))
    return has_escape or not _RUN_VARIABLES.isdisjoint(variables_read(spec))


def undeclared_inputs(spec: JobSpec) -> list[str]:
    """Return the inputs that a job's request needs but that the job does not declare."""
    lookups = filter(is_path, request_expressions(spec))
    paths = (path for lookup in lookups for path in referenced_paths(lookup))
    names = {str(name) for path in paths if path[0] == "inputs" for name in path[1:2]}
    return sorted(names - {declared.name for declared in spec.inputs})


def unread_inputs(spec: JobSpec, names: Iterable[str]) -> list[str]:
    """Return those of some inputs that no expression of a job can read."""
    paths = (path for text in job_expressions(spec) for path in referenced_paths(text))
    read = [path[1] if path[1:] else None for path in paths if path[0] == "inputs"]
    may_read_any = not all(type(name) is str for name in read)
    return [] if may_read_any else [name for name in names if name not in read]


def has_run_facts(spec: JobSpec) -> bool:
    """Return whether a job's command or statement contains a run's ID, time or date."""
    return any(_is_code(field) and _RUN_FACT.search(text) for field, text in _texts(spec))


def _is_code(field: str) -> bool:
    return field.partition(".")[0] in CODE


def expression_problems(spec: JobSpec, *, is_step: bool = False) -> Iterator[Problem]:
    """Yield a problem for each invalid or disallowed expression in a job's request.

    In a workflow's inline step, another system's expression is a problem too.
    """
    for field, written in _texts(spec):
        text = _RUN_FACT.sub("", written) if _is_code(field) else written
        expressions = expressions_in(text) if is_step else split_request_text(text)[1::2]
        if not expressions:
            continue
        name = field.partition(".")[0]
        host = text.partition("://")[2].partition("/")[0]
        if name in CODE:
            yield Problem(
                field,
                "the field is code, so it cannot contain an expression",
                f"pass the value in {CODE[name]}",
            )
        elif name in SERVER_OPTIONS and (spec.target is not None or MARK in host):
            yield Problem(
                field,
                "an expression is not allowed in the server's address",
                "write the address literally",
            )
        for expression in expressions:
            try:
                check(expression)
            except ExpressionError as error:
                yield Problem(field, str(error))


def unsafe_expressions(spec: JobSpec) -> Iterator[Problem]:
    """Yield a problem for each expression that a shell would run or that names a secret."""
    texts = [(field, text) for field, text in _texts(spec) if MARK in text]
    for field, text in texts:
        if any(map(REFERENCE.search, expressions_in(text))):
            reason = "has a secret reference inside an expression, where it is not resolved"
            yield Problem(field, reason, "move the reference out of ${{ }}")
    if not texts or spec.target is None:
        return
    from engine.model.expressions.command_lines import (
        shell_scripts,  # imported late: few jobs need it
    )

    try:
        options = _with_split_lines(spec.target)
    except ExpressionError as error:
        yield Problem(
            "command",
            f"the command line cannot be split into arguments: {error}",
            "write the arguments as a list",
        )
        return
    for field, script in shell_scripts(options):
        if MARK in _RUN_FACT.sub("", script):
            reason = "has an expression in a shell script, which would run its value"
            yield Problem(field, reason, f"pass the value in {CODE['run']}")


def evaluate_request(spec: JobSpec, variables: Mapping[str, Any]) -> Change | None:
    """Evaluate the expressions in a job's request and return the overrides for one run.

    Return None if the request has no expressions.

    Args:
        spec: the job's definition.
        variables: the variables available to the expressions, by name.

    Raises:
        ExpressionError: an expression cannot be evaluated, or its value is not valid in that field.
    """
    if not takes_values(spec):
        return None
    for problem in unsafe_expressions(spec):
        raise ExpressionError(f"{problem.field}: {problem.reason}; {problem.hint}")
    if spec.target is None:
        return _interpolate_webhook(spec, variables)
    kind = PROTOCOLS.get(spec.target.protocol)
    if kind is None:
        raise ExpressionError(f"this node does not support the protocol {spec.target.protocol}")
    written, fill = spec.target.options, partial(_interpolate_option, kind, variables)
    options = written | {
        name: map_texts(value, fill, name)
        for name, value in _with_split_lines(spec.target).items()
        if name not in (*SERVER_OPTIONS, *CODE) and any(MARK in text for _, text in texts_in(value))
    }
    for name in CODE.keys() & written.keys() if spec.has_expressions else ():
        options[name] = map_texts(written[name], partial(_interpolate_code, variables), name)
    try:
        checked = kind.model_validate(options, context=EVALUATED)
    except ValidationError as error:
        first = problem_of(error.errors()[0], kind)
        hint = first.hint and f"; {first.hint}"
        raise ExpressionError(f"{first.field}: {first.reason}{hint}") from None
    differing = {name: value for name, value in options.items() if value != written[name]}
    url = checked.address
    return Change(options=differing, url=None if url == spec.target.address else url)


def resolve_expressions(written: Any, variables: Mapping[str, Any]) -> Any:
    """Evaluate the expressions in a nested value.

    A string that consists of a single expression becomes that expression's value, with its type.

    >>> resolve_expressions({"a": "${{ inputs.n }}", "b": "n${{ inputs.n }}"}, {"inputs": {"n": 2}})
    {'a': 2, 'b': 'n2'}
    """
    if isinstance(written, str):
        if (alone := _SINGLE_EXPRESSION.fullmatch(written)) is not None:
            return evaluate(alone[1], variables)
        return interpolate(written, variables) if MARK in written else written
    if isinstance(written, Mapping):
        return {name: resolve_expressions(child, variables) for name, child in written.items()}
    if isinstance(written, list | tuple):
        return [resolve_expressions(child, variables) for child in written]
    return written


def _interpolate_code(variables: Mapping[str, Any], _field: str, text: str) -> str:
    return _RUN_FACT.sub(lambda fact: interpolate(fact[0], variables), text)


def _interpolate_webhook(spec: JobSpec, known: Mapping[str, Any]) -> Change:
    webhook = spec.webhook
    headers = {
        name: _interpolate_header(name, text, known) for name, text in webhook.headers.items()
    }
    url = join_values(url_pieces_of(webhook.url, known))
    return Change(
        url=None if url == webhook.url else url,
        headers=None if headers == webhook.headers else headers,
        body=_interpolate_body(webhook.body, webhook.headers, known)
        if MARK in webhook.body
        else None,
    )


def _interpolate_header(name: str, text: str, variables: Mapping[str, Any]) -> str:
    pieces = pieces_of(text, variables)
    if any(map(_CONTROL.search, pieces[1::2])):
        raise ExpressionError(
            f"the header {name} would have a line break or another control character after its "
            "expressions are evaluated"
        )
    return join_values(pieces)


def _interpolate_body(body: str, headers: Mapping[str, str], variables: Mapping[str, Any]) -> str:
    """Substitute expression values into a request body, escaped for the body's format."""
    if body.lstrip().startswith(("{", "[", '"')):
        return join_values(json_pieces_of(body, variables))
    return join_values(pieces_of(body, variables, body_escaper(body, headers)))


def _interpolate_option(
    kind: type[Options], variables: Mapping[str, Any], field: str, text: str
) -> Any:
    """Substitute expression values into one string of a protocol's options."""
    if len(split_request_text(text)) == 1:
        return text
    if (
        field.partition(".")[0] in kind.TYPED
        and (alone := _SINGLE_EXPRESSION.fullmatch(text)) is not None
    ):
        value = evaluate(alone[1], variables)
        is_typed = value is None or isinstance(value, bool)
        return value if is_typed else join_values(["", as_text(value)])
    if is_expanded := kind.expands_dollars(field):
        from engine.model.expressions.dollar_expansion import (  # rarely needed
            escape_dollars,
            isolate,
        )

        text = isolate(text, _PLACEHOLDER)
    pieces = (
        json_pieces_of(text, variables) if text.lstrip()[:1] in "{[" else pieces_of(text, variables)
    )
    if is_expanded:
        pieces[1::2] = map(escape_dollars, pieces[1::2])
    return join_values(pieces)


def _with_split_lines(target: Target) -> dict[str, Any]:
    """Return a target's options with command lines split, so values cannot add arguments."""
    from engine.model.expressions.command_lines import split_line  # imported late: few jobs need it

    lines = PROTOCOLS.get(target.protocol, Options).COMMAND_LINES
    return {
        name: split_line(value) if name in lines and isinstance(value, str) else value
        for name, value in target.options.items()
    }


def _texts(spec: JobSpec) -> Iterator[tuple[str, str]]:
    """Return the strings of a request that may contain expressions; credentials may not."""
    texts = request_texts(spec)
    if spec.target is not None:
        return texts
    return (pair for pair in texts if not pair[0].startswith(("auth.", "signing_keys.")))
