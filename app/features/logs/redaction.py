"""Applies the cluster's redactions to this node's history and logs.

Applying one again changes nothing, so no record of the progress is stored. A node that was down,
restored or rebuilt from a peer catches up in the same way as one that keeps running.
"""

from __future__ import annotations

import asyncio
import json
import re
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from typing import Final

from app.features.logs.redacted_files import delete_files_with
from app.node.context import NodeContext
from app.node.disk_space import is_open_log
from engine.core.clock import SECOND_US
from engine.core.containment import contained
from engine.core.errors import NotReady
from engine.core.ids import ExecutionId
from engine.core.ranges import merge_spans
from engine.dispatch.secrets.secret_matcher import SecretMatcher, Span, passwords_in
from engine.files.store import ContentId
from engine.history.run_output import redact_history
from engine.logs.rewriting import redact_stored_log
from engine.logs.store import LogId
from engine.model.credentials.redaction import HIDDEN
from engine.model.erasure import name_replacer
from engine.model.runs.redaction import Redaction, Replacer

LABEL: Final = "a redacted text"
POLL_S: Final = 1.0
RECHECK_US: Final = 30 * SECOND_US
"""How often a node looks for late copies of redacted logs, and retries what has failed."""
RECHECK_RUNS: Final = 10_000
"""With more redacted runs than this, the interval grows in proportion."""
PAGE_LOGS: Final = 50
"""The most logs that are rewritten before the task can be cancelled."""
HISTORY_WAIT_S: Final = 30.0
_CUT: Final = re.compile(r"…|\n\[ *\d+ characters left out\]\n")
"""Matches the cut in a shortened cause or excerpt, which may be in the middle of a secret."""


def replacer_of(text: str, pseudonym: str = "", *, is_automatic: bool = False) -> Replacer:
    """Return what replaces the text of a `Redaction`: names, passwords or a secret."""
    if pseudonym:
        return name_replacer(json.loads(text), pseudonym)
    if is_automatic:
        matcher = SecretMatcher(json.loads(text))
        return Replacer(partial(_find_secret, matcher), HIDDEN, spares_files=True)
    matcher = SecretMatcher([text, *passwords_in(text)])
    return Replacer(partial(_find_secret, matcher), HIDDEN, deletes_unsearchable=True)


def _find_secret(matcher: SecretMatcher, text: str) -> tuple[Span, ...]:
    spans, start = matcher.find(text, is_start=False, is_end=False), 0
    if cuts := [cut.span() for cut in _CUT.finditer(text)]:
        for end, following in (*cuts, (len(text), 0)):
            found = matcher.find(text[start:end], is_start=start > 0, is_end=following > 0)
            spans += [(start + first, start + last) for first, last in found]
            start = following
    return merge_spans(spans)


def open_redactions(node: NodeContext) -> list[tuple[Redaction, Replacer]]:
    """Return the recent redactions, oldest first, or raise `KeyringError`."""
    return [(redaction, _opened(node, redaction)) for redaction in node.view.redactions()]


def _opened(node: NodeContext, redaction: Redaction) -> Replacer:
    text = node.keyring.decrypt(redaction.sealed, LABEL)
    return replacer_of(text, redaction.pseudonym, is_automatic=redaction.is_automatic)


def logs_of(redaction: Redaction) -> Iterator[LogId]:
    """Yield the logs that the runs of a redaction may have."""
    for run, attempts in redaction.runs.items():
        for attempt in range(1, attempts + 1):
            yield LogId(run, attempt)


@dataclass
class _Progress:
    """This node's progress with one redaction.

    Attributes:
        open_runs: the runs that had not ended when the history was redacted; None before that.
        sizes: the size of each log when it was last read.
        harmless: the files that do not have the text.
    """

    open_runs: set[ExecutionId] | None = None
    sizes: dict[LogId, int] = field(default_factory=dict)
    harmless: set[ContentId] = field(default_factory=set)


class RedactionApplier:
    """Applies each redaction as soon as this node has it, and to output that arrives later."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._lock = threading.Lock()
        self._progress: dict[int, _Progress] = {}

    async def run(self) -> None:
        node = self._node
        while True:
            redactions = node.view.redactions()
            for redaction in redactions:
                with contained("redaction", str(redaction.index)):
                    await self.apply(redaction)
            recent = {redaction.index for redaction in node.view.redactions()}
            for index in self._progress.keys() - recent:
                del self._progress[index]
            runs = sum(len(redaction.runs) for redaction in redactions)
            due_us = node.clock.monotonic_us() + RECHECK_US * (1 + runs // RECHECK_RUNS)
            while node.view.redactions() == redactions and node.clock.monotonic_us() < due_us:  # noqa: ASYNC110  # the state has no event for it
                await asyncio.sleep(POLL_S)

    async def apply(self, redaction: Redaction) -> None:
        """Apply a redaction to whatever this node has not applied it to.

        Raises:
            ChronosError: the history is behind, or no node has the encryption key.
        """
        node = self._node
        if node.keyring.is_missing_key([redaction.sealed]):
            await node.keyring.fetch()
        replacer = _opened(node, redaction)
        progress = self._progress.setdefault(redaction.index, _Progress())
        await asyncio.to_thread(self._redact_history, redaction, replacer, progress)
        logs = logs_of(redaction)
        while node.dispatch.logs.is_in_use and (page := [*islice(logs, PAGE_LOGS)]):
            await asyncio.to_thread(self._redact_logs, page, replacer, progress)
        if not replacer.spares_files:
            await asyncio.to_thread(
                delete_files_with, node, redaction.runs, replacer, progress.harmless
            )

    def _redact_history(
        self, redaction: Redaction, replacer: Replacer, progress: _Progress
    ) -> None:
        view, history = self._node.view, self._node.history
        with self._lock:
            open_runs = {run for run in redaction.runs if view.execution(run)}
            if open_runs != progress.open_runs:
                if not history.wait_for(view.applied_index, HISTORY_WAIT_S):
                    raise NotReady("the history has not caught up, so this node redacts it later")
                redact_history(history, redaction, replacer)
                progress.open_runs = open_runs

    def _redact_logs(self, logs: list[LogId], replacer: Replacer, progress: _Progress) -> None:
        view, store = self._node.view, self._node.dispatch.logs
        for log in logs:
            with self._lock, contained("log", str(log)):
                # A log that changes here has another size, and is read again.
                size = store.size(log)
                if size != progress.sizes.get(log, 0) and not is_open_log(view, log):
                    redact_stored_log(store, log, replacer)
                    progress.sizes[log] = size
