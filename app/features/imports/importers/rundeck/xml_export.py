"""Reads Rundeck's XML export into the structure of its YAML export.

Elements and attributes that are not known here keep their names, so the report can list them.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple, NoReturn
from xml.parsers import expat

from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Document

DEPTH_MAX: Final = 32
_TEXT: Final = "#text"
"""The key for the text of an element that also has attributes or children."""


class _OpenElement(NamedTuple):
    children: dict[str, list[Any]]
    text: list[str]


def is_job_list(text: str) -> bool:
    """Return whether a file's text is an XML export of Rundeck jobs."""
    return text.lstrip().startswith("<") and "<joblist" in text


def element_text(value: Any) -> Any:
    """Return the text of an element that also has attributes, and any other value unchanged."""
    return value[_TEXT] if isinstance(value, Mapping) and _TEXT in value else value


def read_job_list(text: str, name: str) -> list[Document]:
    """Return the jobs of an XML export.

    Raises:
        InvalidDocument: the XML is malformed, is nested too deeply or has a document type.
    """
    jobs = _as_list(_as_mapping(_parse(text, name).get("joblist")).get("job"))
    return [_job(job) for job in jobs if isinstance(job, dict)]


def _parse(text: str, name: str) -> Document:
    """Parse XML into text and mappings. Repeated elements become lists."""
    parser = expat.ParserCreate()
    stack = [_OpenElement({}, [])]

    def reject(reason: str) -> NoReturn:
        location = f"line {parser.CurrentLineNumber}"
        raise InvalidDocument([Problem(name, f"{location}: {reason}", "export the jobs again")])

    def reject_document_type(*_: object) -> None:
        # Entities, which can read files or expand without limit, need a document type.
        reject("has a DOCTYPE declaration, which is not allowed")

    def start(_tag: str, attributes: dict[str, str]) -> None:
        if len(stack) > DEPTH_MAX:
            reject(f"is nested more than {DEPTH_MAX} levels deep")
        stack.append(_OpenElement({key: [value] for key, value in attributes.items()}, []))

    def end(tag: str) -> None:
        value = _value_of(stack.pop())
        stack[-1].children.setdefault(tag, []).append(value)

    def add_text(data: str) -> None:
        stack[-1].text.append(data)

    parser.buffer_text = True
    parser.StartDoctypeDeclHandler = reject_document_type
    parser.StartElementHandler = start
    parser.EndElementHandler = end
    parser.CharacterDataHandler = add_text
    try:
        parser.Parse(text.lstrip(), True)
    except expat.ExpatError as error:
        reject(f"is not valid XML: {expat.ErrorString(error.code)}")
    return _as_mapping(_value_of(stack[0]))


def _value_of(element: _OpenElement) -> Any:
    text = "".join(element.text).strip()
    fields = {
        key: items[0] if len(items) == 1 else items for key, items in element.children.items()
    }
    return fields | ({_TEXT: text} if text else {}) if fields else text


def _job(job: Document) -> Document:
    if isinstance(context := job.get("context"), dict):
        _move(context, "project", job, "project")
        if isinstance(options := context.get("options"), dict):
            options.pop("preserveOrder", None)  # the order in Rundeck's form
            job["options"] = _as_list(options.pop("option", None))
        _drop_if_empty(context, "options")
    if isinstance(logging := job.get("logging"), dict):
        _move(logging, "limit", job, "loglimit")
        _move(logging, "limitAction", job, "loglimitAction")
        _move(logging, "status", job, "loglimitStatus")
    if isinstance(retry := job.get("retry"), dict):
        _move(retry, _TEXT, retry, "retry")
    if "dispatch" in job:
        job["nodefilters"] = _as_mapping(job.get("nodefilters")) | {"dispatch": job.pop("dispatch")}
    if isinstance(group := job.get("group"), str):
        job["group"] = group.strip("/")
    if isinstance(schedule := job.get("schedule"), dict):
        _flatten_schedule(schedule)
    if isinstance(sequence := job.setdefault("sequence", {}), dict):
        sequence["commands"] = [_step(step) for step in _as_list(sequence.pop("command", None))]
    return job


def _flatten_schedule(schedule: Document) -> None:
    month = schedule.get("month")
    if isinstance(month, dict) and "day" in month:
        schedule["dayofmonth"] = {"day": month.pop("day")}
    for part in ("month", "year"):
        if isinstance(field := schedule.get(part), dict):
            schedule[part] = field.pop(part, "")
            schedule |= {f"{part}.{key}": value for key, value in field.items()}


def _step(step: Any) -> Any:
    if not isinstance(step, dict):
        return step
    _move(step, "scriptargs", step, "args")
    if isinstance(interpreter := step.get("scriptinterpreter"), dict):
        _move(interpreter, "argsquoted", step, "interpreterArgsQuoted")
        _move(interpreter, _TEXT, step, "scriptInterpreter")
    else:
        _move(step, "scriptinterpreter", step, "scriptInterpreter")
    if isinstance(reference := step.get("jobref"), dict):
        _move(_as_mapping(reference.get("arg")), "line", reference, "args")
    for plugin in ("node-step-plugin", "step-plugin"):
        _move(_as_mapping(step.get(plugin)), "type", step, "type")
    if "errorhandler" in step:
        step["errorhandler"] = _step(step["errorhandler"])
    return step


def _move(source: Document, key: str, target: Document, new_key: str) -> None:
    if key in source:
        target[new_key] = source.pop(key)


def _drop_if_empty(parent: Document, key: str) -> None:
    if not parent.get(key):
        parent.pop(key, None)


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [] if value is None else [value]


def _as_mapping(value: Any) -> Document:
    return value if isinstance(value, dict) else {}
