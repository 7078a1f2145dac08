"""Finds the folders of `$CHRONOS_UPSTREAM` that a job's commands name, and renames them."""

from __future__ import annotations

import re
from typing import Final

from msgspec import json

from engine.model.jobs.job import UPSTREAM_VARIABLE, JobSpec

_FOLDER: Final = re.compile(rf'({UPSTREAM_VARIABLE}\}}?(?:\\")?/)([\w.-]+)(?![\w.*?\[${{-])')
"""Matches the variable and the first name after it in JSON, unless a pattern continues the name."""


def folders_read(spec: JobSpec) -> set[str]:
    """Return the folders that a job's document names in full. Its code may read others."""
    return {folder for _, folder in _FOLDER.findall(json.encode(spec).decode())}


def folders_provided(spec: JobSpec) -> set[str]:
    """Return the folders of a job's own dependencies and steps."""
    names = (name.removeprefix(f"{spec.namespace}/") for name in spec.depends_on)
    steps = spec.target.options["nodes"] if spec.target and spec.is_workflow else ()
    return {*(name.partition("/")[0] for name in names), *steps}


def with_renamed_folder(spec: JobSpec, old: str, new: str) -> JobSpec:
    """Return a job whose commands read the folder `new` instead of `old`."""
    text = json.encode(spec).decode()
    renamed = _FOLDER.sub(lambda path: path[1] + new if path[2] == old else path[0], text)
    return spec if renamed == text else json.decode(renamed, type=JobSpec)
