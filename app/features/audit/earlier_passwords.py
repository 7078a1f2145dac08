"""Redacts the passwords of commands from the runs that an earlier release recorded.

Today's runs redact those themselves. Nobody has asked for this, so it deletes no file.
"""

from __future__ import annotations

import asyncio
import json
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Final

import msgspec

from app.features.audit.chosen_runs import Selection, search
from app.features.audit.redaction_proposer import RedactionProposer
from app.features.logs.redaction import CommandPasswords, replacer_of
from app.node.context import NodeContext
from engine.core.errors import NotReady
from engine.core.ids import Instant, JobId
from engine.history.readable import fetch_all
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.hidden_commands import commands_of, confidential_passwords, password_names
from engine.state.messages.audit import FinishPasswordRedaction

HELD_RETRY_S: Final = 86_400.0
HISTORY_WAIT_S: Final = 60.0
_VERSIONS: Final = """
SELECT DISTINCT job_id, namespace, config FROM job_versions WHERE contains(config::VARCHAR, ?)
"""


@dataclass
class _Exposure:
    """The jobs of one namespace that have had a password in a command, and what to search for."""

    jobs: set[JobId] = field(default_factory=set)
    passwords: CommandPasswords = field(default_factory=CommandPasswords)


class EarlierPasswordRedactor:
    """A leader task that runs once after an upgrade. A new leader starts it over."""

    def __init__(self, node: NodeContext):
        self._node = node

    async def run(self) -> None:
        while not await self.redact():  # noqa: ASYNC110  # no event reports a lifted hold
            await asyncio.sleep(HELD_RETRY_S)

    async def redact(self) -> bool:
        """Redact the runs that are not under a legal hold, and return whether that was all."""
        node = self._node
        until_us = node.view.unredacted_until_us
        exposures = await asyncio.to_thread(self._find_exposures)
        held_runs = [await self._redact_namespace(each, until_us) for each in exposures]
        if any(held_runs):
            return False
        await node.store.propose(FinishPasswordRedaction(), actor=node.id)
        return True

    def _find_exposures(self) -> list[_Exposure]:
        view, history = self._node.view, self._node.history
        if not history.wait_for(view.applied_index, HISTORY_WAIT_S):
            raise NotReady("the history has not caught up, so earlier runs are redacted later")
        by_namespace = defaultdict[str, _Exposure](_Exposure)
        for job in view.jobs():
            if values := confidential_passwords(commands_of(job.spec.target).values()):
                by_namespace[job.namespace].jobs.add(job.id)
                by_namespace[job.namespace].passwords.values.update(values)
        for job_id, namespace, config in fetch_all(history, _VERSIONS, [HIDDEN]):
            if names := password_names(json.loads(config)):
                by_namespace[namespace].jobs.add(job_id)
                by_namespace[namespace].passwords.names.update(names)
        return [*by_namespace.values()]

    async def _redact_namespace(self, exposure: _Exposure, until_us: Instant) -> int:
        """Redact the runs that started until some time, and return how many of them are held."""
        node = self._node
        proposer = RedactionProposer(node, node.id)
        text = msgspec.json.encode(exposure.passwords).decode()
        selection = Selection([], sorted(exposure.jobs), [], 0, until_us + 1)
        replacer = replacer_of(text, is_automatic=True)
        found = await asyncio.to_thread(search, node, selection, replacer, is_limited=False)
        # A run that is still open is redacted when it ends.
        runs = [*(match.run for match in found.matches), *found.unfinished]
        unheld = [run for run in runs if not run.is_held]
        await proposer.propose(text, unheld, found.incidents, is_automatic=True)
        return len(runs) - len(unheld)
