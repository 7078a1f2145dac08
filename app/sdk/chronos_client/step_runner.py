"""Runs one step of a pipeline: `python -m chronos_client.step_runner FILE PIPELINE STEP`."""

from __future__ import annotations

import gc
import inspect
import json
import logging
import os
import sys
from collections.abc import Coroutine
from datetime import date, datetime
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import module_from_spec
from pathlib import Path
from types import ModuleType, TracebackType
from typing import Any, Final, NoReturn

from . import step_values
from .pipeline import Period, Pipeline, Step

ENTRY_VARIABLE: Final = "CHRONOS_ENTRY"
"""Has the position of a fan-out's entry in its list."""
INPUTS_VARIABLE: Final = "CHRONOS_INPUTS"
"""Has the inputs that the step takes, as a JSON object."""
RUN_PARAMETERS: Final = ("day", "period", "files", "upstream")
"""The parameters whose values come from the run, unless a step or an input has that name."""
LABEL_CHARS_MAX: Final = 60


def main(file: str, pipeline_name: str, step_name: str) -> None:
    """Call a step with the values of earlier steps, and store its own."""
    # The workflow reads the list for a fan-out from standard output, so all else is diverted.
    workflow_output = os.dup(sys.stdout.fileno())
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    pipeline = _import_pipeline(Path(file), pipeline_name)
    logging.basicConfig(level=logging.INFO)  # unless the pipeline's file has set up logging
    step = pipeline.steps[step_name]
    has_fan_out = any(other.each == step_name for other in pipeline.steps.values())
    value = _call(step, _arguments(pipeline, step))
    if has_fan_out:
        value = _entries(step, value)
    try:
        metrics = step_values.save(value, step_name, Path(os.environ["CHRONOS_FILES"]))
    except step_values.UnstorableError as error:
        _fail(step, f"{step_name} has returned, but {error}")
    with open(os.environ["CHRONOS_OUTPUT"], "a", encoding="utf-8") as output:
        output.writelines(f"{name}={number:.15g}\n" for name, number in metrics.items())
    if has_fan_out:
        with open(workflow_output, "w", encoding="utf-8") as output:
            output.write(json.dumps(_labels(value)) + "\n")


def _call(step: Step, arguments: dict[str, Any]) -> Any:
    try:
        value = step.function(**arguments)
        return import_module("asyncio").run(value) if isinstance(value, Coroutine) else value
    except SystemExit as ending:
        if ending.code:
            raise
        return None


def _import_pipeline(file: Path, name: str) -> Pipeline:
    """Import a pipeline, and check that it has the steps that were read from its source."""
    variables = vars(_import_file(file))
    pipelines = (each for each in variables.values() if isinstance(each, Pipeline))
    pipeline = next(each for each in pipelines if each.name == name)
    for step_name, step in pipeline.steps.items():
        is_own = step.function.__module__ == variables["__name__"]
        if not (is_own and variables.get(step_name) is step.function):
            reason = f"the step {step_name} is not a function of that name in {file}"
            _fail(step, f"{reason}; move it there, and give its decorators functools.wraps")
    return pipeline


def _import_file(file: Path) -> ModuleType:
    if file.parent.parts and file.with_name("__init__.py").exists():  # it may import relatively
        return import_module(".".join(file.with_suffix("").parts))
    sys.path.insert(0, str(file.resolve().parent))
    # The file may have the name of a module that is loaded already, such as `email`.
    name = file.stem if file.stem not in sys.modules else f"{file.stem}_pipeline"
    loader = SourceFileLoader(name, str(file.resolve()))
    module = sys.modules[name] = module_from_spec(ModuleSpec(name, loader))
    module.__file__ = loader.path
    loader.exec_module(module)
    return module


def _arguments(pipeline: Pipeline, step: Step) -> dict[str, Any]:
    names = [*inspect.signature(step.function).parameters]
    arguments = {}
    if step.each:
        entries = _value_of(pipeline, step, step.each)
        arguments[names.pop(0)] = entries[int(os.environ[ENTRY_VARIABLE])]
    for name in names:
        if name in pipeline.steps:
            arguments[name] = _value_of(pipeline, step, name)
        elif name in pipeline.inputs:
            arguments[name] = json.loads(os.environ[INPUTS_VARIABLE])[name]
        elif name == "period" and "CHRONOS_PERIOD_START" not in os.environ:
            _fail(step, "this run has no period; give the pipeline covers, such as previous-day")
        elif name in RUN_PARAMETERS:
            arguments[name] = _run_value(name)
    return arguments


def _run_value(name: str) -> date | Period | Path:
    if name == "day":
        return date.fromisoformat(os.environ["CHRONOS_DATE"])
    if name == "period":
        times = (os.environ[f"CHRONOS_PERIOD_{end}"] for end in ("START", "END"))
        return Period(*map(datetime.fromisoformat, times))
    return Path(os.environ[f"CHRONOS_{name.upper()}"])


def _value_of(pipeline: Pipeline, reader: Step, name: str) -> Any:
    """Return the value of an earlier step. That of a fan-out is a list of its entries' values."""
    folder, source = Path(os.environ["CHRONOS_UPSTREAM"], name), pipeline.steps[name].each
    try:
        if not source:
            return step_values.load(folder)
        count = len(_value_of(pipeline, reader, source))
        return [step_values.load(folder / str(index)) for index in range(count)]
    except FileNotFoundError:
        _fail(reader, f"{name} has no value, because it was skipped or marked as done; run it")


def _entries(step: Step, value: Any) -> list[Any]:
    """Return the list over which other steps fan out. A set is sorted, to give it an order."""
    if isinstance(value, set | frozenset):
        return sorted(value, key=str)
    is_table = len(getattr(value, "shape", ())) > 1
    if is_table or isinstance(value, str | bytes | dict) or not hasattr(value, "__iter__"):
        name, kind = step.function.__name__, type(value).__name__
        _fail(step, f"{name} must return a list, because it is used in each, but not a {kind}")
    return list(value)


def _labels(entries: list[Any]) -> list[str]:
    """Return how the workflow names the entries. Any that is no short value is only numbered."""
    texts = (str(entry) if isinstance(entry, str | int | date) else "" for entry in entries)
    return [
        text if 0 < len(text) <= LABEL_CHARS_MAX else str(index) for index, text in enumerate(texts)
    ]


def _fail(step: Step, reason: str) -> NoReturn:
    code = inspect.unwrap(step.function).__code__
    sys.exit(f"Error: {os.path.relpath(code.co_filename)}, line {code.co_firstlineno}: {reason}")


def _without_own_frames(traceback: TracebackType | None) -> TracebackType | None:
    """Return a traceback from the user's first frame on, if it has one."""
    first = traceback
    while first and first.tb_frame.f_code.co_filename.startswith((__file__, "<frozen")):
        first = first.tb_next
    return first or traceback


if __name__ == "__main__":
    gc.freeze()  # collections, above all those at exit, then skip what has been imported so far
    try:
        main(*sys.argv[1:])
    except Exception as failure:
        failure.__traceback__ = _without_own_frames(failure.__traceback__)
        sys.excepthook(type(failure), failure, failure.__traceback__)
        sys.exit(1)
