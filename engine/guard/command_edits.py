"""Decides which edits of a job that runs commands need the permission `command:run`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from fnmatch import fnmatchcase
from typing import Any, Final
from urllib.parse import parse_qsl

from msgspec import structs

from engine.model.jobs.dependencies import Dependencies
from engine.model.jobs.job import VALUES_TAG, JobSpec
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.resource import Resource
from engine.model.targets import is_login

_HARMLESS_JOB_FIELDS: Final = frozenset(
    {
        # When it runs. A command gets its date from these, but an operator may run any date anyway.
        *("schedule", "timezone", "dialect", "dst", "starts_us", "ends_us", "schedule_seed"),
        *("window_us", "window_start", "calendar", "on_closed", "missed_run_policy", "catch_up_us"),
        *("covers", "follows_upstream", "inherits_covers", "latest_only", "after_last_run"),
        # How long, how often and how many at once.
        *("timeout_us", "retry_policy", "guarantee", "repeatable", "pause_after_failures"),
        *("concurrency", "semaphores", "on_full"),
        # What a template was filled in with has an effect only through the target.
        "template_secrets",
        # Another credential has another placeholder in the target.
        "sealed",
        # Only an old log can have this, and no document can add to it.
        "compatibility",
        # How it is shown.
        *("description", "anomaly_sensitivity", "separate_streams", "written", "set_by_upgrade"),
    }
)
"""The fields that decide neither what runs, where and with which values, nor who sees its output.

Every other field needs the permission, so that a new field is safe until it is listed here.
"""
_HARMLESS_STEP_FIELDS: Final = frozenset(
    {
        *("name", "description", "position"),
        *("timeout", "retry_policy", "guarantee", "semaphores", "on_full"),
    }
)
_HARMLESS_DEPENDENCY_FIELDS: Final = frozenset(
    {"condition", "timeout_us", "wait_for_repair", "wait_for_previous"}
)
_SOURCE_TAG_PREFIXES: Final = ("chronos-", "origin-")
_SOURCE_TAGS: Final = ("origin", "user", "cron-variables")
"""The tags from which a template upgrade or a repeated import builds a job's next command."""
_HARMLESS_TEMPLATE_VALUES: Final = frozenset({"schedule", "timezone", "covers", "timeout"})
_KINDS_THAT_SELECT_BY_TAG: Final = ("placement", "plugin", "policy")
"""The resources that choose a job's region, change its request, or forbid it."""


def runs_commands(spec: JobSpec) -> bool:
    """Return whether writing a job or workflow takes `command:run`."""
    return any(is_login(part.target) for part in (spec, *spec.steps.values()))


def changed_command_field(before: JobSpec, after: JobSpec) -> str:
    """Return the first field in which an edit is not harmless to a job's commands, or ""."""
    old, new = _guarded_values(before), _guarded_values(after)
    return next((name for name, value in new.items() if value != old[name]), "")


def rule_with_changed_tag(
    before: JobSpec, after: JobSpec, resources: Callable[[str], Iterable[Resource]]
) -> Resource | None:
    """Return a placement, plugin or policy that selects by a tag which an edit adds or removes."""
    for kind in _KINDS_THAT_SELECT_BY_TAG if before.tags != after.tags else ():
        for rule in resources(kind):
            patterns = rule.body.get("namespaces") or ("*",)
            if any(fnmatchcase(after.namespace, pattern) for pattern in patterns) and any(
                has_tag(before.tags, tag) != has_tag(after.tags, tag)
                for tag in _selected_tags(rule)
            ):
                return rule
    return None


def _selected_tags(rule: Resource) -> list[tuple[str, str | None]]:
    tags = rule.body.get("tags", ())
    return list(tags.items() if isinstance(tags, Mapping) else map(split_tag, tags))


def _guarded_values(spec: JobSpec) -> dict[str, Any]:
    """Return a job's fields, without the fields and the parts of fields that are harmless."""
    values = _without(structs.asdict(spec), _HARMLESS_JOB_FIELDS)
    values["steps"] = {name: _guarded_values(step) for name, step in spec.steps.items()}
    dependencies = structs.asdict(spec.dependencies or Dependencies(depends_on=()))
    values["dependencies"] = _without(dependencies, _HARMLESS_DEPENDENCY_FIELDS)
    values["tags"] = {
        key: value
        for key, value in spec.tags.items()
        if key in _SOURCE_TAGS or key.startswith(_SOURCE_TAG_PREFIXES)
    }
    template_values = dict(parse_qsl(values["tags"].pop(VALUES_TAG, ""), keep_blank_values=True))
    values["tags"][VALUES_TAG] = _without(template_values, _HARMLESS_TEMPLATE_VALUES)
    if spec.target is not None:  # its address follows from the options, in each release's own way
        options = dict(spec.target.options)
        if spec.is_workflow:
            options.pop("source", None)  # an editor's text, which is made to follow the rest
            steps = options["nodes"].items()
            options["nodes"] = {name: _without(step, _HARMLESS_STEP_FIELDS) for name, step in steps}
        values["target"] = spec.protocol, options
    return values


def _without(values: Mapping[str, Any], names: frozenset[str]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if name not in names}
