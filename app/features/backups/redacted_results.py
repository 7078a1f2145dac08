"""Keeps the files that a redaction or an erasure deletes out of backups and cold storage.

The functions block.
"""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from app.features.backups.stored_results import StoredResults
from app.features.files.references import require_history, runs_with
from app.features.logs.recorded_runs import held_runs_among
from app.features.logs.redacted_files import files_by_run, judge_file
from app.features.logs.redaction import open_redactions
from app.node.context import NodeContext
from engine.files.store import ContentId
from engine.files.unpacking.unpacker import Unpacker
from engine.logs.store import LogId


def is_redacted(node: NodeContext, content: ContentId, path: Path) -> bool:
    """Return whether a recent redaction deletes some content, of which `path` is a copy."""
    if not node.view.redactions():
        return False
    runs = runs_with(node.history, [content]).get(content, [])
    with closing(Unpacker()) as unpacker:
        has_text = any(
            judge_file(path, replacer, unpacker).is_deleted
            for redaction, replacer in open_redactions(node)
            if not (replacer.spares_files or redaction.runs.keys().isdisjoint(runs))
        )
    return has_text and not held_runs_among(node, (LogId(run, 1) for run in runs))


def apply_redactions(node: NodeContext, stored: StoredResults) -> None:
    """Delete a location's files that have a redacted text. A file marks each redaction as done."""
    storage = stored.storage
    for redaction in node.view.redactions():
        # The index alone could be that of an entry from before a restore.
        marker = f"{stored.folder}/redacted-{redaction.index}-{redaction.at}"
        if redaction.is_automatic or storage.exists(marker):
            continue
        require_history(node)
        of_runs = files_by_run(node, redaction.runs).values()
        for content in stored.sizes_among({content for files in of_runs for content in files}):
            with storage.local(stored.name_of(content)) as path:
                if is_redacted(node, content, path):
                    stored.discard(content)
        storage.touch(marker)
