"""Why a commit is not taken, in words that name its files."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from app.gitops.documents import KUBERNETES
from app.gitops.plan import Thing
from engine.core.errors import InvalidDocument, Problem

SHOWN: Final = 5
_PLACE: Final = re.compile(r"(?:jobs)?\[(\d+)\]\.?")


def placed(problem: Problem, things: Sequence[Thing]) -> Problem:
    """A fault of one of several documents, by its file."""
    found = _PLACE.match(problem.field)
    thing = things[int(found[1])] if found else things[0]
    field = problem.field[found.end() :] if found else problem.field
    return replace(problem, field=f"{thing.path}: {thing.document.get('name')}.{field}".rstrip("."))


def describe_ignored(ignored: Mapping[str, str]) -> list[str]:
    """Skipped paths as `path: reason`. Kubernetes manifests come last, being least surprising."""
    paths = sorted(ignored, key=lambda path: (ignored[path] == KUBERNETES, path))
    return [f"{path}: {ignored[path]}" for path in paths]


def words(error: BaseException) -> str:
    """Why something failed: the first few faults."""
    if isinstance(error, ExceptionGroup):
        return "; ".join(dict.fromkeys(map(words, error.exceptions[:SHOWN])))
    if isinstance(error, InvalidDocument):
        more = len(error.problems) - SHOWN
        shown = "; ".join(map(str, error.problems[:SHOWN]))
        return f"{shown}; and {more} more" if more > 0 else shown
    return str(error) or type(error).__name__
