"""Compares what two runs were given: their definition, inputs, secrets and machines."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from app.client.run_summary import runs_a_command
from app.features.changes.ranking import NEAR_ERROR, Change, Weight, words_of
from app.features.changes.records import Definitions, RunRecord, StepRecord, started_us
from app.features.changes.usual import is_new_text
from app.features.changes.wording import abridged, named, quoted
from app.features.executions.schemas import Execution
from app.node.services import Services
from engine.core.clock import from_datetime
from engine.history.queries.resource_versions import resource_history
from engine.history.storage.run_rows import imported_by
from engine.model.credentials.literal_secrets import literal_secrets
from engine.model.credentials.redaction import HIDDEN
from engine.model.references import keys_used_by
from engine.model.runs.sealed import shown_inputs

DIFF_CHARS_MAX: Final = 2_000
_NOT_DEFINITION: Final = frozenset(
    {"id", "version", "created_at", "updated_at", "updated_by", "code", "enabled"}
    | {"next_run", "last_run", "inputs"}
)
"""These say nothing about a run, or are compared on their own."""
_HARMLESS: Final = frozenset(
    {"name", "description", "tags", "anomaly_sensitivity", "retry_policy", "position"}
    | {"pause_after_failures", "missed_run_policy", "catch_up_window", "concurrency"}
)
"""These rarely make a run fail."""
_PLAIN_VALUES: Final = frozenset(
    {"timeout", "schedule", "timezone", "covers", "host", "user", "mode", "method", "directory"}
)
"""The fields whose values a sentence may quote. Others can hold a password, so they get a diff."""
_WORKFLOW: Final = ("dispatch", "workflow")

FieldPath = tuple[str, ...]


def definition_changes(definitions: Definitions) -> Iterator[Change]:
    """Yield a change for each field of a job that may matter, and one for all the others."""
    harmless, of_renaming = [], set[FieldPath]()
    if renamed := definitions.renamed_step:
        of_renaming = {(*_WORKFLOW, "edges"), *((*_WORKFLOW, "nodes", name) for name in renamed)}
        text = f"The step {quoted(renamed[1])} has replaced {quoted(renamed[0])}."
        yield Change("definition", text, Weight.DAMAGE)
    for path, old, new in _differences(definitions.before, definitions.after, ()):
        label = _label(path)
        if path[0] in _NOT_DEFINITION or path in of_renaming:
            continue
        if _HARMLESS & {path[0], *path[4:5]}:  # of the job or of a step
            harmless.append(label)
            continue
        old_text, new_text = _text(old), _text(new)
        if old is None or new is None:
            text = f"{quoted(label)} was {'added' if old is None else 'removed'}."
        elif path[-1] in _PLAIN_VALUES:
            text = f"{quoted(label)} is {quoted(new_text)} instead of {quoted(old_text)}."
        else:
            text = f"{quoted(label)} was changed."
        names = words_of(old_text) ^ words_of(new_text) | {path[-1]}
        if path[-1] == "timeout":
            names.add("timed")
        lines = [f"- {line}" for line in old_text.splitlines()]
        lines += [f"+ {line}" for line in new_text.splitlines()]
        is_timing = path[0] in ("schedule", "window")
        weight = Weight.SYMPTOM if is_timing else Weight.CAUSE - 0.1
        yield Change("definition", text, weight, names, diff="\n".join(lines)[:DIFF_CHARS_MAX])
    if harmless:
        labels = abridged([*map(quoted, harmless)])
        verb = "were" if len(harmless) > 1 else "was"
        yield Change("definition", f"{labels} {verb} changed.", Weight.HARMLESS)


def _differences(old: Any, new: Any, path: FieldPath) -> Iterator[tuple[FieldPath, Any, Any]]:
    is_step = path[-2:-1] == ("nodes",)
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        for name in {**old, **new}:
            yield from _differences(old.get(name), new.get(name), (*path, name))
    elif path[-1] in ("env", "headers", "labels") and not is_step and not (old and new):
        # The first variable, header or label was added, or the last one removed. Naming it says
        # more than showing the whole mapping.
        yield from _differences(old or {}, new or {}, path)
    elif old != new:
        yield path, old, new


def _label(path: FieldPath) -> str:
    """Return a field's path without the levels that a user does not write."""
    if path[:3] == (*_WORKFLOW, "nodes"):
        return ".".join(name for name in path[3:] if name != "config") or "steps"
    return ".".join(path[1:] if path[0] == "dispatch" and len(path) > 1 else path)


