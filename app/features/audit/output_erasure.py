"""The part of an erasure that replaces the names of a person and their keys in what runs wrote."""

from __future__ import annotations

import asyncio
import json
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from msgspec import structs
from starlette.concurrency import run_in_threadpool

from app.features.audit.chosen_runs import SearchResult, Selection, search
from app.features.audit.redaction_proposer import RedactionProposer
from app.features.audit.redaction_writes import may_read_output, selection_of, summarize
from app.features.audit.schemas import ErasedOutput, ErasePerson, UnchangedNamespace
from app.node.services import Services
from engine.core.clock import FOREVER_US, SECOND_US
from engine.history.audit.erasure import namespaces_of
from engine.model.erasure import name_replacer
from engine.model.runs.redaction import ErasureScope
from engine.state.messages.audit import PSEUDONYM

READ_US: Final = 10 * SECOND_US
"""How long an erasure reads logs, since clients wait 30 s. Each node reads the rest later."""
APPLY_S: Final = 3.0
"""How long the response waits for this node to rewrite its copies."""
_ALL_RUNS: Final = Selection([], [], ["*"], 0, FOREVER_US)
_NOT_A_WORD: Final = re.compile(r"\w[@:]\w")
"""Matches the names that can only mean their owner, such as ann@example.com or key:deploy."""


class OutputErasure:
    """One request's changes to output. Call `plan`, erase the person, and call `carry_out`.

    Attributes:
        scope: what the erasure must store, or None while some nodes cannot use a scope.
    """

    def __init__(self, services: Services, actor: str, request: ErasePerson):
        self._services = services
        self._request = request
        self._actor = actor
        self._proposer = RedactionProposer(services.context, actor)
        self._found: list[tuple[Sequence[str], SearchResult]] = []
        self.scope: ErasureScope | None = None

    async def plan(self, keys: Sequence[str]) -> ErasedOutput:
        """Find the runs to change, given the person's deleted API keys."""
        request, node = self._request, self._services.context
        is_chosen = any(
            (request.runs, request.jobs, request.namespaces, request.since, request.until)
        )
        selection = (
            await selection_of(self._services, self._actor, request) if is_chosen else _ALL_RUNS
        )
        scope = await run_in_threadpool(self._default_scope, keys)
        groups = [names for names in ([request.person], scope.keys) if names]
        read_us = FOREVER_US if request.dry_run else READ_US // len(groups)
        others: list[UnchangedNamespace] = []
        for names in groups:
            replacer = name_replacer(names, PSEUDONYM)
            found = await run_in_threadpool(
                search, node, selection, replacer, is_limited=False, read_us=read_us
            )
            if not (is_chosen or _NOT_A_WORD.search(names[0])):
                others = _remove_other_namespaces(found, scope.namespaces)
            self._found.append((names, found))

        # A run that has several of the names counts once, preferably with an example.
        matches = [match for _, found in self._found for match in found.matches]
        distinct = {match.run.id: match for match in sorted(matches, key=lambda m: bool(m.example))}
        unfinished = {run.id: run for _, found in self._found for run in found.unfinished}
        changes = summarize([*distinct.values()], [*unfinished.values()])
        if not is_chosen:
            scope = structs.replace(scope, has_held_runs=changes["held_runs"] > 0)
        self.scope = scope
        if not may_read_output(self._actor):
            changes["jobs"], changes["unsearchable_files"] = [], []
        return {**changes, "other_namespaces": others}

    def _default_scope(self, keys: Sequence[str]) -> ErasureScope:
        name, view = self._request.person, self._services.context.view
        earlier, identity = view.erasure_scope(name) or ErasureScope(), view.identity(name)
        namespaces = namespaces_of(
            self._services.history, [name, *keys], identity.groups if identity else ()
        )
        return ErasureScope(
            namespaces=tuple(sorted({*earlier.namespaces, *namespaces})),
            keys=tuple(sorted({*earlier.keys, *keys})),
            has_held_runs=earlier.has_held_runs,
        )

    async def carry_out(self, pseudonym: str) -> None:
        """Have all nodes change the runs that `plan` found. Unfinished ones change as they end."""
        for names, found in self._found:
            runs = [*(match.run for match in found.matches), *found.unfinished]
            runs = [run for run in runs if not run.is_held]
            await self._proposer.propose(
                json.dumps(names), runs, found.incidents, pseudonym=pseudonym
            )
        with suppress(TimeoutError):
            await asyncio.wait_for(self._proposer.apply(), APPLY_S)


def _remove_other_namespaces(found: SearchResult, scope: Sequence[str]) -> list[UnchangedNamespace]:
    """Remove the runs outside some namespaces from a result, and count them by namespace."""
    others: dict[str, UnchangedNamespace] = {}
    for run, example, _, unread_logs, _ in found.matches:
        if (name := run.namespace) not in scope:
            counts = others.setdefault(
                name, {"namespace": name, "runs": 0, "held_runs": 0, "unread_logs": 0}
            )
            counts["runs"] += bool(example)
            counts["held_runs"] += bool(example) and run.is_held
            counts["unread_logs"] += unread_logs
    found.matches = [match for match in found.matches if match.run.namespace in scope]
    found.unfinished = [run for run in found.unfinished if run.namespace in scope]
    return [others[name] for name in sorted(others)]
