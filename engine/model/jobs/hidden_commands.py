"""Hides the passwords in the commands of a job and its steps, and restores them after an edit."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

from msgspec import structs

from engine.model.credentials.command_passwords import (
    ARGUMENT_SEPARATOR,
    Password,
    hide_passwords,
    passwords_in_command,
    restore_passwords,
)
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import COMMAND_PROTOCOLS, WORKFLOW, Document, JobSpec, Target

COMMAND_OPTIONS: Final = ("run", "command", "entrypoint", "args")
_ORDINARY: Final = re.compile(r".{1,5}|[A-Za-z_-]{1,15}|\d{1,15}", re.DOTALL)
_LEAD_IN: Final = re.compile(r"\S{0,6}.$")
"""Matches the end of what introduces a password, such as `-p` or `SSWORD=`."""
_SCRIPT_STEP: Final = "script"


def map_commands(
    protocol: str, options: Mapping[str, Any], change: Callable[[str, str], str], prefix: str = ""
) -> Document:
    """Copy a target's options, with what `change` returns for each command's field and text."""
    changed = dict(options)
    if protocol == WORKFLOW:
        changed["nodes"] = {
            name: _map_step(step, change, f"nodes.{name}.config.")
            for name, step in options["nodes"].items()
        }
    elif protocol in COMMAND_PROTOCOLS or protocol == _SCRIPT_STEP:
        for name in filter(options.get, COMMAND_OPTIONS):
            if isinstance(written := options[name], str):
                changed[name] = change(prefix + name, written)
            elif (line := ARGUMENT_SEPARATOR.join(written)) != (new := change(prefix + name, line)):
                changed[name] = new.split(ARGUMENT_SEPARATOR)
    return changed


def _map_step(step: Document, change: Callable[[str, str], str], prefix: str) -> Document:
    if step.get("type") == WORKFLOW or not step.get("config"):
        return step
    return step | {"config": map_commands(step.get("type", ""), step["config"], change, prefix)}


def commands_of(target: Target | None) -> dict[str, str]:
    """Return the commands of a target by their fields, such as `nodes.load.config.run`."""
    commands: dict[str, str] = {}
    if target is not None:
        map_commands(target.protocol, target.options, commands.setdefault)
    return commands


def command_passwords(spec: JobSpec) -> list[tuple[str, Password]]:
    """Return the passwords in a job's commands, each with its field in the job's document."""
    return [
        (f"dispatch.{spec.protocol}.{field}", password)
        for field, command in commands_of(spec.target).items()
        for password in passwords_in_command(command)
    ]


def may_be_ordinary_data(password: str) -> bool:
    """Return whether a password can also be a name or a number in a job's data."""
    return _ORDINARY.fullmatch(password) is not None


def sensitive_texts(commands: Collection[str]) -> list[str]:
    """Return the texts that a job's output and files must not show, given its commands.

    These are not declared as secrets. So a password that may be ordinary data, as `postgres`
    is in every dump, counts only after what precedes it in the command, and in a URL.

    >>> sensitive_texts(["mysqldump -phunter2 shop", "PGPASSWORD='postgres' psql"])
    ['hunter2', ':postgres@', 'SSWORD=postgres']
    """
    texts = []
    for command in commands:
        for password in passwords_in_command(command):
            if password.value == HIDDEN:
                continue
            is_also_a_name = password.value in re.findall(r"[\w-]+", hide_passwords(command))
            if not (is_also_a_name or may_be_ordinary_data(password.value)):
                texts.append(password.value)
                continue
            texts.append(f":{password.value}@")
            if not command.startswith("@", password.end):  # unless the command has such a URL
                texts.append(_with_lead_in(password, command))
    return texts


def _with_lead_in(password: Password, command: str) -> str:
    """Return a password with the end of what precedes it, as `set -x` prints that."""
    before = command[: password.start].rstrip("'\"").replace(ARGUMENT_SEPARATOR, " ")
    lead_in = _LEAD_IN.search(before[-20:])
    return (lead_in[0] if lead_in else "") + password.value


def commands_in(job: Document) -> dict[str, str]:
    """Return the commands in a job's document by their fields."""
    commands: dict[str, str] = {}
    _map_document(job, commands.setdefault)
    return commands


def hidden_options(protocol: str, options: Mapping[str, Any]) -> Document:
    """Return a target's options with `***` in place of the passwords in its commands."""
    return map_commands(protocol, options, lambda _, command: hide_passwords(command))


def without_passwords(job: Document) -> Document:
    """Return a job's document with `***` in place of the passwords in its commands."""
    return _map_document(job, lambda _, command: hide_passwords(command))


def with_passwords(job: Document, spec: JobSpec) -> Document:
    """Return the document of a spec with its commands as they run. It must not be shown."""
    commands = commands_of(spec.target)
    return _map_document(job, commands.get) if commands else job


def _map_document(job: Document, change: Callable[[str, str], str]) -> Document:
    dispatch = job.get("dispatch") or {}
    kind = dispatch.get("type")
    if kind != WORKFLOW and kind not in COMMAND_PROTOCOLS:
        return job
    return job | {"dispatch": dispatch | {kind: map_commands(kind, dispatch[kind], change)}}


def restored_target(target: Target, stored: Target | None) -> Target:
    """Return an edited target with the stored passwords in place of `***`."""
    commands = commands_of(stored)
    if not commands:
        return target

    def restore(field: str, command: str) -> str:
        if field in commands:
            return restore_passwords(command, commands[field])
        # The step was renamed or copied, or the job has become a workflow.
        same = {text for text in commands.values() if hide_passwords(text) == command}
        source = same.pop() if len(same) == 1 else "\n".join(commands.values())
        return restore_passwords(command, source)

    return structs.replace(target, options=map_commands(target.protocol, target.options, restore))
