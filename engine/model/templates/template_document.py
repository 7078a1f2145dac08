"""Validates template documents and the values that fill them, reporting all problems at once."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from engine.core import limits
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import CelUnavailable
from engine.model.jobs.code import code_document
from engine.model.jobs.document import parse_job, read_code
from engine.model.jobs.job import Document
from engine.model.jobs.short_form import expanded
from engine.model.templates.template import (
    CATEGORIES,
    Template,
    Variable,
    VariableType,
    version_order,
)
from engine.model.templates.template_fields import (
    CHOICES_HINT,
    JOB_HINT,
    TemplateDocument,
    TemplateVariable,
)
from engine.model.templates.template_rendering import (
    PLACEHOLDER,
    as_text,
    placeholders,
    render_template,
)
from engine.model.validation.document_model import Problems
from engine.model.validation.hints import one_of, shown
from engine.timing.parse import parse_schedule
from engine.timing.schedule_words import read_schedule

_NAME: Final = re.compile(r"[a-z0-9][a-z0-9-]{0,63}")
_VARIABLE: Final = re.compile(r"[a-z][a-z0-9_]{0,39}")
_ICON: Final = re.compile(r"[a-z0-9_]{1,40}")
_SAMPLE_VALUES: Final[Mapping[VariableType, Any]] = {
    VariableType.STRING: "x",
    VariableType.INTEGER: 1,
    VariableType.BOOLEAN: True,
    VariableType.URL: "https://example.org",
    VariableType.PATH: "/srv",
    VariableType.CRON: "@daily",
    VariableType.DURATION: "1m",
    VariableType.SECRET: "x",
}
"""The values used to validate a template whose variables have no default or example."""


def _suggestion(value: object, names: Iterable[str]) -> str:
    candidates = list(names)
    return one_of(value, candidates) if candidates else "remove it"


# Templates


def parse_template(document: object) -> Template:
    """Parse and validate a template, including its job filled with defaults and examples.

    Raises:
        InvalidDocument: lists every problem with its field path, reason and hint.
    """
    if not isinstance(document, Mapping):
        raise InvalidDocument(
            [Problem("template", f"{shown(document)} is not an object", "name: ..., job: {...}")]
        )
    errors = Problems()
    written = errors.read(TemplateDocument, document)
    if written.job is None:
        errors.add("job", "is missing", JOB_HINT)
    job = written.job or {}
    template = written.to_stored(
        Template,
        variables=tuple(_variables(written.variables, errors)),
        code=written.code and read_code(written.code, errors),
        job=_with_full_command(job, errors),
    )
    if "code" in job:
        errors.add("job.code", "belongs to the template", "write code beside job, not in it")
    _check_metadata(template, errors)
    _check_placeholders(template, errors)
    if not errors.found:
        _check_job(template, errors)
    errors.raise_if_any()
    return template


def _with_full_command(job: Mapping[str, Any], errors: Problems) -> Document:
    """Return a template's job with the target that its `command` stands for."""
    if "command" not in job:
        return dict(job)
    try:
        return dict(expanded(job))
    except InvalidDocument as error:
        errors.found += [replace(each, field=f"job.{each.field}") for each in error.problems]
        return dict(job)


def _check_metadata(template: Template, errors: Problems) -> None:
    def wrong(key: str, value: str, hint: str) -> None:
        errors.add(key, f"{shown(value)} is not a {key}" if value else "is missing", hint)

    if template.category not in CATEGORIES:
        wrong("category", template.category, _suggestion(template.category, CATEGORIES))
    if not _NAME.fullmatch(template.name):
        wrong(
            "name",
            template.name,
            "use lower-case letters, digits and -, e.g. elasticsearch-snapshot",
        )
    if version_order(template.version) is None:
        wrong("version", template.version, 'three numbers in quotes, e.g. "1.0.0"')
    if not template.title:
        wrong("title", "", "a few words to show on the template's card")
    if not _ICON.fullmatch(template.icon):
        wrong("icon", template.icon, "the name of a Material symbol, e.g. database")
    if template.documentation and not template.documentation.startswith("https://"):
        wrong("documentation", template.documentation, "an https:// address")


