"""Compiles the pipelines of a Python file to workflow documents, with a command for each step."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Collection, Mapping
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import Any, Final, NoReturn

from app.formats.pipeline_source import PipelineSource, StepSource, find_pipelines, refuse
from app.sdk.chronos_client.pipeline import CommandOptions, PipelineOptions, StepOptions
from app.sdk.chronos_client.step_runner import ENTRY_VARIABLE, INPUTS_VARIABLE, RUN_PARAMETERS
from engine.core.errors import InvalidDocument
from engine.model.jobs.image_form import ENGINES, IMAGE_FIELDS, MACHINE_OPTIONS, target_in_image
from engine.model.jobs.pipelines import STEP_COMMAND
from engine.model.validation.hints import one_of
from engine.timing.schedule_words import read_schedule

DESCRIPTION_CHARS_MAX: Final = 2_000
_COMMAND_OPTIONS: Final = CommandOptions.__optional_keys__
_SHAPES: Final[dict[str, type]] = {
    **dict.fromkeys(("labels", "env", "inputs", "fields", "retry_policy"), dict),
    **dict.fromkeys(("secrets", "after"), list),
    **dict.fromkeys(("schedule", "timezone", "code", "host", "each", "image"), str),
    "retries": int,
}
"""The types of the options that are converted here. The node checks all others."""

Document = dict[str, Any]


def pipeline_documents(text: str, path: Path, file: str) -> list[Document]:
    """Return a workflow for each pipeline in a file. `file` is its name in messages.

    Raises:
        InvalidDocument: a pipeline has a mistake, whose line the error names.
    """
    return [_Compiler(pipeline, path, file).document() for pipeline in find_pipelines(text, file)]


class _Compiler:
    """Compiles one pipeline."""

    def __init__(self, pipeline: PipelineSource, path: Path, file: str):
        self._pipeline, self._path, self._file = pipeline, path, file
        self._options = self._checked(pipeline, PipelineOptions.__optional_keys__)

    def _refuse(self, place: PipelineSource | StepSource, reason: str, hint: str = "") -> NoReturn:
        refuse(self._file, place.line, reason, hint)

    def _checked(self, place: PipelineSource | StepSource, known: Collection[str]) -> Document:
        for name, value in place.options.items():
            if name not in known:
                self._refuse(place, f"{name} is not a setting", one_of(name, sorted(known)))
            if not isinstance(value, _SHAPES.get(name, object)):
                self._refuse(place, f"{name} must be a {_SHAPES[name].__name__}")
        return dict(place.options)

    def document(self) -> Document:
        pipeline = self._pipeline
        if not pipeline.steps:
            self._refuse(pipeline, f"{pipeline.name} has no steps", "decorate functions with .step")
        self._check_engine_is_used()
        before = {name: self._earlier_steps(step) for name, step in pipeline.steps.items()}
        try:
            TopologicalSorter(before).prepare()
        except CycleError as error:
            cycle = error.args[1]
            self._refuse(pipeline.steps[cycle[0]], f"the steps form a cycle: {' -> '.join(cycle)}")
        fields = {
            name: value for name, value in self._options.items() if name not in _COMMAND_OPTIONS
        }
        return {
            "kind": "workflow",
            "name": pipeline.name,
            "code": ".",
            **fields.pop("fields", {}),
            **fields,
            **self._timing(),
            "nodes": {name: self._node(step) for name, step in pipeline.steps.items()},
            "edges": [f"{source} -> {name}" for name in before for source in before[name]],
        }

    @property
    def _is_follower(self) -> bool:
        """Whether it has its upstream's fire times, as a job with such fields has."""
        return bool(self._options.get("dependencies")) and not self._options.get("schedule")

    def _timing(self) -> Mapping[str, object]:
        if not (schedule := self._options.get("schedule")):
            return {"follows_upstream": True} if self._is_follower else {}
        try:
            return read_schedule(schedule, self._options.get("timezone", "")).fields
        except InvalidDocument as error:
            self._refuse(self._pipeline, str(error.problems[0]))

    def _earlier_steps(self, step: StepSource) -> list[str]:
        """Return the steps that one follows, after checking that all its parameters have values."""
        options, steps = self._checked(step, StepOptions.__optional_keys__), self._pipeline.steps
        parameters, named = [*step.parameters], [*options.get("after", ())]
        if each := options.get("each"):
            if not parameters:
                self._refuse(step, f"{step.name} needs a first parameter for the entry of {each}")
            if each in steps and steps[each].options.get("each"):
                hint = "add a step that collects its values, and fan out over that"
                self._refuse(step, f"{each} is a fan-out itself", hint)
            # A fan-out's first parameter receives the entry, and names no step.
            parameters, named = parameters[1:], [each, *named]
        for name in named:
            if not isinstance(name, str) or name not in steps:
                self._refuse(step, f"{name} is not a step", one_of(name, steps))
        known = [*steps, *self._options.get("inputs", ())]
        for name in parameters:
            # A parameter with a default value needs no source.
            if name not in (*known, *RUN_PARAMETERS) and not step.parameters[name]:
                reason = f"the parameter {name} of {step.name} names no step and no input"
                self._refuse(step, reason, one_of(name, [*known, *RUN_PARAMETERS]))
            has_periods = "covers" in self._options or self._is_follower
            if name == "period" and name not in known and not has_periods:
                self._refuse(step, "the pipeline has no periods", 'add covers="previous-day"')
        return [*dict.fromkeys([*named, *(name for name in parameters if name in steps)])]

    def _node(self, step: StepSource) -> Document:
        node = {name: value for name, value in step.options.items() if name not in _COMMAND_OPTIONS}
        defaults, own = _command_fields(self._options), _command_fields(step.options)
        config = _inherited(defaults, own) | own
        env = defaults.get("env", {}) | own.get("env", {})
        if inputs := [name for name in step.parameters if name in self._options.get("inputs", ())]:
            members = ", ".join(f'"{name}": inputs["{name}"]' for name in inputs)
            env[INPUTS_VARIABLE] = "${{ {" + members + "} }}"
        node.pop("after", None)
        if each := node.get("each"):
            node["each"], env[ENTRY_VARIABLE] = f"steps.{each}.output", "${{ index }}"
        if (retries := node.pop("retries", None)) is not None:
            node["retry_policy"] = node.get("retry_policy", {}) | {"max_attempts": retries + 1}
        if step.description:
            node["description"] = step.description[:DESCRIPTION_CHARS_MAX]
        arguments = shlex.join([self._path_in_code(), self._pipeline.name, step.name])
        config["run"] = f"{STEP_COMMAND} {arguments}"
        if env:
            config["env"] = dict(sorted(env.items()))
        kind, config = self._target(step, config)
        return {"type": kind, "config": config, **node}

    def _target(self, step: StepSource, config: Document) -> tuple[str, Document]:
        """Return the type and the options of a step, which runs on a machine or in an image."""
        command = {name: value for name, value in config.items() if name not in IMAGE_FIELDS}
        # The pipeline may name an engine for only those steps that have an image.
        if not (config.get("image") or any(step.options.get(name) for name in ENGINES)):
            return "script", command
        try:
            return target_in_image(command, config)
        except InvalidDocument as error:
            problem = error.problems[0]
            self._refuse(step, f"{problem.field} {problem.reason}", problem.hint)

    def _check_engine_is_used(self) -> None:
        has_image = any("image" in step.options for step in self._pipeline.steps.values())
        for name in () if has_image or self._options.get("image") else ENGINES:
            if name in self._options:
                self._refuse(
                    self._pipeline, f"{name} needs an image", 'add image="python:3.12-slim"'
                )

    def _path_in_code(self) -> str:
        """Return the file's path in the folder that is packed, which is its own or one above."""
        code = posixpath.normpath(self._options.get("code", "."))
        levels = [] if code == "." else code.split("/")
        if set(levels) - {".."} or len(levels) >= len(self._path.parts):
            self._refuse(self._pipeline, "code must contain this file", 'write "." or ".."')
        path = "/".join(self._path.parts[-len(levels) - 1 :])
        if not re.fullmatch(r"[\w./-]+", path):  # its inline metadata would not be found
            self._refuse(self._pipeline, f"{path} has a space or a symbol", "rename the file")
        return path


def _inherited(defaults: Document, own: Document) -> Document:
    """Return a pipeline's options without those that a step's own choice of a place replaces."""
    replaced: set[str] = set()
    if own.get("image"):
        replaced |= MACHINE_OPTIONS.keys()
    elif own.get("labels"):
        replaced.add("image")
    if not own.keys().isdisjoint(ENGINES):
        replaced.update(ENGINES)
    return {name: value for name, value in defaults.items() if name not in replaced}


def _command_fields(options: Mapping[str, Any]) -> Document:
    """Return the fields of a command among some options, with their short forms written out."""
    fields = {name: value for name, value in options.items() if name in _COMMAND_OPTIONS}
    if host := fields.pop("host", ""):
        fields["labels"] = fields.get("labels", {}) | {"host": host}
    for secret in fields.pop("secrets", ()):
        variable = re.sub(r"\W", "_", str(secret).rpartition("/")[2]).upper()
        fields["env"] = fields.get("env", {}) | {variable: f"${{secret:{secret}}}"}
    return fields