def _text(value: Any) -> str:
    if value is None:
        return ""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def rerun_change(subject: str, rerun: Execution, original: Execution) -> Iterator[Change]:
    """Yield a change if a rerun's request was edited."""
    now, before = rerun.get("change") or {}, original.get("change") or {}
    if fields := [name for name, value in now.items() if value != before.get(name)]:
        text = f"{subject} was a rerun that changed {named('field', fields)} of the request."
        yield Change("definition", text, Weight.CAUSE)


def input_changes(record: RunRecord, earlier: Sequence[RunRecord]) -> Iterator[Change]:
    """Yield the inputs that differ in more than dates, or than what differs in every run."""
    now, *usual = (_inputs(each) for each in (record, *earlier))
    for name in {**usual[0], **now}:
        texts = [each[name] for each in usual if name in each]
        if name not in now:
            yield Change("inputs", f"{quoted(name)} has no value.", Weight.CAUSE, [name])
        elif not texts:
            text = f"{quoted(name)} is new, and is {quoted(now[name])}."
            yield Change("inputs", text, Weight.DAMAGE, [name, now[name]])
        elif is_new_text(now[name], texts):
            text = f"{quoted(name)} is {quoted(now[name])} instead of {quoted(texts[0])}."
            names = words_of(now[name]) ^ words_of(texts[0]) | {name}
            yield Change("inputs", text, Weight.CAUSE, names)


def _inputs(record: RunRecord) -> dict[str, str]:
    return {
        name: HIDDEN if any(literal_secrets({name: value})) else _text(value) or '""'
        for name, value in shown_inputs(record.context.inputs).items()
    }


def resource_changes(services: Services, record: RunRecord, last: RunRecord) -> Iterator[Change]:
    """Yield the job's secrets and connections that were changed between two runs. It blocks."""
    if (job := services.view.job(record.run["job_id"])) is None:
        return
    since_us, until_us = sorted((started_us(last.run), started_us(record.run)))
    for kind in ("secret", "connection"):
        used = {*keys_used_by(job.spec, kind, services.view.resource)}
        # A secret in the environment, a file or a vault is no resource, and has no versions.
        for key in sorted(filter(services.view.resource, used)):
            versions = resource_history(services.history, key).versions
            times = (from_datetime(datetime.fromisoformat(each["created_at"])) for each in versions)
            if any(since_us < time_us <= until_us for time_us in times):
                name = key.rpartition("/")[2]
                names = [name, "401", "403", "unauthorized", "authentication", "password", "token"]
                text = f"The {kind} {quoted(name)} was changed."
                yield Change(
                    "secrets" if kind == "secret" else "definition", text, Weight.CAUSE, names
                )


def machine_changes(record: RunRecord, earlier: Sequence[RunRecord]) -> Iterator[Change]:
    """Yield the commands that ran on a machine on which they had not succeeded."""
    for name, step in record.steps.items():
        usual = {
            node for each in earlier if name in each.steps for node in machines(each.steps[name])
        }
        if usual and (new := [node for node in machines(step) if node not in usual]):
            subject = quoted(name) if name else "It"
            now, before = (abridged([*map(quoted, nodes)]) for nodes in (new, sorted(usual)))
            text = f"{subject} ran on {now} instead of {before}."
            if step.has_succeeded or step.main_run["node_id"] not in new:
                yield Change("machine", text, Weight.SYMPTOM)
            elif _lacks_something(step):
                yield Change("machine", text, Weight.CAUSE, evidence=NEAR_ERROR)
            else:  # another machine rarely explains an error in the job's logic or data
                yield Change("machine", text, Weight.DAMAGE + 0.25)


def machines(step: StepRecord) -> list[str]:
    """Return the nodes and workers that ran a step's commands."""
    names = {run["node_id"] for run in step.runs if runs_a_command(run) and run["node_id"]}
    return sorted(name for name in names if not name.startswith(imported_by("")))


def _lacks_something(step: StepRecord) -> bool:
    cause = f"{step.main_run['error']} {step.main_run.get('cause_line', '')}".lower()
    signs = ("not found", "no such", "denied", "no module", "no space", "refused", "memory")
    return any(sign in cause for sign in signs)


def response_changes(name: str, step: StepRecord, last: StepRecord) -> Iterator[Change]:
    """Yield a change if a request got another status than before."""
    now, before = step.main_run, last.main_run
    if not runs_a_command(now) and before["status_code"] not in (0, now["status_code"]):
        status = f"status {now['status_code']}" if now["status_code"] else "no response"
        subject = quoted(name) if name else "The request"
        text = f"{subject} got {status} instead of status {before['status_code']}."
        yield Change("response", text, Weight.SYMPTOM)