def _variables(written: Mapping[str, TemplateVariable], errors: Problems) -> Iterable[Variable]:
    for name, definition in written.items():
        path = f"variables.{name}"
        if not _VARIABLE.fullmatch(name):
            hint = "start with a lower-case letter, then use lower-case letters, digits and _"
            errors.add(path, f"{shown(name)} is not the name of a variable", hint)
        elif not errors.is_invalid(f"{path}.type"):
            yield _variable(name, definition, path, errors)


def _variable(name: str, definition: TemplateVariable, path: str, errors: Problems) -> Variable:
    variable = definition.to_stored(
        Variable,
        name=name,
        title=definition.title or name.replace("_", " ").capitalize(),
        default=None if definition.default == "" else definition.default,
    )
    if variable.type is VariableType.ENUM and not variable.choices:
        errors.add(f"{path}.choices", "is missing for an enum", CHOICES_HINT)
    if _check_constraints(variable, path, errors):
        for key in ("default", "example"):
            _check_declared_value(variable, key, getattr(variable, key), path, errors)
    return variable


def _check_constraints(variable: Variable, path: str, errors: Problems) -> bool:
    """Check a variable's pattern, min and max, and return whether they are usable."""
    before = len(errors.found)
    if variable.pattern:
        try:
            re.compile(variable.pattern)
        except re.error as error:
            reason = f"is not a regular expression: {error}"
            errors.add(
                f"{path}.pattern",
                reason,
                "use Python syntax; the pattern must match the whole value",
            )
    for key, bound in (("min", variable.least), ("max", variable.most)):
        if bound is None:
            continue
        if variable.type is VariableType.DURATION:
            if not isinstance(bound, str) or _duration(bound) is None:
                errors.add(f"{path}.{key}", f"{shown(bound)} is not a duration", '"30s"')
        elif isinstance(bound, bool) or not isinstance(bound, int):
            errors.add(f"{path}.{key}", f"{shown(bound)} is not a whole number", "e.g. 1")
    return len(errors.found) == before


def _check_declared_value(
    variable: Variable, key: str, value: Any, path: str, errors: Problems
) -> None:
    if value is None or value == "":
        return
    try:
        _coerce_value(variable, value)
    except _InvalidValue as wrong:
        errors.add(f"{path}.{key}", wrong.reason, wrong.hint)


def _check_placeholders(template: Template, errors: Problems) -> None:
    names = [variable.name for variable in template.variables]
    used = set()
    for path, name in placeholders(template.job, names):
        used.add(name)
        if template.variable(name) is None and f"variables.{name}" not in _fields_with_problems(
            errors
        ):
            reason = f"{{{{{name}}}}} is not a variable of this template"
            errors.add(f"job.{path}", reason, _suggestion(name, names))
    for name in names:
        if name not in used:
            errors.add(f"variables.{name}", "is not used anywhere in job", "use it, or remove it")
    for path, text in _bodies(template.job):
        is_json = text.lstrip()[:1] in ("{", "[") and any(placeholders(text, names))
        if is_json and not PLACEHOLDER.match(text.strip()):
            hint = "write it as an object, so that each value is correctly JSON-encoded"
            errors.add(f"job.{path}", "is JSON with placeholders, written as text", hint)


def _bodies(job: Mapping[str, Any]) -> Iterable[tuple[str, str]]:
    """Yield the path and text of each request body that a job writes as a string."""
    dispatch = job.get("dispatch")
    sections = {"webhook": job.get("webhook")}
    if isinstance(dispatch, Mapping):
        sections |= {f"dispatch.{name}": options for name, options in dispatch.items()}
    for path, section in sections.items():
        if isinstance(section, Mapping) and isinstance(text := section.get("body"), str):
            yield f"{path}.body", text


def _fields_with_problems(errors: Problems) -> set[str]:
    return {".".join(problem.field.split(".")[:2]) for problem in errors.found}


def _check_job(template: Template, errors: Problems) -> None:
    """Parse a template's job with sample values, so that mistakes in it are found early."""
    samples = sample_values(template)
    problems = _job_problems(template, samples)
    if problems and _job_problems(template, samples | _samples_for_commands(template)):
        for problem in problems:
            errors.add(f"job.{problem.field}", problem.reason, problem.hint)


