"""What a job's fields ask of the nodes: none is proposed before all of them understand it.

A node stops at a kind of entry that it does not know, and would drop a field of a job that it does
not know. So nodes say up to which level they understand the log, and a command of a later level is
refused while an older node is among them. `LEVEL` in `engine/core/version.py` is this build's.
Which level a command needs, it says itself, in `engine/state/messages`.
"""

from __future__ import annotations

from operator import attrgetter
from typing import Final

from engine.model.job import CALL_TIMEOUT_US_MAX, Concurrency, JobSpec, Target
from engine.model.references import uses_level_4_syntax
from engine.timing.dialects import Dialect, goes_around
from engine.timing.parse import MANUALLY, REBOOT, is_reboot
from engine.timing.union import SEPARATOR

_FIELDS: Final = {
    "dialect": 1,
    "dst": 1,
    "starts_us": 1,
    "ends_us": 1,
    "catch_up_us": 1,
    "calendar": 1,
    "guarantee": 1,
    "secrets": 3,
    "target": 3,
    "semaphores": 3,
    "on_full": 3,
    "after_last_run": 3,
    "dependencies": 3,
    "region_config": 3,
    "written": 3,
    "steps": 3,
}
"""Fields of a job by the level that knows them; at their default they ask nothing."""
_OF_WEBHOOK: Final = ("connection", "retry_codes", "follow_redirects", "signing_keys")
"""Those of its webhook that came with level 3."""

_BLANK: Final = JobSpec(name="-", schedule="@daily")
_values: Final = attrgetter(*_OF_WEBHOOK)
_USUAL: Final = _values(_BLANK.webhook)
BY_GENERATION: Final = (2, "what is planned by a generation")


def needed_by(spec: JobSpec) -> tuple[int, str]:
    """The level that a job needs, and what of it needs that level; 0 and "" where nothing does."""
    found = [
        (level, f"the field {name.removesuffix('_us')} of a job")
        for name, level in _FIELDS.items()
        if getattr(spec, name) != getattr(_BLANK, name)
    ]
    if (values := _values(spec.webhook)) != _USUAL:
        pairs = zip(_OF_WEBHOOK, values, _USUAL, strict=True)
        found += [(3, f"webhook.{name} of a job") for name, one, usual in pairs if one != usual]
    if spec.window_us and spec.window_start != _BLANK.window_start:
        found.append((1, "a start that is drawn in a window"))
    if spec.webhook.cloudevent:
        found.append((3, "a webhook that sends CloudEvents"))
    if spec.schedule.strip().lower() == MANUALLY:
        found.append((3, f"the schedule {MANUALLY}"))
    if spec.dialect is Dialect.AWS and goes_around(spec.schedule):
        found.append((3, "a range that goes around, such as 20-2"))
    if spec.webhook.accepted is not None:
        found.append((3, "a target that works on after 202"))
    if spec.is_workflow and spec.target and spec.target.options.get("cleanup_timeout"):
        found.append((4, "the field cleanup_timeout of a workflow"))
    if spec.steps and spec.target and _has_broadcast(spec.target):
        found.append((4, "the field every_worker of a workflow step"))
    if any(step.semaphores for step in spec.steps.values()):
        found.append((4, "semaphores of a workflow step"))
    if any(part.timeout_us > CALL_TIMEOUT_US_MAX for part in spec.parts):
        found.append((4, "a timeout of more than 24 hours"))
    if spec.target is not None and _has_typed_parameters(spec):
        found.append((4, "a SQL parameter that is null or a boolean"))
    if (spec.has_escapes or spec.secrets) and uses_level_4_syntax(spec):
        found.append((4, "literal text such as ${!secret:NAME}, or a vault path with !"))
    if spec.concurrency is Concurrency.QUEUE:
        found.append((4, "concurrency: queue"))
    if is_reboot(spec.schedule):
        found.append((4, f"the schedule {REBOOT}"))
    if SEPARATOR in spec.schedule:
        found.append((4, "several schedules for one job"))
    return max(found, default=(0, ""))


def _has_broadcast(workflow: Target) -> bool:
    return any(node.get("every_worker") for node in workflow.options["nodes"].values())


def _has_typed_parameters(spec: JobSpec) -> bool:
    if spec.target is not None and spec.protocol == "sql":
        parameters = spec.target.options.get("parameters", {})
        return not all(isinstance(value, str) for value in parameters.values())
    return any(map(_has_typed_parameters, spec.steps.values()))
