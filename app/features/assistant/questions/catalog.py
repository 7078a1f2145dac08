"""The names that a question can refer to."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from difflib import get_close_matches
from heapq import nlargest
from typing import Final

from app.features.assistant.questions.parts import UnclearQuestion

SUGGESTION_CANDIDATES_MAX: Final = 100
"""How many names are compared in full with a misspelt one, which is slow."""
SIMILARITY_MIN: Final = 0.7


class UnknownName(UnclearQuestion):
    """A question names a job, namespace or node that is not in the catalog."""


class Catalog:
    """The jobs, namespaces, nodes and error messages that the caller may see.

    Args:
        jobs: the namespace and name of each job.
        nodes: the nodes that have run jobs.
        errors: error messages of past runs.
        past_jobs: the namespaces and names that are known only from the history.
    """

    def __init__(
        self,
        jobs: Collection[tuple[str, str]],
        nodes: Iterable[str] = (),
        errors: Iterable[str] = (),
        past_jobs: Iterable[tuple[str, str]] = (),
    ):
        self.past_jobs = set(past_jobs).difference(jobs)
        self._jobs: dict[str, set[tuple[str, str]]] = {}
        self.namespaces: dict[str, str] = {}
        for namespace, name in (*jobs, *self.past_jobs):
            self._jobs.setdefault(name.lower(), set()).add((namespace, name))
            self.namespaces[namespace.lower()] = namespace
        self.nodes = {node.lower(): node for node in nodes}
        self._errors = "\n".join(errors).lower()

    def jobs(self, reference: str) -> list[tuple[str, str]]:
        """Return the jobs that a lower-case `name` or `namespace/name` refers to."""
        namespace, _, name = reference.rpartition("/")
        return sorted(job for job in self._jobs.get(name, ()) if namespace in ("", job[0].lower()))

    def has_error(self, words: str) -> bool:
        """Return whether some error message contains these lower-case words."""
        is_present = words in self._errors  # much faster than the pattern
        return is_present and bool(re.search(rf"(?<!\w){re.escape(words)}(?!\w)", self._errors))

    def unknown(self, noun: str, name: str) -> UnknownName:
        """Return the error for a job, namespace or node that does not exist."""
        names = {"job": self._jobs.keys(), "namespace": self.namespaces, "node": self.nodes}[noun]
        similar = _similar_names(name.rpartition("/")[2], names)
        listing = "which jobs are there?" if noun == "job" else f"how many runs per {noun}?"
        hint = (
            f"; did you mean {' or '.join(similar)}?"
            if similar
            else f'; to see the names, ask "{listing}"'
        )
        return UnknownName(f'there is no {noun} named "{name}"{hint}', similar)


def _similar_names(name: str, names: Collection[str]) -> tuple[str, ...]:
    """Return the names that resemble a misspelt one, among those that share most letter pairs."""
    pairs = {name[index : index + 2] for index in range(len(name) - 1)}
    candidates = nlargest(
        SUGGESTION_CANDIDATES_MAX,
        (other for other in names if len(name) <= 2 * len(other)),  # the rest are too short
        key=lambda other: (sum(pair in other for pair in pairs), -abs(len(other) - len(name))),
    )
    return tuple(get_close_matches(name, candidates, cutoff=SIMILARITY_MIN))
