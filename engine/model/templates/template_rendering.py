"""Renders a job template into a job document.

Each value is encoded for its position. It is percent-encoded in a URL's path and query (existing
escapes in the path are preserved), JSON-encoded in a body that the template writes as an object,
and unchanged elsewhere. A string that consists of a single placeholder becomes the value itself,
with its type. A reference in a secret variable is not encoded, because the node that sends the
request must recognize it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Container, Iterator, Mapping
from typing import Any, Final
from urllib.parse import quote, quote_plus, urlencode

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.code import code_document
from engine.model.jobs.job import COMMAND, Document
from engine.model.jobs.short_form import SHORT_FIELDS
from engine.model.targets import PROTOCOLS
from engine.model.templates.template import Template, VariableType
from engine.model.validation.texts import convert_texts
from engine.model.workflows.workflow_document import SCRIPT, as_job

PLACEHOLDER: Final = re.compile(r"\{\{\s*([A-Za-z_][A-Za-z0-9_]*)\s*\}\}")
FORM: Final = "application/x-www-form-urlencoded"
_AUTHORITY: Final = re.compile(r"(?:[a-z]+://)?[^/?#]*", re.IGNORECASE)
_STRING_MAPPING_FIELDS: Final = ("headers", "auth")


def placeholders(tree: Any, variables: Container[str], path: str = "") -> Iterator[tuple[str, str]]:
    """Yield the field path and variable name of each placeholder in a document.

    `${{ item }}` is an expression of the job, unless `item` is one of the `variables`.
    """
    if isinstance(tree, str):
        for match in PLACEHOLDER.finditer(tree):
            if match[1] in variables or not tree.endswith("$", 0, match.start()):
                yield path, match[1]
    elif isinstance(tree, Mapping):
        for key, value in tree.items():
            yield from placeholders(value, variables, f"{path}.{key}" if path else str(key))
    elif isinstance(tree, list):
        for position, value in enumerate(tree):
            yield from placeholders(value, variables, f"{path}[{position}]")


def render_template(template: Template, values: Mapping[str, Any]) -> Document:
    """Return a template's job document with its placeholders replaced by values.

    Every variable that the template uses must have a value.
    """
    hint = "write command, webhook or dispatch"
    InvalidDocument.raise_if_any(
        [
            Problem(name, "is not allowed in a template", hint)
            for name in template.job
            if name in SHORT_FIELDS
        ]
    )
    document: Document = {}
    for key, value in template.job.items():
        is_object = isinstance(value, Mapping)
        if key == "webhook" and is_object:
            document[key] = _render_webhook(template, value, values)
        elif key == "dispatch" and is_object:
            document[key] = {
                protocol: _render_options(template, protocol, options, values)
                for protocol, options in value.items()
            }
        elif key == "nodes" and is_object:
            document[key] = _render_options(template, "workflow", {key: value}, values)[key]
        else:
            document[key] = _substitute(value, values)
    document.setdefault("name", template.name)
    if template.code:
        document["code"] = code_document(template.code)
    if isinstance(document.get("tags"), Mapping):
        document["tags"] = {key: as_text(value) for key, value in document["tags"].items()}
    return job_form(document)


def job_form(document: Document) -> Document:
    """Convert a workflow document to a job document, and return any other unchanged."""
    return as_job(document) if "nodes" in document else document


def _render_step(template: Template, step: Any, values: Mapping[str, Any]) -> Any:
    """Render a workflow step, encoding values as for a job with the same target."""
    rendered = _substitute(step, values)
    if isinstance(step, Mapping) and "config" in step:
        protocol = COMMAND if step.get("type") == SCRIPT else str(step.get("type"))
        rendered["config"] = _render_options(template, protocol, step["config"], values)
    return rendered


def _render_options(
    template: Template, protocol: str, options: Any, values: Mapping[str, Any]
) -> Any:
    """Render the options of a target, where string options may be written as JSON."""
    if protocol == "http" and isinstance(options, Mapping):
        return _render_webhook(template, options, values)
    rendered = _substitute(options, values)
    if protocol == "workflow" and isinstance(options, Mapping):
        steps = options.get("nodes")
        for name, step in steps.items() if isinstance(steps, Mapping) else ():
            rendered["nodes"][name] = _render_step(template, step, values)
    if protocol not in PROTOCOLS or not isinstance(options, Mapping):
        return rendered
    kinds = {key: field.annotation for key, field in PROTOCOLS[protocol].model_fields.items()}
    return {key: _as_option(option, kinds.get(key)) for key, option in rendered.items()}


def _as_option(value: Any, kind: Any) -> Any:
    """Convert a rendered value to the type of the protocol option that receives it."""
    if kind is str:
        return (
            _encode_body(value, form=False) if isinstance(value, Mapping | list) else as_text(value)
        )
    if kind == dict[str, str] and isinstance(value, Mapping):
        return {name: as_text(item) for name, item in value.items()}
    if kind == dict[str, str] and isinstance(value, str):  # such as the labels host=db1,region=eu
        pairs = (pair.partition("=") for pair in value.split(",") if pair.strip())
        return {name.strip(): item.strip() for name, _, item in pairs}
    return value


def _render_webhook(
    template: Template, webhook: Mapping[str, Any], values: Mapping[str, Any]
) -> Document:
    filled = {key: _substitute(value, values) for key, value in webhook.items()}
    for key in _STRING_MAPPING_FIELDS:
        if isinstance(filled.get(key), Mapping):
            filled[key] = {name: as_text(value) for name, value in filled[key].items()}
    if isinstance(webhook.get("url"), str):
        filled["url"] = _render_url(template, webhook["url"], values)
    if isinstance(filled.get("body"), Mapping | list):
        filled["body"] = _encode_body(filled["body"], is_form(webhook))
        for reference in _references(template, values).values() if is_form(webhook) else ():
            filled["body"] = filled["body"].replace(quote_plus(reference), reference)
    elif "body" in filled:
        filled["body"] = as_text(filled["body"])
    return filled


def _references(template: Template, values: Mapping[str, Any]) -> dict[str, str]:
    """Return the values of the secret variables that refer to a stored secret."""
    return {
        variable.name: values[variable.name]
        for variable in template.variables
        if variable.is_reference(values.get(variable.name))
    }


def _substitute(tree: Any, values: Mapping[str, Any]) -> Any:
    def fill(text: str) -> Any:
        full_match = PLACEHOLDER.fullmatch(text.strip())
        if full_match:
            return values[full_match[1]]
        return PLACEHOLDER.sub(lambda match: as_text(values.get(match[1], match[0])), text)

    return convert_texts(tree, fill)


def as_text(value: Any) -> Any:
    """Format a scalar as text. Other values are left for the job parser to reject.

    >>> as_text(True), as_text(5), as_text("x")
    ('true', '5', 'x')
    """
    if isinstance(value, bool):
        return "true" if value else "false"
    return str(value) if isinstance(value, int | float) else value


def _render_url(template: Template, text: str, values: Mapping[str, Any]) -> str:
    """Render a template's URL, percent-encoding the values that come after the host.

    In the path, slashes and percent signs are left as they are, so that users can write `%2F` for a
    slash that does not separate segments.
    """
    written = []
    for position, piece in enumerate(PLACEHOLDER.split(text)):
        if position % 2 == 0 or piece not in values:
            written.append(f"{{{{ {piece} }}}}" if position % 2 else piece)
            continue
        value = as_text(values[piece])
        so_far = "".join(written)
        if _AUTHORITY.fullmatch(so_far) or piece in _references(template, values):
            written.append(str(value).rstrip("/") if _is_url(template, piece) else str(value))
        else:
            written.append(quote(str(value), safe="" if "?" in so_far else "/%"))
    return "".join(written)


def _is_url(template: Template, name: str) -> bool:
    variable = template.variable(name)
    return variable is not None and variable.type is VariableType.URL


def is_form(webhook: Mapping[str, Any]) -> bool:
    """Return whether a webhook's body is form-encoded."""
    headers = webhook.get("headers") or {}
    kinds = [str(text) for name, text in headers.items() if str(name).lower() == "content-type"]
    return any(kind.split(";")[0].strip().lower() == FORM for kind in kinds)


def _encode_body(tree: Any, form: bool) -> str:
    if form and isinstance(tree, Mapping):
        return urlencode({key: as_text(value) for key, value in tree.items()})
    return json.dumps(tree, ensure_ascii=False)
