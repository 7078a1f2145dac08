"""Converts the steps of a Rundeck job into commands and references to other jobs."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.rundeck.context import FALSE, JobContext, is_true, text_of
from app.features.imports.importers.rundeck.xml_export import element_text
from app.features.imports.importers.scripts import (
    SCRIPT_PATH,
    script_of,
    with_error_handler,
    with_script_file,
)
from app.features.imports.importers.source_fields import SourceFields
from app.features.imports.importers.unsupported import UnsupportedItem
from engine.model.jobs.job import Document

JOB_STEP: Final = "job"
_REWRITE_HINT: Final = "rewrite the step as a command, in Rundeck or in Chronos"
_FILE_PLACEHOLDER: Final = "${scriptfile}"


class Step(NamedTuple):
    """The type and configuration of a workflow step."""

    kind: str
    config: Document


class ExportedJobs(NamedTuple):
    """The jobs that a step can refer to: their names by UUID, and which names may run."""

    names_by_id: Mapping[str, str]
    execution_enabled: Mapping[str, bool]


class StepConverter:
    """Converts the steps of one job, and collects the differences and notes for its report."""

    def __init__(self, context: JobContext, place: JobPlacement, jobs: ExportedJobs):
        self.differs: list[str] = []
        self.notes: list[str] = []
        self._context = context
        self._place = place
        self._jobs = jobs

    def convert(self, step: Any, number: int, *, keeps_going: bool) -> Step | None:
        """Return the equivalent of a step, or None if the step is disabled.

        Raises:
            UnsupportedItem: the step has no equivalent.
        """
        if not isinstance(step, SourceFields):
            raise UnsupportedItem("the Rundeck job has an empty or malformed step", _REWRITE_HINT)
        if step.get("enabled") in FALSE:
            step.ignore(*step, because="the step never runs")
            return None
        step.ignore("description", because="it is only a label")
        step.ignore("keepgoingOnSuccess", because="it applies only to error handlers")
        if step.get("jobref"):
            return Step(JOB_STEP, {"job": self._referenced_job(step.section("jobref"))})
        run = self._code(step)
        if handler := step.section("errorhandler"):
            handler.ignore("description", because="it is only a label")
            recovers = is_true(handler.get("keepgoingOnSuccess")) or keeps_going
            try:
                handler_code = self._code(handler, as_file=True)
                self._context.environment(handler_code)
            except UnsupportedItem as error:
                step.whole("errorhandler")
                self.differs.append(f"step {number} loses its error handler: {error.reason}")
            else:
                code = self._code(step, as_file=True)
                run = with_error_handler(code, handler_code, recovers=recovers)
        options: dict[str, Any] = script_of(run) | {"env": self._context.environment(run)}
        return Step(*self._place.step(options.pop("run"), options))

    def _code(self, step: SourceFields, *, as_file: bool = False) -> str:
        """Return a step's command or script. With `as_file`, it can be part of a shell script."""
        step.section("plugins")  # the report lists the plugins that are set
        if "exec" in step:
            return self._context.command_line(step["exec"])
        if "script" in step:
            script = self._context.script(step["script"])
            line = self._invocation(step, SCRIPT_PATH)
            extension = text_of(step.get("fileExtension"))
            if line == SCRIPT_PATH and not as_file:
                return script
            return with_script_file(script, line, extension)
        if "scriptfile" in step:
            step.ignore("fileExtension", because="the file runs in place, under its own name")
            if is_true(step.get("expandTokenInScriptFile")):
                raise UnsupportedItem(
                    "has a script file in which Rundeck replaces variables",
                    "read the options from RD_OPTION_NAME variables, and turn the expansion off",
                )
            path = self._context.setting(step["scriptfile"])
            self.notes.append(f"needs the Rundeck server's script {path} where the job runs")
            return self._invocation(step, shlex.quote(path))
        kind = next((kind for kind in ("scripturl", "jobref") if kind in step), "an unknown kind")
        raise UnsupportedItem(
            f"the Rundeck job has an unsupported step: {text_of(step.get('type')) or kind}",
            _REWRITE_HINT,
        )

    def _invocation(self, step: SourceFields, file: str) -> str:
        """Return the command line that runs a script file with its interpreter and arguments."""
        interpreter = self._context.command_line(step.get("scriptInterpreter"))
        arguments = self._context.command_line(step.get("args"))
        is_quoted = is_true(step.get("interpreterArgsQuoted")) and bool(interpreter)
        if _FILE_PLACEHOLDER in interpreter:
            interpreter, file = interpreter.replace(_FILE_PLACEHOLDER, file), ""
        if is_quoted and arguments:  # the file and its arguments are one word
            return f"{interpreter} {file}{shlex.quote(f' {arguments}' if file else arguments)}"
        return " ".join(filter(None, (interpreter, file, arguments)))

    def _referenced_job(self, reference: SourceFields) -> str:
        """Return the source name of the job that a step runs."""
        name = full_name(reference)
        identity = text_of(reference.get("uuid"))
        if not is_true(reference.get("useName")):
            name = self._jobs.names_by_id.get(identity, name)
        imports_options = is_true(reference.get("importOptions")) and self._context.options
        if reference.get("args") or imports_options:
            raise UnsupportedItem(
                f"passes options to the job {name}, which would run with its defaults instead",
                "copy that job's steps into this job",
            )
        reference.ignore("nodeStep", because="the report states that the job runs in one location")
        for setting in ("failOnDisable", "childNodes", "ignoreNotifications"):
            reference.accept(setting, *FALSE)
        name = name or identity
        if name not in self._jobs.execution_enabled:
            self.notes.append(
                f"runs the job {name}, which is not in this file, even if its execution is "
                "disabled in Rundeck"
            )
        elif not self._jobs.execution_enabled[name]:
            self.differs.append(
                f"runs the job {name}, whereas Rundeck does not, because its execution is disabled"
            )
        return name


def full_name(job: Mapping[str, Any]) -> str:
    """Return the `group/name` of a job or a job reference."""
    parts = (element_text(job.get("group")), element_text(job.get("name")))
    return "/".join(str(part) for part in parts if part)
