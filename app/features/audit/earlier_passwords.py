"""Redacts the passwords and tokens written in jobs from the runs that an earlier release recorded.

Today's runs redact those themselves. The user has not asked for this redaction, so a file with a
password is withheld from readers instead of being deleted.
"""

from __future__ import annotations

import asyncio
import json
from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress
from typing import Final

from app.features.audit.chosen_runs import Selection, search
from app.features.audit.redaction_proposer import RedactionProposer
from app.features.files.references import require_history
from app.features.logs.redaction import replacer_of
from app.node.context import NodeContext
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.secrets.file_search import FileSearch
from engine.files.store import ContentId
from engine.history.readable import fetch_all
from engine.model.credentials.sealed_jobs import texts_to_redact
from engine.model.jobs.hidden_commands import commands_of, sensitive_texts
from engine.state.messages.audit import FinishPasswordRedaction

POLL_S: Final = 10
HELD_RETRY_S: Final = 86_400


class EarlierPasswordRedactor:
    """Runs once after an upgrade, on each node, since each has its own former passwords."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._until_us: Instant = node.view.unredacted_until_us
        """The state forgets this time when the first node has finished."""
        self._open_runs: list[ExecutionId] = []
        """Those from before the upgrade, which may still store files."""
        self._outage: NotReady | None = None

    async def run(self) -> None:
        while not await self.redact():
            await self._wait()

    async def _wait(self) -> None:
        """Return when an open run has ended, or after a day, since no event reports a hold."""
        for _ in range(HELD_RETRY_S // POLL_S):
            await asyncio.sleep(POLL_S)
            if not all(map(self._node.view.execution, self._open_runs)):
                return

    async def redact(self) -> bool:
        """Redact what can be redacted now, and return whether no run is open or held.

        Raises:
            NotReady: a file could not be fetched. All else has been redacted.
        """
        node, self._outage = self._node, None
        await node.store.ready()
        self._open_runs = []
        jobs_by_texts = await asyncio.to_thread(self._jobs_by_texts)
        held_runs = [await self._redact_jobs(jobs, texts) for texts, jobs in jobs_by_texts.items()]
        if self._outage:
            raise self._outage
        if any(held_runs) or self._open_runs:
            return False
        await node.store.propose(FinishPasswordRedaction(), actor=node.id)
        await asyncio.to_thread(fetch_all, node.history, "DELETE FROM former_passwords")
        return True

    def _jobs_by_texts(self) -> dict[frozenset[str], list[JobId]]:
        """Group the jobs with the same passwords. Another job's password may be ordinary data."""
        node, texts_by_job = self._node, defaultdict[JobId, set[str]](set)
        require_history(node)
        for job_id, text in fetch_all(node.history, "SELECT job_id, text FROM former_passwords"):
            texts_by_job[job_id].add(text)
        # The history never had a request's tokens, and lacks the passwords of a rolling upgrade.
        for job in node.view.jobs():
            spec = node.view.opened(job).spec
            passwords = sensitive_texts(commands_of(spec.target).values())
            if texts := [*passwords, *texts_to_redact(spec)]:
                texts_by_job[job.id].update(texts)
        groups = defaultdict[frozenset[str], list[JobId]](list)
        for job_id, own_texts in texts_by_job.items():
            groups[frozenset(own_texts)].append(job_id)
        return groups

    async def _redact_jobs(self, jobs: list[JobId], texts: Collection[str]) -> int:
        """Redact the runs from before the upgrade, and return how many of them are held."""
        node = self._node
        proposer = RedactionProposer(node, node.id)
        text = json.dumps(sorted(texts))
        selection = Selection([], jobs, [], 0, self._until_us + 1)
        replacer = replacer_of(text, is_automatic=True)
        found = await asyncio.to_thread(search, node, selection, replacer, is_limited=False)
        contents = {content for _, files in found.spared_files for content in files}
        withheld = await asyncio.to_thread(self._files_with, texts, contents)
        self._open_runs += [run.id for run in found.unfinished if node.view.execution(run.id)]

        runs = {match.run.id: match.run for match in found.matches}
        runs |= {run.id: run for run in found.unfinished}  # it is redacted when it ends
        runs |= {run.id: run for run, files in found.spared_files if withheld & files}
        unheld = [run for run in runs.values() if not run.is_held]
        reasons = {content.digest: self._reason(content) for content in withheld}
        await proposer.propose(text, unheld, found.incidents, is_automatic=True, withheld=reasons)
        return len(runs) - len(unheld)

    def _files_with(self, texts: Collection[str], contents: set[ContentId]) -> set[ContentId]:
        node, file_search, found = self._node, FileSearch(texts), set()
        for content in contents:
            try:
                node.hooks.fetch_content(content)
            except NotReady as error:
                self._outage = error
                continue
            path = node.dispatch.contents.path(content)
            with suppress(FileNotFoundError), path.open("rb") as file:
                if file_search.is_in_file(file):
                    found.add(content)
        return found

    def _reason(self, content: ContentId) -> str:
        path = self._node.dispatch.contents.path(content).relative_to(self._node.data_dir)
        return f"it has its job's credential (an administrator finds it in a node's {path})"
