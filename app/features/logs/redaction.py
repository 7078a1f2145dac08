"""Applies the cluster's redactions to this node's history and logs.

Applying one again changes nothing, so no record of the progress is stored. A node that was down,
restored or rebuilt from a peer catches up in the same way as one that keeps running.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Iterator
from functools import partial
from typing import Final

from app.node.context import NodeContext
from engine.core.clock import SECOND_US
from engine.core.containment import contained
from engine.core.errors import NotReady
from engine.core.ranges import merge_spans
from engine.dispatch.secrets.secret_matcher import SecretMatcher, Span, passwords_in
from engine.history.run_output import redact_history
from engine.logs.rewriting import redact_stored_log
from engine.logs.store import LogId
from engine.model.credentials.redaction import HIDDEN
from engine.model.erasure import Eraser
from engine.model.runs.redaction import Redaction, Replacer

LABEL: Final = "a redacted text"
POLL_S: Final = 1.0
RECHECK_US: Final = 30 * SECOND_US
"""How often a node looks for late copies of redacted logs, and retries what has failed."""
HISTORY_WAIT_S: Final = 30.0
_CUT: Final = re.compile(r"…|\n\[ *\d+ characters left out\]\n")
"""Where a cause or an excerpt was shortened, possibly in the middle of a secret."""


def replacer_of(text: str, pseudonym: str) -> Replacer:
    """Return what replaces a name with its pseudonym, or a secret if there is no pseudonym."""
    if pseudonym:
        return Replacer(Eraser(text, pseudonym).find_in_output, pseudonym)
    matcher = SecretMatcher([text, *passwords_in(text)])
    return Replacer(partial(_find_secret, matcher), HIDDEN)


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
    return replacer_of(node.keyring.decrypt(redaction.sealed, LABEL), redaction.pseudonym)


def logs_of(redaction: Redaction) -> Iterator[LogId]:
    """Yield the logs that the runs of a redaction may have."""
    for run, attempts in redaction.runs.items():
        for attempt in range(1, attempts + 1):
            yield LogId(run, attempt)


class RedactionApplier:
    """Applies each redaction as soon as this node has it, and to logs that arrive later."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._lock = asyncio.Lock()
        self._sizes: dict[int, dict[LogId, int]] = {}
        """By the index of each redaction that the history has, the sizes of its redacted logs."""

    async def run(self) -> None:
        node = self._node
        while True:
            seen, due_us = node.view.redactions(), node.clock.monotonic_us() + RECHECK_US
            for redaction in seen:
                with contained("redaction", str(redaction.index)):
                    await self.apply(redaction)
            recent = {redaction.index for redaction in node.view.redactions()}
            for index in self._sizes.keys() - recent:
                del self._sizes[index]
            while node.view.redactions() == seen and node.clock.monotonic_us() < due_us:  # noqa: ASYNC110  # the state has no event for it
                await asyncio.sleep(POLL_S)

    async def apply(self, redaction: Redaction) -> None:
        """Apply a redaction to whatever this node has not applied it to.

        Raises:
            ChronosError: the history is behind, or no node has the encryption key.
        """
        keyring = self._node.keyring
        if keyring.is_missing_key([redaction.sealed]):
            await keyring.fetch()
        async with self._lock:
            await asyncio.to_thread(self._apply, redaction, _opened(self._node, redaction))

    def _apply(self, redaction: Redaction, replacer: Replacer) -> None:
        history, store = self._node.history, self._node.dispatch.logs
        if redaction.index not in self._sizes:
            if not history.wait_for(redaction.index, HISTORY_WAIT_S):
                raise NotReady("the history has not caught up, so this node redacts it later")
            redact_history(history, redaction, replacer)
        sizes = self._sizes.setdefault(redaction.index, {})
        for log in logs_of(redaction) if store.is_in_use else ():
            with contained("log", str(log)):
                # A log that changes here has another size, and is read once more.
                if (size := store.size(log)) != sizes.get(log, 0):
                    redact_stored_log(store, log, replacer)
                    sizes[log] = size