def _job_problems(template: Template, values: Mapping[str, Any]) -> Sequence[Problem]:
    try:
        parse_job(render_template(template, values))
    except CelUnavailable:
        pass  # reported when the template is installed, so that the catalog still loads
    except InvalidDocument as error:
        return error.problems
    return ()


def _samples_for_commands(template: Template) -> dict[str, str]:
    """Return the samples that a command needs: references as secrets, and pairs as labels."""
    names = [variable.name for variable in template.variables]
    labels = {name for path, name in placeholders(template.job, names) if path.endswith(".labels")}
    samples = {}
    for variable in template.variables:
        has_sample = variable.example is not None or variable.default is not None
        if variable.type is VariableType.SECRET and not has_sample:
            samples[variable.name] = "${secret:x}"
        elif variable.name in labels and not has_sample:
            samples[variable.name] = "host=x"
    return samples


def sample_values(template: Template) -> dict[str, Any]:
    """Return a sample for each template variable: its example, default or a generic value."""
    chosen = {}
    for variable in template.variables:
        value = variable.default if variable.example is None else variable.example
        if value is None or value == "":
            value = (
                variable.choices[0] if variable.choices else _SAMPLE_VALUES.get(variable.type, "x")
            )
        chosen[variable.name] = value
    return chosen


def template_document(template: Template) -> Document:
    """Return a template's API document."""
    return {
        "category": template.category,
        "name": template.name,
        "version": template.version,
        "title": template.title,
        "description": template.description,
        "icon": template.icon,
        "tags": list(template.tags),
        **({"requirements": list(template.requirements)} if template.requirements else {}),
        **({"check": template.check} if template.check else {}),
        "changes": template.changes,
        "documentation": template.documentation,
        "variables": {
            variable.name: variable_document(variable) for variable in template.variables
        },
        **({"code": code_document(template.code)} if template.code else {}),
        "job": template.job,
    }


def variable_document(variable: Variable) -> Document:
    """Return a template variable's API document, omitting fields that are not set."""
    document: Document = {
        "type": variable.type.value,
        "title": variable.title,
        "description": variable.description,
        "required": variable.required,
        "default": variable.default,
        "example": variable.example,
        "pattern": variable.pattern,
        "min": variable.least,
        "max": variable.most,
        "choices": list(variable.choices),
    }
    return {key: value for key, value in document.items() if value not in (None, "", [])}


# Values


class _InvalidValue(Exception):
    """A value is invalid for its template variable. The message never includes a secret."""

    def __init__(self, reason: str, hint: str):
        self.reason = reason
        self.hint = hint
        super().__init__(reason)


def validate_template_values(template: Template, supplied: object) -> dict[str, Any]:
    """Validate the values for a template's variables, filling in defaults.

    Strings are converted to the variable's type ("5", "true"), so that forms and command lines can
    supply them.

    Raises:
        InvalidDocument: lists every problem as `values.<variable>`, without repeating any secret.
    """
    if not isinstance(supplied, Mapping):
        hint = 'send {"variable": value, ...}'
        raise InvalidDocument([Problem("values", f"{shown(supplied)} is not an object", hint)])
    errors, names = Problems(), [variable.name for variable in template.variables]
    for name in supplied:
        if name not in names:
            errors.add(f"values.{name}", "is not a known field", _suggestion(name, names))
    values = {}
    for variable in template.variables:
        value = supplied.get(variable.name)
        if value is None or value == "":
            value = variable.default
        if value is None or value == "":
            if variable.required:
                errors.add(f"values.{variable.name}", "is missing", _value_hint(variable))
            values[variable.name] = variable.value_if_omitted
            continue
        try:
            values[variable.name] = _coerce_value(variable, value)
        except _InvalidValue as wrong:
            errors.add(f"values.{variable.name}", wrong.reason, wrong.hint)
    errors.raise_if_any()
    return values


def check_paths(template: Template, values: Mapping[str, Any], *, has_code: bool) -> None:
    """Refuse relative paths in a job without code, which has no folder to look them up in.

    Raises:
        InvalidDocument: lists each such variable.
    """
    paths = (each.name for each in template.variables if each.type is VariableType.PATH)
    relative = [name for name in paths if values[name] and not values[name].startswith("/")]
    if relative and not has_code:
        hint = "write an absolute path, or give the job its folder with code: . or --code FOLDER"
        raise InvalidDocument(
            Problem(f"values.{name}", "is relative, but the job has no code", hint)
            for name in relative
        )


