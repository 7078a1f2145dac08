"""The log format level that each job field requires.

A node stops at a kind of log entry that it does not know, and would drop a job field that it does
not know. Each node therefore reports the highest level it supports (`LEVEL` for this build), and a
command that needs a higher level is refused while an older node is in the cluster. Each command
declares the level that it needs.
"""

from __future__ import annotations

from typing import Final

from engine.model.jobs.job import JobSpec

_FIELD_LEVELS: Final = {"fresh": 8, "sealed": 8}
"""The level of each job field that came after `OLDEST_LEVEL`. Default values need no level."""
_DEFAULT_SPEC: Final = JobSpec(name="-", schedule="@daily")


def level_needed_by(spec: JobSpec) -> tuple[int, str]:
    """Return the log format level that a job needs and the feature that needs it.

    Return 0 and "" if the job uses no such feature.
    """
    nodes = spec.target.options["nodes"].values() if spec.target and spec.is_workflow else ()
    if any(not isinstance(node.get("undoes", ""), str) for node in nodes):
        return 8, "a list in the field undoes of a step"
    if any("recovers" in node for node in nodes):
        return 8, "the field recovers of a step"
    requirements = (
        (level, f"the field {name} of a job")
        for name, level in _FIELD_LEVELS.items()
        if getattr(spec, name) != getattr(_DEFAULT_SPEC, name)
    )
    return max(requirements, default=(0, ""))
