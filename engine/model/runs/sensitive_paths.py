"""Finds the inputs and step outputs of a job that end up in a credential.

They must be known in advance, because a value is stored before the request that uses it is built.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from itertools import islice
from typing import Any, Final

from engine.model.credentials.command_passwords import passwords_in_command
from engine.model.credentials.literal_secrets import credential_options
from engine.model.credentials.recognition import is_token_name
from engine.model.expressions.expression import EXPRESSION, is_path, referenced_paths
from engine.model.jobs.job import JobSpec
from engine.model.runs.masking import Path, is_credential_name, paths_below
from engine.model.runs.public_request import redacted_options
from engine.model.validation.texts import map_texts, texts_in
from engine.model.workflows.workflow import job_run_by

_DEPTH_MAX: Final = 12
"""Longer paths are cut, which redacts more, so that circular references come to an end."""
_STEP_OUTPUT_DEPTH: Final = 3
"""The length of a path such as `steps.login.output`."""
_SAMPLE_TOKEN: Final = "x9Kq2LmP7vRt4Wz1"  # it only looks like one


def sensitive_paths(
    spec: JobSpec, paths_of_job: Callable[[str], Collection[Path]] = lambda _: ()
) -> frozenset[Path]:
    """Return the sensitive parts of a job's variables, such as `("inputs", "pin")`.

    `paths_of_job` returns the same for a job that a step runs, given its `namespace/name`.
    """
    waiting: list[Path] = [
        ("inputs", declared.name)
        for declared in spec.declared_inputs
        if declared.sensitive or (declared.sensitive is None and is_credential_name(declared.name))
    ]
    definitions: dict[str, Any] = {
        "inputs": {declared.name: declared.default for declared in spec.declared_inputs}
    }
    if spec.is_workflow and spec.target is not None:
        nodes = spec.target.options["nodes"]
        definitions["variables"] = spec.target.options.get("variables")
        definitions["steps"] = {
            name: node["config"] for name, node in nodes.items() if node["type"] == "transform"
        }
        for name, written in spec.target.options.get("outputs", {}).items():
            waiting += _sources(written, ()) if is_credential_name(name) else ()
        waiting += _outputs_named_as_credentials(nodes)
        for name, node in nodes.items():
            for path in _step_paths(spec, name, node, paths_of_job):
                is_entry = path[0] == "item"
                waiting += _read_by(node.get("each", ""), (None, *path[1:])) if is_entry else [path]
    else:
        waiting += _credential_paths(spec)
    found: set[Path] = set()
    public = {("inputs", declared.name) for declared in spec.inputs if declared.sensitive is False}
    while waiting:
        path = waiting.pop()[:_DEPTH_MAX]
        if path not in found and path[:2] not in public:
            found.add(path)
            waiting += _sources(definitions, path)
    return frozenset(found)


def _outputs_named_as_credentials(nodes: dict[str, Any]) -> Iterator[Path]:
    """Yield the paths such as `steps.login.output.token` that any step reads, for any purpose."""
    for _, text in texts_in(nodes):
        for expression in EXPRESSION.findall(text):
            for path in _read_by(expression, ()):
                fields = enumerate(path) if path[0] == "steps" else ()
                for depth, name in islice(fields, _STEP_OUTPUT_DEPTH, None):
                    if is_token_name(str(name)):
                        yield path[: depth + 1]


def _step_paths(
    workflow: JobSpec,
    name: str,
    node: dict[str, Any],
    paths_of_job: Callable[[str], Collection[Path]],
) -> Iterator[Path]:
    if name in workflow.steps:
        yield from _credential_paths(workflow.steps[name], is_step=True)
    elif job := job_run_by(workflow, name):
        paths = paths_of_job(job)
        yield from (path for path in paths if path[0] != "inputs")
        for path in paths_below(paths, "inputs"):
            yield from _sources(node["config"].get("inputs"), path)


def _credential_paths(spec: JobSpec, *, is_step: bool = False) -> Iterator[Path]:
    """Yield the paths that a request reads in the fields that the history redacts."""
    webhook, expressions = spec.webhook, dict[str, str]()
    request = {"url": webhook.url, "headers": webhook.headers, "body": webhook.body}
    if spec.target is not None:
        request = credential_options(spec.target) if is_step else spec.target.options

    def marker(match: Any) -> str:
        number = f"73915{len(expressions):05}51937"  # valid JSON, both with and without quotes
        expressions[number] = match[1]
        return number

    marked = map_texts(request, lambda _, text: EXPRESSION.sub(marker, text), "")
    visible = str(redacted_options(marked))
    for number, expression in expressions.items():
        if number not in visible:
            yield from _read_by(expression, ())
    if spec.target is not None:
        yield from _password_variables(spec.target.options)


def _password_variables(options: dict[str, Any]) -> Iterator[Path]:
    """Yield the paths in the variables that a command uses as a password, as in `Bearer $PAT`."""
    run, env = options.get("run"), options.get("env")
    if not (isinstance(run, str) and isinstance(env, dict)):
        return
    for name, written in env.items():
        if name in run and (paths := [*_sources(written, ())]):
            filled = re.sub(rf"\$(?:{name}\b|\{{{name}\}})", _SAMPLE_TOKEN, run)
            if any(_SAMPLE_TOKEN in password.value for password in passwords_in_command(filled)):
                yield from paths


def _sources(written: Any, path: Path) -> Iterator[Path]:
    """Yield the paths from which one part of a value with expressions is computed."""
    if isinstance(written, str):
        for match in EXPRESSION.finditer(written):
            yield from _read_by(match[1], path if match[0] == written.strip() else ())
    elif isinstance(written, dict | list | tuple):
        for key, part in written.items() if isinstance(written, dict) else enumerate(written):
            if not path or path[0] in (key, None):
                yield from _sources(part, path[1:])


def _read_by(expression: str, part: Path) -> Iterator[Path]:
    """Yield the paths from which one part of an expression's result is computed."""
    for path in referenced_paths(expression):
        keys = tuple(key if isinstance(key, str | int) else None for key in path)
        yield keys + part if is_path(expression) else keys
