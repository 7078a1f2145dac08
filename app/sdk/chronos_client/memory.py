"""Deduplication of the runs that a service receives, so that none takes effect twice."""

from __future__ import annotations

import json
from typing import Final, NamedTuple

from .stores import Store

KEPT_S: Final = 86_400
"""How long a finished run's response is stored. It must outlast the run's retries."""
HELD_S: Final = 120
"""How long a run counts as in progress unless its process renews the claim."""
SAID_MAX: Final = 64 * 1024


class Answer(NamedTuple):
    """An HTTP response from the service to Chronos, with a text or JSON body."""

    status: int
    body: str = ""
    retry_after_s: int = 0
    kind: str = "text/plain; charset=utf-8"

    @property
    def headers(self) -> list[tuple[str, str]]:
        """The HTTP headers of the response."""
        headers = [("Content-Type", self.kind), ("Content-Length", str(len(self.body.encode())))]
        if self.retry_after_s:
            headers.append(("Retry-After", str(self.retry_after_s)))
        return headers


class Memory:
    """Record, by run ID, of the runs in progress and the responses of finished runs."""

    def __init__(self, store: Store):
        self._store = store

    def claim(self, run: str) -> bool:
        """Claim a run, and return whether the caller is the first and should execute it."""
        return bool(self._store.add(_key(run), json.dumps(None), HELD_S))

    def renew(self, run: str) -> None:
        """Extend the claim on a run that is still in progress."""
        self._store.set(_key(run), json.dumps(None), HELD_S)

    def keep(self, run: str, answer: Answer) -> None:
        """Store a finished run's response, so that a repeated request gets the same one."""
        truncated = answer._replace(body=answer.body[-SAID_MAX:])
        self._store.set(_key(run), json.dumps(truncated), KEPT_S)

    def forget(self, run: str) -> None:
        """Remove the record of a failed run, so that the run can be retried."""
        self._store.delete(_key(run))

    def is_known(self, run: str) -> bool:
        """Return whether a run is in progress or has finished successfully."""
        return self._store.get(_key(run)) is not None

    def answer(self, run: str) -> Answer | None:
        """Return the stored response of a finished run, or None if there is none."""
        text = self._store.get(_key(run))
        fields = json.loads(text) if text else None
        return Answer(*fields) if fields else None


def _key(run: str) -> str:
    return f"chronos:{run}"
