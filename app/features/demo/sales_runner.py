"""A program that runs the demo's pipeline for many days, with the SDK's step runner.

Each argument is a folder with one version of the pipeline in `code`, and an empty folder in `days`
for each date. A step that starts leaves its files in `days/DATE/STEP` and its log in
`days/DATE/STEP.log`. This is a process of its own, so that the node does not import pandas.
"""

from __future__ import annotations

import os
import sys
import traceback
from importlib import import_module
from pathlib import Path
from typing import Final

from app.sdk import SDK_FOLDER

STEPS: Final = ("orders", "hourly", "chart")


def run_version(folder: Path) -> None:
    """Run the steps for each day, up to the first that fails."""
    code = folder / "code"
    os.chdir(code)
    for file in code.glob("*.py"):  # an earlier version has modules of the same names
        sys.modules.pop(file.stem, None)
    os.environ |= {"CHRONOS_CODE": str(code), "CHRONOS_OUTPUT": os.devnull, "CHRONOS_STACK": ""}
    for day in sorted((folder / "days").iterdir()):
        os.environ |= {"CHRONOS_DATE": day.name, "CHRONOS_UPSTREAM": str(day)}
        for step in STEPS:
            if not _run_step(step, day / step):
                break


def _run_step(step: str, files: Path) -> bool:
    """Run a step, and return whether it succeeded."""
    step_runner = import_module("chronos_client.step_runner")
    files.mkdir()
    os.environ["CHRONOS_FILES"] = str(files)
    own_stderr = os.dup(sys.stderr.fileno())
    with files.with_suffix(".log").open("wb") as log:
        os.dup2(log.fileno(), sys.stderr.fileno())
    try:
        step_runner.main("sales.py", "sales", step)
    except KeyError as error:  # the failure that the demo shows; any other is a defect
        entry = error.__traceback__
        while entry and entry.tb_frame.f_code.co_name != step:
            entry = entry.tb_next
        sys.stdout.flush()
        traceback.print_exception(error.with_traceback(entry))
        import_module("chronos_client.stack_recorder").record(error)
        return False
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os.dup2(own_stderr, sys.stderr.fileno())
        os.close(own_stderr)
    return True


if __name__ == "__main__":
    sys.path.insert(0, str(SDK_FOLDER.parent))  # the pipeline imports it as `chronos_client`
    for argument in sys.argv[1:]:
        run_version(Path(argument))