def _value_hint(variable: Variable) -> str:
    if variable.example not in (None, "") and variable.type is not VariableType.SECRET:
        return f"{variable.title}, e.g. {variable.example}"
    return variable.description or variable.title


def _coerce_value(variable: Variable, value: Any) -> Any:
    kind = variable.type
    if kind is VariableType.INTEGER:
        value = _integer(value)
    elif kind is VariableType.BOOLEAN:
        value = _boolean(value)
    elif kind is VariableType.ENUM:
        # A form sends every value as text, so "5" selects the choice 5.
        value = next(
            (choice for choice in variable.choices if str(choice) == as_text(value)), value
        )
    elif not isinstance(value, str):
        # An error message must not repeat a secret.
        label = "it" if kind is VariableType.SECRET else shown(value)
        raise _InvalidValue(f"{label} is not text", "put it in quotes")
    if isinstance(value, str):
        _check_text(variable, value)
    if variable.choices and value not in variable.choices:
        raise _InvalidValue(
            f"{shown(value)} is not a choice", _suggestion(value, map(str, variable.choices))
        )
    if kind is VariableType.INTEGER:
        _check_range(variable, value, "")
    return value


def _integer(value: Any) -> int:
    if isinstance(value, str) and re.fullmatch(r"[+-]?\d{1,18}", value.strip()):
        return int(value)
    if isinstance(value, bool) or not isinstance(value, int):
        raise _InvalidValue(f"{shown(value)} is not a whole number", "e.g. 7")
    return value


def _boolean(value: Any) -> bool:
    if isinstance(value, str) and value.strip().lower() in ("true", "false"):
        return value.strip().lower() == "true"
    if not isinstance(value, bool):
        raise _InvalidValue(f"{shown(value)} is not a boolean", "true or false")
    return value


def _check_text(variable: Variable, value: str) -> None:
    kind, label = variable.type, shown(value)
    if len(value) > limits.TEMPLATE_VALUE.maximum:
        raise _InvalidValue(
            f"is longer than {limits.TEMPLATE_VALUE.maximum} characters", "shorten it"
        )
    # The value behind a reference is not known until the job runs.
    if variable.is_reference(value):
        return
    if kind is VariableType.SECRET:
        label = "it"
        # The user has applied an exported document, in which the secret was redacted.
        if value == HIDDEN:
            raise _InvalidValue(
                f"{HIDDEN} is the placeholder for a redacted secret", "write the secret itself"
            )
    if "\x00" in value or (kind is not VariableType.STRING and "\n" in value):
        raise _InvalidValue("holds a line break or a control character", "one line of text")
    if kind is VariableType.URL and not re.match(r"https?://[^/\s]+\S*\Z", value):
        raise _InvalidValue(
            f"{label} is not a URL", "http:// or https://, e.g. https://example.org"
        )
    if kind is VariableType.CRON:
        try:
            parse_schedule(read_schedule(value).fields["schedule"], "UTC")
        except InvalidDocument as error:
            raise _InvalidValue(error.problems[0].reason, error.problems[0].hint) from None
    if kind is VariableType.DURATION:
        length = _duration(value)
        if length is None:
            raise _InvalidValue(f"{label} is not a duration", 'such as "30s", "5m" or "1h30m"')
        _check_range(variable, length, " long", _duration)
    elif kind is not VariableType.ENUM:
        _check_range(variable, len(value), " characters long")
    if variable.pattern and not re.fullmatch(variable.pattern, value):
        raise _InvalidValue(
            f"{label} does not match the pattern {variable.pattern}", _value_hint(variable)
        )


def _check_range(variable: Variable, size: int, unit: str, read: Any = lambda bound: bound) -> None:
    least, most = variable.least, variable.most
    if least is not None and size < read(least):
        raise _InvalidValue(
            "is too small" if not unit else "is too short", f"at least {least}{unit}"
        )
    if most is not None and size > read(most):
        raise _InvalidValue("is too large" if not unit else "is too long", f"at most {most}{unit}")


def _duration(text: str) -> int | None:
    try:
        return parse_duration(text)
    except InvalidDocument:
        return None
