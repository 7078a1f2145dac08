"""Renders a job as YAML for the editor, and maps recorded steps to its lines."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

import yaml

from analytics.replay.state import Step
from app.client.documents import SET_BY_CHRONOS
from app.formats.document import write_yaml
from app.formats.workflow_text import workflow_source_text
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import WORKFLOW
from engine.model.jobs.written_fields import as_written
from engine.model.workflows.workflow_document import as_workflow

Json = Mapping[str, Any]
type Path = tuple[str, ...]
_CALL: Final = "<call>"
"""Placeholder in a field path for the section that describes the job's target."""
_STEP_FIELDS: Final[Mapping[str, tuple[Path, ...]]] = {
    "schedule": (("schedule",),),
    "prepare": (("name",),),
    "auth": ((_CALL, "auth"), (_CALL, "connection"), (_CALL,)),
    "request": ((_CALL, "url"), (_CALL,)),
    "retry": (("retry_policy",), (_CALL,)),
}
"""The job fields that each type of step points to, in order of preference.

Other types of step point to the job's target.
"""


class JobText(NamedTuple):
    """One version of a job as YAML with the line numbers of its fields, or a file of its code.

    Attributes:
        path: a virtual file name. Its suffix lets editors recognize the format.
        text: the document.
        lines: line numbers (from 1), keyed by field path.
        call: the path of the section that describes the job's target.
    """

    path: str
    text: str
    lines: Mapping[Path, int]
    call: Path

    def line_of(self, step: Step, node: str = "") -> int:
        """Return the YAML line for a recorded debugger step, within workflow step `node` if any."""
        inner: Path = ("nodes", node) if node else ()
        call = (*inner, "config") if node else self.call
        candidates = _STEP_FIELDS.get(step.kind, ((_CALL,),))
        if step.detail.get("waited_for"):
            candidates = (("dependencies",), *candidates)
        for candidate in candidates:
            path = (*call, *candidate[1:]) if candidate[0] == _CALL else (*inner, *candidate)
            if path in self.lines:
                return self.lines[path]
        return self.lines.get(inner, 1)


def job_text(config: Json, version: int) -> JobText:
    """Render a job version from the API as YAML, omitting default values."""
    dispatch = config.get("dispatch") or {}
    kind = str(dispatch.get("type", ""))
    text = (
        workflow_source_text(as_workflow(dict(config)))
        if kind == WORKFLOW
        else _compact_yaml(config)
    )
    call = ("dispatch", kind) if kind else ("webhook",)
    path = f"{config['namespace']}/{config['name']}.v{version}.yaml"
    return JobText(path, text, lines_of(text), call)


def _compact_yaml(config: Json) -> str:
    try:
        return write_yaml(as_written(*parse_job(config)))
    except InvalidDocument:  # a newer node may use fields that this release does not know
        return write_yaml(
            {name: value for name, value in config.items() if name not in SET_BY_CHRONOS}
        )


def lines_of(text: str) -> dict[Path, int]:
    r"""Return the line number of every field in a YAML document, keyed by field path.

    >>> lines_of("a: 1\nb: {c: 2}\n")
    {('a',): 1, ('b',): 2, ('b', 'c'): 2}
    """
    try:
        root = yaml.compose(text, Loader=yaml.SafeLoader)
    except yaml.YAMLError:
        return {}
    return dict(_fields(root, ()))


def _fields(node: yaml.Node | None, path: Path) -> Iterator[tuple[Path, int]]:
    if isinstance(node, yaml.MappingNode) and len(path) < 6:
        for key, value in node.value:
            inner = (*path, str(key.value))
            yield inner, key.start_mark.line + 1
            yield from _fields(value, inner)
