"""Describes why a commit was not applied, naming the files that caused it."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from app.features.gitops.documents import KUBERNETES
from app.features.gitops.plan import CommitDocument
from engine.core.errors import InvalidDocument, Problem

PROBLEMS_SHOWN: Final = 5
_PLACE: Final = re.compile(r"(?:jobs)?\[(\d+)\]\.?")


def with_source_file(problem: Problem, documents: Sequence[CommitDocument]) -> Problem:
    """Prefix a problem in a batch of documents with its document's file and name."""
    match = _PLACE.match(problem.field)
    source = documents[int(match[1])] if match else documents[0]
    field = problem.field[match.end() :] if match else problem.field
    return replace(
        problem, field=f"{source.path}: {source.document.get('name')}.{field}".rstrip(".")
    )


def describe_ignored(ignored: Mapping[str, str]) -> list[str]:
    """List skipped paths as `path: reason`, with the unsurprising Kubernetes manifests last."""
    paths = sorted(ignored, key=lambda path: (ignored[path] == KUBERNETES, path))
    return [f"{path}: {ignored[path]}" for path in paths]


def describe_sync_error(error: BaseException) -> str:
    """Describe why a Git operation failed, listing only the first few problems."""
    if isinstance(error, ExceptionGroup):
        return "; ".join(dict.fromkeys(map(describe_sync_error, error.exceptions[:PROBLEMS_SHOWN])))
    if isinstance(error, InvalidDocument):
        omitted = len(error.problems) - PROBLEMS_SHOWN
        listed = "; ".join(map(str, error.problems[:PROBLEMS_SHOWN]))
        return f"{listed}; and {omitted} more" if omitted > 0 else listed
    return str(error) or type(error).__name__
