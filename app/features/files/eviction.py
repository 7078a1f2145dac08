"""Deletes code and files when space is short, in one order of age with the logs."""

from __future__ import annotations

import heapq
from collections.abc import Iterator
from operator import itemgetter
from typing import Final

import structlog

from app.features.files.references import code_of_runs, current_code, require_history, runs_with
from app.features.logs.recorded_runs import held_runs_among
from app.node.context import NodeContext
from engine.core.clock import FOREVER_US, MINUTE_US
from engine.core.ids import Instant
from engine.files.store import Area, Entry
from engine.logs.space import NOTHING, Space
from engine.logs.store import LogId
from engine.state.rules.audit import HOLD

log = structlog.get_logger(__name__)

NEW_US: Final = 10 * MINUTE_US
"""Content is stored before the job or the result that refers to it, so it is safe for this long."""


def delete_oldest_content(node: NodeContext) -> None:
    """Delete the content that is among the oldest of all. The logs among those are deleted next.

    Raises:
        NotReady: the history is behind, so the node cannot tell what must stay.
    """
    logs, chosen = node.dispatch.logs, list[Entry]()
    shortage = logs.shortage()
    of_logs = ((file.modified_us, file.space, None) for page in logs.pages() for file in page)
    of_content = ((entry.used_us, entry.space, entry) for entry in _deletable(node))
    candidates: Iterator[tuple[Instant, Space, Entry | None]]
    candidates = iter(heapq.merge(of_logs, of_content, key=itemgetter(0)))
    for _, space, entry in candidates:
        if shortage == NOTHING:
            break
        shortage = shortage.minus(space)
        if entry:
            chosen.append(entry)
    node.dispatch.contents.delete(chosen)
    if chosen:
        log.warning("oldest files deleted for lack of space", count=len(chosen))


def _deletable(node: NodeContext) -> Iterator[Entry]:
    """Yield the content that no job, legal hold or open work needs, oldest first."""
    require_history(node)
    view = node.view
    needed = current_code(view) | code_of_runs(node.history)
    before_us = node.dispatch.logs.clock.now_us() - NEW_US
    needed_since = _needed_by_open_work(node)
    for page in node.dispatch.contents.pages():
        if view.resources(HOLD):
            runs = runs_with(node.history, [each.id for each in page if each.id.area is Area.FILES])
            held = held_runs_among(node, (LogId(run, 1) for ids in runs.values() for run in ids))
            needed |= {content for content, ids in runs.items() if not held.isdisjoint(ids)}
        new = [each.id for each in page if each.used_us >= before_us]
        recorded = runs_with(node.history, new) if new else {}
        for entry in page:
            # A file is stored before its run is in the history, so a new one only seems unused.
            awaits_reference = entry.used_us >= before_us and entry.id not in recorded
            may_be_read = entry.used_us >= needed_since.get(entry.id.namespace, FOREVER_US)
            if not (awaits_reference or may_be_read or entry.id in needed):
                yield entry


def _needed_by_open_work(node: NodeContext) -> dict[str, Instant]:
    """Return, by namespace, the time from which open runs may still read the files of others."""
    since: dict[str, Instant] = {}
    for run in node.view.open_executions():
        job = node.view.sent_by(run)
        if job and job.spec.reads_upstream_files:
            start_us = run.full_context.fire_us - job.dates.longest_us
            namespaces = {name.partition("/")[0] for name in job.spec.depends_on}
            for namespace in namespaces | ({job.namespace} if job.spec.is_workflow else set()):
                since[namespace] = min(start_us, since.get(namespace, start_us))
    return since
