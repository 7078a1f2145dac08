"""Orders the items of a repair, so that each chain finishes one day before it starts the next."""

from __future__ import annotations

import heapq
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import pairwise

from msgspec import structs

from engine.core.graphs import components
from engine.core.ids import JobId
from engine.model.runs.repair import RepairItem
from engine.state.job_graph import upstream_of, with_upstream
from engine.state.view import View

Ancestors = Mapping[JobId, set[JobId]]
"""For each job of a repair, those of its other jobs on which it depends, directly or not."""


def in_order(
    view: View,
    items: Collection[RepairItem],
    open_work: Collection[str],
    *,
    newest_first: bool,
    takes_turns: bool,
) -> list[RepairItem]:
    """Return the items with their positions, and with `takes_turns` their chains and turns.

    `open_work` has the keys of the needed work for which a run is waiting or running.
    """
    job_ids = {item.job_id for item in items}
    ancestors = {job_id: _all_upstream(view, job_id) & job_ids for job_id in job_ids}
    blockers = _blockers(items, ancestors, open_work, newest_first=newest_first)
    ordered: Iterable[RepairItem] = _depth_first(items, blockers, newest_first=newest_first)
    if takes_turns:
        ordered = _with_turns(ordered, ancestors)
    return [structs.replace(item, position=index) for index, item in enumerate(ordered)]


def _all_upstream(view: View, job_id: JobId) -> set[JobId]:
    job = view.job(job_id)
    return {other.id for other in with_upstream(view, upstream_of(view, job))} if job else set()


def _depth_first(
    items: Collection[RepairItem], blockers: dict[str, set[str]], *, newest_first: bool
) -> Iterator[RepairItem]:
    """Yield items by their times, except that each is followed by the items that it releases.

    An item that would overwrite a result which others have yet to read comes after them. If
    those readers are themselves waiting for that item, it goes first.
    """
    by_key = {item.work: item for item in items}
    by_time = sorted(items, key=lambda item: -item.fire_us if newest_first else item.fire_us)
    ranks = {item.work: rank for rank, item in enumerate(by_time)}
    followers = defaultdict[str, list[str]](list)
    for key, others in blockers.items():
        for other in others:
            followers[other].append(key)
    due = [rank for key, rank in ranks.items() if not blockers[key]]
    released: list[int] = []
    readers = _Readers(items)
    postponed: dict[JobId, int] = {}
    while due or released or postponed:
        if due or released:
            item = by_time[heapq.heappop(released or due)]
            if readers.are_waiting_for(item.job_id):
                postponed[item.job_id] = ranks[item.work]
                continue
        else:
            item = by_time[min(postponed.values())]
            del postponed[item.job_id]
        yield item
        readers.note_done(item)
        for job_id in [key for key in postponed if not readers.are_waiting_for(key)]:
            heapq.heappush(due, postponed.pop(job_id))
        for key in followers[item.work]:
            blockers[key].remove(item.work)
            if not blockers[key]:
                heapq.heappush(due if by_key[key].job_id == item.job_id else released, ranks[key])


class _Readers:
    """Tracks which items have yet to read the latest result of each job."""

    def __init__(self, items: Collection[RepairItem]):
        self._readers = defaultdict[str, set[str]](set)
        self._latest: dict[JobId, str] = {}
        job_of = {item.work: item.job_id for item in items}
        for item in items:
            for _, keys in item.needs:
                # Several pieces of work cannot have passed through one table.
                if len(keys) == 1 and job_of.get(keys[0]) != item.job_id:
                    self._readers[keys[0]].add(item.work)

    def are_waiting_for(self, job_id: JobId) -> bool:
        return job_id in self._latest and bool(self._readers[self._latest[job_id]])

    def note_done(self, item: RepairItem) -> None:
        self._latest[item.job_id] = item.work
        for _, keys in item.needs:
            if len(keys) == 1:
                self._readers[keys[0]].discard(item.work)


def _blockers(
    items: Collection[RepairItem],
    ancestors: Ancestors,
    open_work: Collection[str],
    *,
    newest_first: bool,
) -> dict[str, set[str]]:
    """Return for each item the items that must come before it."""
    by_job = defaultdict[JobId, list[RepairItem]](list)
    for item in sorted(items, key=lambda item: item.fire_us):
        by_job[item.job_id].append(item)
    job_of = {item.work: item.job_id for item in items}
    blockers = {}
    for item in items:
        needed = {key for _, keys in item.needs for key in keys if key in job_of}
        # Work outside the repair, such as a waiting run, may connect it to further upstream jobs.
        may_be_connected = not item.needs or any(
            key in open_work for _, keys in item.needs for key in keys
        )
        further = ancestors[item.job_id] - {job_of[key] for key in needed}
        for job_id in further if may_be_connected else ():
            earlier = bisect_right(by_job[job_id], item.fire_us, key=lambda other: other.fire_us)
            if earlier:
                needed.add(by_job[job_id][earlier - 1].work)
        blockers[item.work] = needed
    for own in by_job.values():
        for before, after in pairwise(reversed(own) if newest_first else own):
            blockers[after.work].add(before.work)
    return blockers


def _with_turns(items: Iterable[RepairItem], ancestors: Ancestors) -> Iterator[RepairItem]:
    """Number the turns. A new one begins where a job could overwrite what the turn still reads."""
    chains = _chain_numbers(ancestors)
    turns = defaultdict[int, int](lambda: 1)
    in_use = defaultdict[int, set[JobId]](set)
    for item in items:
        chain = chains[item.job_id]
        if item.job_id in in_use[chain]:
            turns[chain] += 1
            in_use[chain].clear()
        in_use[chain] |= {item.job_id, *ancestors[item.job_id]}
        yield structs.replace(item, chain=chain, turn=turns[chain])


def _chain_numbers(ancestors: Ancestors) -> dict[JobId, int]:
    edges = ((job_id, other) for job_id, upstream in ancestors.items() for other in upstream)
    chains = components(sorted(ancestors), edges)
    return {job_id: number for number, chain in enumerate(chains) for job_id in chain}
