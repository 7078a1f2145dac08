"""Tests that a node deletes a day's attempts once cold storage has all of them."""

from __future__ import annotations

import shutil
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import pytest
from msgspec import structs

from engine.core.clock import DAY_US, FOREVER_US, SystemClock
from engine.core.errors import CorruptData, NotReady
from engine.history.queries.history import Queries
from engine.history.retention.cold_archive import (
    days_to_archive,
    delete_archived_day,
    marked_days,
    write_day,
)
from engine.history.retention.cold_cache import ColdCacheLimitExceeded, Day
from engine.history.retention.cold_retention import apply_retention_to_day, retention_digest
from engine.history.retention.policy import NOTHING_HELD, LegalHoldScope, Retention, Rule
from engine.history.store import History
from engine.state.messages.jobs import JobCreated
from tests.engine.history.events import NOON, committed, ended, make_job
from tests.kit.lazy_history import migrated

DAYS = 3
JOBS = (make_job(1), make_job(2))  # ops/backup-1 and shop/backup-2
LAST = 1 + DAYS * len(JOBS)
Make = Callable[[Sequence[int]], History]


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[Make]:
    """Yield a factory of histories that hold parts of one log and share cold storage."""
    histories: list[History] = []

    def make(entries: Sequence[int]) -> History:
        folder = tmp_path / f"n{len(histories)}"
        history = History(migrated(folder), node="n", clock=SystemClock(), export_every_s=0)
        history.cold_storage.fetch = lambda _, name, path: shutil.copy(
            tmp_path / "depot" / name, path
        )
        history.start()
        histories.append(history)
        created = [JobCreated(job=job, next_us=None) for job in JOBS]
        history.project(committed(1, "CreateJobs", *created))
        for index in entries:
            day, number = divmod(index - 2, len(JOBS))
            at = NOON + day * DAY_US
            events = ended(index, job=JOBS[number], at=at)
            history.project(replace(committed(index, "RecordExecutions", *events), at=at))
        assert history.wait_for(max(entries), 60)
        return history

    yield make
    for history in histories:
        history.stop()


def archive_days(history: History, folder: Path) -> list[Day]:
    """Archive all days except the last from this node into `folder`."""
    with history.cursor() as db:
        days = days_to_archive(db, NOON + (DAYS - 1) * DAY_US - DAY_US // 2)
        archived = [write_day(db, history.export_dir / "going", day, "old") for day in days]
    shutil.copytree(history.export_dir / "going", folder, dirs_exist_ok=True)
    return archived


def register_and_delete_days(history: History, days: Sequence[Day]) -> list[bool]:
    for day in days:
        history.cold_storage.learn(day)
    return [delete_archived_day(history, day) for day in days]


def attempts(history: History) -> int:
    return sum(len(Queries(history).attempts(f"exe_{index}_0")) for index in range(2, LAST + 1))


def detail(history: History, index: int) -> int:
    execution = Queries(history).execution(f"exe_{index}_0")
    assert execution is not None
    return len(execution["attempts_detail"])


def test_every_node_reads_the_days_that_one_node_archived(nodes: Make, tmp_path: Path) -> None:
    everything = range(2, LAST + 1)
    leader, follower = nodes(everything), nodes(everything)
    days = archive_days(leader, tmp_path / "depot")
    assert len(days) == DAYS - 1
    for node in (leader, follower):
        before = attempts(node)
        assert register_and_delete_days(node, days) == [True] * len(days)
        assert attempts(node) == before // DAYS
        assert [detail(node, index) for index in everything] == [1] * len(everything)
        with node.cursor() as db:
            assert marked_days(db) == {day.day for day in days}
            assert days_to_archive(db, NOON + DAY_US) == []


@pytest.mark.slow
def test_a_node_deletes_a_day_only_if_the_archive_has_all_its_attempts(
    nodes: Make, tmp_path: Path
) -> None:
    leader = nodes([2, 4, 5, 6, 7])  # lacks entry 3, from the first day
    away, complete = nodes([2, 4, LAST]), nodes(range(2, LAST + 1))
    days = archive_days(leader, tmp_path / "depot")
    assert register_and_delete_days(away, days) == [True, True]
    assert register_and_delete_days(complete, days) == [False, True]
    assert [detail(complete, index) for index in range(2, LAST + 1)] == [1] * (LAST - 1)


def test_expired_attempts_are_deleted_unless_under_legal_hold(nodes: Make, tmp_path: Path) -> None:
    node = nodes(range(2, LAST + 1))
    (day, _) = archive_days(node, tmp_path / "depot")
    node.node_retention = Retention(days=1, rules=(Rule(days=None, namespace="nowhere"),))
    now = NOON + 5 * DAY_US
    going = node.export_dir / "going"
    assert retention_digest(node.retention, NOTHING_HELD, NOON, day) == ""
    held = LegalHoldScope(namespaces=frozenset({JOBS[1].namespace}))
    thinner = apply_retention_to_day(node, node.retention, day, held, now, going)
    assert [piece.rows for piece in thinner.pieces] == [1, 1]
    assert (thinner.edition, thinner.judged) == (
        2,
        retention_digest(node.retention, held, now, day),
    )
    assert retention_digest(Retention(days=1), held, now, day) != thinner.judged
    assert not {piece.name for piece in thinner.pieces} & {piece.name for piece in day.pieces}
    assert apply_retention_to_day(node, node.retention, day, NOTHING_HELD, now, going).pieces == ()


def test_the_local_cache_stays_within_its_size_limit(nodes: Make, tmp_path: Path) -> None:
    node = nodes(range(2, LAST + 1))
    days = archive_days(node, tmp_path / "depot")
    sizes = [piece.size for day in days for piece in day.pieces_for("attempts")]
    node.cold_storage.bytes_max = max(sizes)
    for day in days:
        with node.cold_storage.local_copies([day], 0, FOREVER_US) as paths:
            assert [path.exists() for path in paths] == [True]
    assert len([*node.cold_storage.folder.glob("attempts/*/*.parquet")]) == 1
    with (
        pytest.raises(ColdCacheLimitExceeded, match="can read only"),
        node.cold_storage.local_copies(days, 0, FOREVER_US),
    ):
        pass


def test_a_manifest_with_unsafe_paths_is_rejected(nodes: Make, tmp_path: Path) -> None:
    node = nodes([2, LAST])
    (day, *_) = archive_days(node, tmp_path / "depot")
    for name in ("../../history.duckdb", "/etc/hosts", "attempts/d=2026-01-01/../x.parquet"):
        piece = structs.replace(day.pieces[0], name=name)
        with pytest.raises(CorruptData, match="lists an invalid file"):
            node.cold_storage.learn(structs.replace(day, pieces=(piece,)))
    with pytest.raises(CorruptData, match="lists an invalid file"):
        node.cold_storage.learn(structs.replace(day, day="../2026"))


def test_reading_from_hung_cold_storage_times_out(nodes: Make, tmp_path: Path) -> None:
    node = nodes(range(2, LAST + 1))
    days = archive_days(node, tmp_path / "depot")
    goes_on = threading.Event()
    node.cold_storage.fetch = lambda *_: goes_on.wait(60)
    at_hand = node.cold_storage.local_copies(days, 0, FOREVER_US, patience_s=0.1)
    with pytest.raises(NotReady, match="try again"), at_hand:
        pass
    goes_on.set()
