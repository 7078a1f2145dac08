"""Finds the files of runs that contain a redacted text. Such a file is deleted as a whole."""

from __future__ import annotations

import codecs
import html
from collections import defaultdict
from collections.abc import Collection, Iterable
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple

from app.features.logs.recorded_runs import held_runs_among
from app.node.context import NodeContext
from engine.core.ids import ExecutionId
from engine.files.store import Area, ContentId, chunks_of
from engine.files.unpacking.signatures import HEAD_BYTES, Unsearchable, format_of
from engine.files.unpacking.unpacker import Unpacker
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


class FileVerdict(NamedTuple):
    """Whether a file is to be deleted, and why it could not be searched to its end, or ""."""

    is_deleted: bool
    problem: str = ""


def files_by_run(
    node: NodeContext, runs: Collection[ExecutionId]
) -> dict[ExecutionId, dict[ContentId, str]]:
    """Return the stored files of some runs, each with its name. It blocks."""
    files = defaultdict[ExecutionId, dict[ContentId, str]](dict)
    for run, namespace, digest, name in fetch_all(node.history, _FILES, {"ids": ",".join(runs)}):
        files[run][ContentId(Area.FILES, namespace, digest)] = name
    return dict(files)


def judge_file(path: Path, replacer: Replacer, unpacker: Unpacker) -> FileVerdict:
    """Search a file for the text, or raise `OSError`. A file that does not exist is harmless."""
    try:
        with path.open("rb") as file:
            format_ = format_of(file.read(HEAD_BYTES))
            file.seek(0)
            has_text = _has_text(chunks_of(file), replacer)
            if format_ and not has_text:
                with closing(unpacker.unpack(file)) as content:
                    has_text = _has_text(content, replacer)
            return FileVerdict(is_deleted=has_text)
    except FileNotFoundError:
        return FileVerdict(is_deleted=False)
    except Unsearchable as reason:
        return FileVerdict(is_deleted=replacer.deletes_unsearchable, problem=str(reason))


def _has_text(chunks: Iterable[bytes], replacer: Replacer) -> bool:
    tail = ""
    for chunk in codecs.iterdecode(chunks, "utf-8", "replace"):
        text = tail + chunk
        if replacer.find(text):
            return True
        # Spreadsheets and web pages escape some characters.
        if (unescaped := html.unescape(text)) != text and replacer.find(unescaped):
            return True
        tail = text[-OVERLAP_CHARS:]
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
    with closing(Unpacker()) as unpacker:
        for content in filter(store.has, contents - harmless):
            if judge_file(store.path(content), replacer, unpacker).is_deleted:
                _delete_unless_held(node, content)
            else:
                harmless.add(content)


def _delete_unless_held(node: NodeContext, content: ContentId) -> None:
    owners = fetch_all(
        node.history, _RUNS, {"namespace": content.namespace, "digest": content.digest}
    )
    if not held_runs_among(node, (LogId(run, 1) for (run,) in owners)):
        store = node.dispatch.contents
        entries = store.entries(Area.FILES, namespace=content.namespace)
        store.delete(entry for entry in entries if entry.id == content)
