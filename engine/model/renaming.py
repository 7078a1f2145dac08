"""Writes a job's new name into the texts and nested fields in which resources name it.

The state machine applies these functions, so a change to them needs a new log level.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from engine.model.events.event import CLUSTER_EVENT_PREFIX
from engine.model.kinds import KINDS
from engine.model.resource import Resource

_STRING: Final = r"""(?:'[^'\\]*'|"[^"\\]*")"""
_EVENT_FIELD: Final = (
    r"""\bevent\.(?:data\.job\b|data\[(?:'job'|"job")\]|subject\b|source\b)(?![.\[])"""
)
_COMPARISON: Final = re.compile(
    rf"{_EVENT_FIELD}\s*(?:[=!]=\s*{_STRING}|in\s*\[[^]]*\])|{_STRING}\s*[=!]=\s*{_EVENT_FIELD}"
)
"""Matches the comparison of an event's job with one name, or with a list of names."""
_COMPARED_STRING: Final = re.compile(rf"{_EVENT_FIELD}|(?P<string>{_STRING})")
_RUN_FILE: Final = re.compile(r"(?i)(\brun_file\s*\(\s*')([^']+)")
_JOB_EVENT_PREFIX: Final = f"{CLUSTER_EVENT_PREFIX}job."
_EVENT_EXPRESSIONS: Final = ("filter", "key", "without")


class Rename(NamedTuple):
    """A job's change of name within its namespace.

    Attributes:
        steps: its inline steps, which are named `JOB.STEP`.
        namesakes: the other namespaces that have a job with the old name.
    """

    namespace: str
    old: str
    new: str
    steps: tuple[str, ...]
    namesakes: frozenset[str]

    def of_name(self, name: str) -> str:
        """Return what a name in the job's namespace becomes."""
        suffixes = ("", *(f".{step}" for step in self.steps))
        return next((self.new + end for end in suffixes if name == self.old + end), name)

    def of_reference(self, reference: str, home: str) -> str:
        """Return what `NAMESPACE/NAME`, or a name in the namespace `home`, becomes.

        >>> rename = Rename("etl", "load", "fetch", ("a",), frozenset())
        >>> [rename.of_reference(each, "web") for each in ("etl/load", "etl/load.a", "load")]
        ['etl/fetch', 'etl/fetch.a', 'load']
        """
        namespace, slash, name = reference.rpartition("/")
        if (namespace or home) != self.namespace:
            return reference
        return namespace + slash + self.of_name(name)


def renamed_fields(resource: Resource, rename: Rename) -> dict[str, Any]:
    """Return the fields of a resource that name a renamed job, with their new values."""
    if resource.kind not in _FIELDS_BY_KIND:
        return {}
    fields = _FIELDS_BY_KIND[resource.kind](resource, rename)
    return {name: value for name, value in fields.items() if value != resource.body[name]}


def jobs_named_by_trigger(namespace: str, body: Mapping[str, Any]) -> set[str]:
    """Return the job that a trigger starts, and those whose events it selects by name."""
    names = {body["job"] if "/" in body["job"] else f"{namespace}/{body['job']}"}
    if not any(type_.startswith(_JOB_EVENT_PREFIX) for type_ in body.get("event_types", ())):
        return names
    compared = (text.removeprefix(f"/jobs/{namespace}/") for text in _compared_jobs(body))
    return names | {f"{namespace}/{name}" for name in compared}


def jobs_named_in_texts(kind: str, body: Mapping[str, Any]) -> set[str]:
    """Return the names of jobs, as they are written, in a subscription, report or saved query."""
    if kind == "subscription":
        return {text.removeprefix("/jobs/") for text in _compared_jobs(body)}
    if kind == "query":
        return {call[2] for call in _RUN_FILE.finditer(body["sql"])}
    parts = body["queries"] if kind == "report" else ()
    files = {part["file"]["job"] for part in parts if part.get("file")}
    return files.union(*(part["view"].get("jobs", ()) for part in parts if part.get("view")))


def event_expressions(listener: Mapping[str, Any]) -> list[str]:
    """Return the expressions in the body of a trigger or subscription that read an event."""
    return [*(listener.get(name, "") for name in _EVENT_EXPRESSIONS), *listener.get("sequence", ())]


def _compared_jobs(listener: Mapping[str, Any]) -> Iterator[str]:
    """Yield the strings with which a trigger or subscription compares the job of an event."""
    for expression in event_expressions(listener):
        for comparison in _COMPARISON.findall(expression):
            yield from (string[1:-1] for string in _COMPARED_STRING.findall(comparison) if string)


def _trigger_fields(trigger: Resource, rename: Rename) -> dict[str, Any]:
    started = rename.of_reference(trigger.body["job"], trigger.namespace)
    return _listener_fields(trigger, rename) | {"job": started}


def _listener_fields(listener: Resource, rename: Rename) -> dict[str, Any]:
    """Return the expressions with which a trigger or subscription selects the job's events."""
    body = listener.body
    namespaces = KINDS[listener.kind].spec.model_construct(**body).reads(listener.namespace)
    reads_all = "" in namespaces
    if not (reads_all or rename.namespace in namespaces):
        return {}
    # A bare name then also selects the events of a job that keeps it.
    is_ambiguous = any(reads_all or other in namespaces for other in rename.namesakes)

    def in_string(match: re.Match[str]) -> str:
        if not match["string"]:
            return match[0]
        quote, text = match[0][0], match[0][1:-1]
        if text.startswith("/jobs/"):
            text = "/jobs/" + rename.of_reference(text.removeprefix("/jobs/"), "")
        elif not is_ambiguous:
            text = rename.of_name(text)
        return quote + text + quote

    def in_expression(expression: str) -> str:
        return _COMPARISON.sub(lambda match: _COMPARED_STRING.sub(in_string, match[0]), expression)

    fields: dict[str, Any] = {
        name: in_expression(body[name]) for name in _EVENT_EXPRESSIONS if name in body
    }
    if "sequence" in body:
        fields["sequence"] = [*map(in_expression, body["sequence"])]
    return fields


def _report_fields(report: Resource, rename: Rename) -> dict[str, Any]:
    def in_part(part: dict[str, Any]) -> dict[str, Any]:
        if file := part.get("file"):
            job = rename.of_reference(file["job"], report.namespace)
            return part | {"file": file | {"job": job}}
        if (view := part.get("view")) and view.get("jobs"):
            home = view.get("namespace") or "default"
            jobs = [rename.of_reference(job, home) for job in view["jobs"]]
            return part | {"view": view | {"jobs": jobs}}
        return part

    return {"queries": [*map(in_part, report.body["queries"])]}


def _query_fields(query: Resource, rename: Rename) -> dict[str, Any]:
    def in_call(call: re.Match[str]) -> str:
        return call[1] + rename.of_reference(call[2], "default")

    return {"sql": _RUN_FILE.sub(in_call, query.body["sql"])}


_FIELDS_BY_KIND: Final[Mapping[str, Callable[[Resource, Rename], dict[str, Any]]]] = {
    "query": _query_fields,
    "report": _report_fields,
    "subscription": _listener_fields,
    "trigger": _trigger_fields,
}
