"""Tests for sharing a node's memory between teams."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial

import pytest

from engine.core.limits.limit import MIB, LimitExceeded
from engine.core.memory_budget import EXPORT, LOG_READER, QUERY, REPORT_JOB, MemoryBudget
from engine.core.system.memory import usable_processors
from tests.kit.cluster import wait_for


def budget_of(processes, **held):
    """Return a budget of 2 GiB, given the MiB of each process and of each namespace's values."""
    budget = MemoryBudget(2048 * MIB, lambda pid: processes.get(pid, 0) * MIB)
    budget.held = lambda: {name: size * MIB for name, size in held.items()}
    return budget


@pytest.mark.parametrize(
    ("node", "held", "refused"),
    [
        (750, {"a": 550}, ""),
        (900, {"a": 620, "b": 30}, "a"),
        (900, {"a": 325, "b": 325}, "ab"),
        (1600, {"a": 400, "b": 30}, "abc"),
    ],
)
def test_the_teams_that_hold_the_most_are_refused_first(node, held, refused):
    budget = budget_of({"self": node}, **held)
    assert "".join(team for team in "abc" if budget.refusal(team, 2 * MIB)) == refused
    assert budget.full_namespaces() == [*refused]
    assert not budget.refusal("c", 1_000)


def test_a_refusal_names_the_limit_that_was_reached():
    budget = budget_of({"self": 1800})
    for workload, team, reason in (
        (QUERY, "b", "2 processes"),
        (EXPORT, "a", "2 processes"),
        (LOG_READER._replace(size=64 * MIB), "a", "2,048 MiB for the memory"),
    ):
        with (
            budget.reserve("a", workload, 0),
            budget.reserve("a", workload, 0),
            pytest.raises(LimitExceeded, match=reason),
            budget.reserve(team, workload, 0),
        ):
            pass


def test_small_exports_of_many_teams_run_beside_a_query():
    budget = budget_of({"self": 300})
    with ExitStack() as stack:
        for team in "aabbccddee":
            stack.enter_context(budget.reserve(team, EXPORT, 0))
        stack.enter_context(budget.reserve("a", QUERY, 0))


@pytest.mark.parametrize("workload", [REPORT_JOB, LOG_READER])
async def test_a_team_that_fills_the_queue_does_not_hold_up_another(workload):
    budget = budget_of({"self": 1800})
    with ExitStack() as stack:
        with pytest.raises(LimitExceeded):
            [stack.enter_context(budget.reserve("a", workload, 0)) for _ in range(100)]
        async with budget.reserve_async("b", workload, 0):
            pass


def test_teams_take_turns():
    budget, order = budget_of({}), []

    def query(team):
        with budget.reserve(team, QUERY, 60):
            order.append(team)

    with (
        budget.reserve("c", QUERY, 0),
        ThreadPoolExecutor(5) as pool,
        budget.reserve("c", QUERY, 0),
    ):
        for count, team in enumerate("caabb", 1):
            pool.submit(query, team)
            wait_for(lambda count=count: len(budget._waiting) == count)
    assert order == [*"ababc"]


def test_idle_workers_are_killed_first_and_then_those_of_the_largest_team():
    processes = {"self": 200, 1: 400, 2: 450, 3: 500, 4: 50}
    budget, killed = budget_of(processes), []
    budget.workers = {pid: partial(killed.append, pid) for pid in (1, 2, 3, 4)}
    with ExitStack() as stack:
        for pid, team in enumerate("aab", 1):
            reservation = stack.enter_context(budget.reserve(team, EXPORT, 0))
            stack.enter_context(budget.watch(reservation, pid))
        processes["self"] = 700
        wait_for(lambda: len(killed) == 2)
    assert killed == [4, 2]


def test_a_worker_that_is_killed_just_before_its_query_starts_counts_as_evicted():
    budget = budget_of({"self": 1900, 1: 100})
    budget.workers = {1: lambda: None}
    with budget.reserve("a", QUERY, 0) as reservation:
        budget._evict()
        with pytest.raises(LimitExceeded, match="try again"), budget.watch(reservation, 1):
            raise BrokenPipeError


def test_a_lone_team_can_use_nearly_all_of_a_large_node():
    budget = budget_of({"self": 15_500}, a=15_000)  # a snapshot needs a second copy
    budget.setting = 32_768 * MIB
    assert not budget.refusal("a", 2 * MIB)


def test_a_lone_export_is_only_killed_when_the_node_is_nearly_full():
    budget, killed = budget_of({"self": 1400, 1: 520, 2: 100}), []
    budget.workers = {1: partial(killed.append, 1)}
    budget._evict()
    assert not killed
    budget.helpers.add(2)
    budget._evict()
    assert killed == [1]


def test_memory_that_is_freed_during_a_snapshot_is_not_available_until_it_ends():
    processes, killed = {"self": 1600}, []
    budget = budget_of(processes, a=300)
    budget.snapshot_started()
    processes |= {"self": 1000, 1: 300, 2: 300}
    budget.workers = {1: partial(killed.append, 1)}
    budget._evict()
    budget.snapshot_ended()
    budget.workers = {2: partial(killed.append, 2)}
    budget._evict()
    assert killed == [1]


@pytest.mark.parametrize(("node", "expected"), [(250, []), (1000, [2])])
def test_idle_workers_make_room_for_the_pages_that_a_snapshot_copies(node, expected):
    budget, killed = budget_of({"self": node, 1: 200, 2: 200}, a=400), []
    budget.workers = {pid: partial(killed.append, pid) for pid in (1, 2)}
    with budget.reserve("a", QUERY, 0) as reservation, budget.watch(reservation, 1):
        budget.snapshot_started()
    assert killed == expected


def test_nothing_is_measured_under_the_lock():
    locked = []
    budget = MemoryBudget(2048 * MIB, lambda _: locked.append(budget._lock.locked()) or 0)
    budget.workers = {1: pytest.fail}
    with budget.reserve("a", EXPORT, 0):
        assert not budget.refusal("a", 2 * MIB)
    assert set(locked) == {False}


def test_a_small_team_starts_small_runs_on_a_full_node():
    budget = budget_of({"self": 2000}, a=900, b=2)
    assert [bool(budget.refusal(team, 1_000)) for team in "ab"] == [True, False]


@pytest.mark.parametrize(
    ("quota", "gib", "expected"),
    [("50000", 64, 2), ("800000", 64, 4), ("max", 64, 16), ("max", 2, 2), ("max", 512, 32)],
)
def test_parallel_work_follows_from_the_container(tmp_path, monkeypatch, quota, gib, expected):
    (tmp_path / "self").mkdir()
    (tmp_path / "self/cgroup").write_text("0::/\n")
    (tmp_path / "cpu.max").write_text(f"{quota} 100000\n")
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(64), raising=False)
    processors = partial(usable_processors, tmp_path, tmp_path)
    monkeypatch.setattr("engine.core.memory_budget.usable_processors", processors)
    assert MemoryBudget(gib * 1024 * MIB).parallelism == expected


def test_a_namespace_may_hold_one_megabyte_on_a_full_node():
    budget = budget_of({"self": 2048})
    assert not budget.refusal("a", MIB)
    assert budget.refusal("a", MIB + 1)
