"""Registers workers: processes on other machines that run commands for the cluster."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

import msgspec
from msgspec import UNSET, UnsetType
from pydantic import ValidationError

from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId
from engine.guard.caller import access_of, person_behind
from engine.model.machine import Machine
from engine.model.targets.command import Command
from engine.model.validation.checked import problem_of
from engine.state.messages.workers import RegisterWorker
from engine.state.migrations.releases import OLDEST_RELEASE, is_unsupported

_MACHINE_BYTES_MAX: Final = 64 << 10
_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


def refuse_outdated(name: str, version: str) -> None:
    """Raise `Refused` if a worker runs a release that this one cannot work with."""
    if is_unsupported(version):
        message = f"the worker {name} runs {version[:40]}, but {OLDEST_RELEASE} or later is needed"
        raise Refused("FORBIDDEN", f"{message}; upgrade it, and start it again")


class WorkerWrites:
    """Write operations on workers."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view

    async def register(
        self,
        name: str,
        *,
        session: str,
        labels: Mapping[str, str],
        version: str,
        places: int,
        actor: str,
        request_id: str,
        machine: Machine | UnsetType = UNSET,
        holds: Sequence[tuple[ExecutionId, int]] = (),
    ) -> None:
        """Register a process as the worker with the given name.

        Raises:
            InvalidDocument: the name, the labels or the number of slots is invalid.
            Refused: the name is registered to another API key, or the worker is too old.
        """
        refuse_outdated(name, version)
        problems = []
        if not _NAME.fullmatch(name):
            hint = "use 1 to 64 letters, digits, '.', '_' or '-'"
            problems.append(Problem("name", f"{name[:70]!r} is not a valid worker name", hint))
        if not session or len(session) > 64:
            problems.append(Problem("session", "is missing or too long", "use a random string"))
        if not 1 <= places <= limits.WORKER_SLOTS.maximum:
            hint = f"use a number from 1 to {limits.WORKER_SLOTS.maximum:,}"
            problems.append(
                Problem("places", f"{places} is not a valid number of concurrency slots", hint)
            )
        if machine and len(msgspec.json.encode(machine)) > _MACHINE_BYTES_MAX:
            problems.append(Problem("machine", "is too large", "allow all users with *"))
        if not labels:
            problems.append(Problem("labels", "are missing", "host=db1"))
        try:  # labels that are invalid in a job could never be selected
            Command.model_validate({"run": "true", "labels": dict(labels)})
        except ValidationError as error:
            problems += [problem_of(detail, Command) for detail in error.errors()]
        InvalidDocument.raise_if_any(problems)
        scope = access_of(actor).where_unconditional("worker:run")
        command = RegisterWorker(
            worker=name,
            session=session,
            labels=tuple(sorted(f"{key}={value}" for key, value in labels.items())),
            version=version[:40],
            places=places,
            machine=machine,
            holds=tuple(holds) or UNSET,
            namespaces=tuple(sorted(scope.names)),
            others=scope.others,
        )
        try:
            await self._proposer.propose(command, actor, request_id)
        except Refused as error:
            if [problem.field for problem in error.problems] != ["name"]:
                raise
            holder = self._view.worker(name)
            if holder and not (
                holder.is_silent(self._view.now_us) or person_behind(self._view.resource, holder.by)
            ):
                # Without a field in the error, the worker keeps trying until the name is free.
                message = f"waiting for the former worker {name}, whose key was deleted, to stop"
                raise Refused(error.code, message) from error
            # Workers print only the message, and the state machine's messages are a stored format.
            remedy = f"once it has stopped, run `chronosctl cluster worker release {name}`"
            message = f"{error.message}; choose another name, or {remedy}"
            raise Refused(error.code, message, error.problems) from error
