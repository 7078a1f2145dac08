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
_FACTORY_PASSWORDS: Final = (
    *("admin", "guest", "password", "root", "secret", "test", "user"),
    *("mariadb", "mongo", "mysql", "oracle", "postgres", "redis"),
)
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


def confidential_passwords(commands: Collection[str]) -> list[str]:
    """Return the passwords in a job's commands that its output and files must not show.

    A factory setting, or one that the command also has as a name, is no secret. It is also an
    ordinary word in that job's files, as `postgres` is in every dump.
    """
    passwords = [each.value for command in commands for each in passwords_in_command(command)]
    if not passwords:
        return []
    shown = " ".join(map(hide_passwords, commands))
    public = {HIDDEN, *_FACTORY_PASSWORDS, *re.findall(r"[\w-]+", shown)}
    return [password for password in passwords if password not in public]


def password_names(job: Document) -> set[str]:
    """Return what the passwords in a job's document are given to, such as `PGPASSWORD`."""
    commands: dict[str, str] = {}
    _map_document(job, commands.setdefault)
    return {each.name for command in commands.values() for each in passwords_in_command(command)}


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
