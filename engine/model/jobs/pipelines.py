"""Recognizes the workflows that were compiled from a pipeline in a Python file."""

from __future__ import annotations

from typing import Final

from engine.model.jobs.job import JobSpec

STEP_COMMAND: Final = "exec python -m chronos_client.step_runner"
"""Runs a step. Its arguments are the file, the pipeline's name and the step's name."""


def pipeline_file(spec: JobSpec) -> str:
    """Return the path of a pipeline's file within its code, or "" for any other job."""
    if not (spec.code and spec.target and spec.is_workflow):
        return ""
    for node in spec.target.options["nodes"].values():
        command = str(node.get("config", {}).get("run", ""))
        if command.startswith(f"{STEP_COMMAND} "):
            return command.removeprefix(STEP_COMMAND).split()[0]
    return ""
