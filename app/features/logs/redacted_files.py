"""Finds the files of runs that contain a redacted text. Such a file is deleted as a whole."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

from app.features.logs.file_texts import texts_of_file
from app.features.logs.recorded_runs import held_runs_among
from app.node.context import NodeContext
from engine.core.ids import ExecutionId
from engine.files.store import Area, ContentId
from engine.history.readable import fetch_all
from engine.logs.store import LogId
from engine.model.runs.redaction import Replacer

OVERLAP_CHARS: Final = 4_096
_FILES: Final = """
SELECT execution_id, namespace, digest, name FROM run_files
WHERE digest IS NOT NULL AND execution_id IN (SELECT unnest(string_split($ids, ',')))
"""
_RUNS: Final = """
SELECT DISTINCT execution_id FROM run_files WHERE namespace = $namespace AND digest = $digest
"""


def files_by_run(
    node: NodeContext, runs: Collection[ExecutionId]
) -> dict[ExecutionId, dict[ContentId, str]]:
    """Return the stored files of some runs, each with its name. It blocks."""
    files = defaultdict[ExecutionId, dict[ContentId, str]](dict)
    if node.dispatch.contents.is_in_use:
        for run, namespace, digest, name in fetch_all(
            node.history, _FILES, {"ids": ",".join(runs)}
        ):
            files[run][ContentId(Area.FILES, namespace, digest)] = name
    return dict(files)


def contains(path: Path, replacer: Replacer) -> bool:
    """Return whether a file exists and has the text, plainly or in a compressed format."""
    tail = ""
    with suppress(FileNotFoundError):
        for chunk in texts_of_file(path):
            if replacer.find(tail + chunk):
                return True
            tail = chunk[-OVERLAP_CHARS:]
    return False


def delete_files_with(
    node: NodeContext, runs: Collection[ExecutionId], replacer: Replacer, harmless: set[ContentId]
) -> None:
    """Delete this node's files of some runs that have a text, unless a held run has the same.

    Args:
        node: the node whose copies are deleted.
        runs: the redacted runs.
        replacer: finds the text.
        harmless: the files that are known not to have it, to which this adds.
    """
    store = node.dispatch.contents
    contents = {content for files in files_by_run(node, runs).values() for content in files}
    for content in filter(store.has, contents - harmless):
        if not contains(store.path(content), replacer):
            harmless.add(content)
            continue
        owners = fetch_all(
            node.history, _RUNS, {"namespace": content.namespace, "digest": content.digest}
        )
        if not held_runs_among(node, (LogId(run, 1) for (run,) in owners)):
            entries = store.entries(Area.FILES, namespace=content.namespace)
            store.delete(entry for entry in entries if entry.id == content)
