"""Ordering, concurrency limits and fairness of the dispatch queue."""

from __future__ import annotations

import random

import pytest
from msgspec import structs

from engine.dispatch.dispatcher import Request
from engine.dispatch.fair_queue import ATTEMPTS_PER_TURN, FairQueue, QueuedAttempt
from engine.dispatch.http.prepared import prepare_once, target_of
from engine.model.runs.execution import Execution, Status, Trigger
from tests.kit.jobs import known, spec


def request(
    execution: str, job: str = "a", host: str = "one", scheduled_us: int = 1
) -> tuple[Request, str]:
    """Return a request and the name of its target."""
    attempt = Request(
        execution=Execution(
            id=execution,
            job_id=job,
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=scheduled_us,
            status=Status.RUNNING,
        ),
        job=known(job, spec(job, webhook={"url": f"http://{host}/"})),
    )
    return attempt, host


def take_all(waiting: FairQueue) -> list[QueuedAttempt]:
    attempts = []
    while (attempt := waiting.take()) is not None:
        attempts.append(attempt)
    return attempts


def ids(requests: list[QueuedAttempt]) -> list[str]:
    return [queued.request.execution.id for queued in requests]


def test_attempts_are_ordered_by_fire_time_then_by_arrival() -> None:
    waiting = FairQueue(per_job_max=0, per_target_max=0)
    for name, scheduled_us in (("late", 9), ("early", 2), ("second", 2)):
        waiting.add(*request(name, scheduled_us=scheduled_us))
    assert ids(take_all(waiting)) == ["early", "second", "late"]


def test_a_target_at_its_limit_does_not_block_others() -> None:
    waiting = FairQueue(per_job_max=0, per_target_max=1)
    for k in range(3):
        waiting.add(*request(f"one{k}", job=f"j{k}"))
    waiting.add(*request("two", job="b", host="two", scheduled_us=5))
    first = take_all(waiting)
    assert ids(first) == ["one0", "two"]
    assert (len(waiting), waiting.ready) == (2, False)
    waiting.done(first[0])
    assert ids(take_all(waiting)) == ["one1"]


def test_a_dropped_attempt_passes_its_slot_to_the_next() -> None:
    waiting = FairQueue(per_job_max=1, per_target_max=0)
    for k in range(4):
        waiting.add(*request(f"e{k}", scheduled_us=k))
    first = take_all(waiting)
    waiting.drop("e1")
    waiting.done(first[0])
    waiting.drop("e2")
    assert ids(take_all(waiting)) == ["e3"]
    assert len(waiting) == 0


def test_a_newer_attempt_replaces_an_older_one() -> None:
    waiting = FairQueue(per_job_max=0, per_target_max=0)
    waiting.add(*request("e"))
    waiting.add(*request("e"))
    assert ids(take_all(waiting)) == ["e"]


def test_running_attempts_still_count_after_the_queue_is_cleared() -> None:
    waiting = FairQueue(per_job_max=1, per_target_max=0)
    waiting.add(*request("e0"))
    first = take_all(waiting)
    waiting.add(*request("e1"))
    waiting.clear()
    waiting.add(*request("e2"))
    assert ids(take_all(waiting)) == []
    waiting.done(first[0])
    assert ids(take_all(waiting)) == ["e2"]


def test_every_attempt_that_is_not_dropped_runs_exactly_once(size) -> None:
    for seed in range(size(quick=20, full=200)):
        chance = random.Random(seed)
        waiting = FairQueue(per_job_max=chance.randint(0, 2), per_target_max=chance.randint(0, 3))
        expected: set[str] = set()
        ran: list[str] = []
        running: list[QueuedAttempt] = []
        for k in range(60):
            name = f"e{k}"
            host = chance.choice("xyz")
            waiting.add(*request(name, chance.choice("abc"), host, chance.randint(0, 9)))
            expected.add(name)
            if chance.random() < 0.3:
                lost = f"e{chance.randint(0, k)}"
                waiting.drop(lost)
                if lost not in ran:
                    expected.discard(lost)
            if chance.random() < 0.5:
                running += (new := take_all(waiting))
                ran += ids(new)
            if running and chance.random() < 0.5:
                waiting.done(running.pop(chance.randrange(len(running))))
        for _ in range(200):
            running += (new := take_all(waiting))
            ran += ids(new)
            if running:
                waiting.done(running.pop(0))
        assert len(waiting) == 0, seed
        assert sorted(ran) == sorted(expected), seed


class NaiveQueue:
    """A reference queue that scans all waiting attempts, without fair-share turns."""

    def __init__(self, *, per_job_max: int, per_target_max: int):
        self.bounds = (per_job_max, per_target_max)
        self.waiting: dict[str, tuple[int, int, str, str]] = {}
        self.running: list[tuple[str, str]] = []
        self.order = 0

    def add(self, name: str, job: str, host: str, scheduled_us: int) -> None:
        self.order += 1
        self.waiting[name] = (scheduled_us, self.order, job, host)

    def fits(self, job: str, host: str) -> bool:
        counts = (
            sum(entry[k] == name for entry in self.running) for k, name in enumerate((job, host))
        )
        pairs = zip(counts, self.bounds, strict=True)
        return all(bound == 0 or count < bound for count, bound in pairs)

    def take(self) -> str | None:
        for name, (_, _, job, host) in sorted(self.waiting.items(), key=lambda item: item[1]):
            if self.fits(job, host):
                del self.waiting[name]
                self.running.append((job, host))
                return name
        return None


def test_order_matches_the_naive_queue(size) -> None:
    for seed in range(size(quick=20, full=300)):
        chance = random.Random(seed)
        bounds = {"per_job_max": chance.randint(0, 2), "per_target_max": chance.randint(0, 3)}
        waiting, plain = FairQueue(**bounds, weight_of=lambda _: 1e9), NaiveQueue(**bounds)
        running: list[QueuedAttempt] = []
        for k in range(80):
            roll = chance.random()
            if roll < 0.5:
                name = f"e{chance.randint(0, k)}"
                job, host, scheduled_us = (
                    chance.choice("abc"),
                    chance.choice("xyz"),
                    chance.randint(0, 5),
                )
                waiting.add(*request(name, job, host, scheduled_us))
                plain.add(name, job, host, scheduled_us)
            elif roll < 0.6:
                name = f"e{chance.randint(0, k)}"
                waiting.drop(name)
                plain.waiting.pop(name, None)
            elif roll < 0.62:
                waiting.clear()
                plain.waiting.clear()
            elif roll < 0.8 or not running:
                attempt = waiting.take()
                assert plain.take() == (attempt and attempt.request.execution.id), seed
                running += [attempt] if attempt else []
            else:
                ended = chance.randrange(len(running))
                waiting.done(running.pop(ended))
                del plain.running[ended]
            assert len(waiting) == len(plain.waiting)


@pytest.mark.parametrize(
    ("url", "target"),
    [
        ("http://a/1", "a:80"),
        ("http://u:p@A:80/2", "a:80"),
        ("http://A.B-c:080?x=1", "a.b-c:80"),
        ("https://a/1", "a:443"),
        ("HTTPS://A.b.:443/1", "a.b:443"),
        ("http://A.b./1", "a.b:80"),
        ("http://[0:0::1]/", "[::1]:80"),
        ("http://a:0/", "a:80"),
        ("http://a:99999/", "http://a:99999/"),
        ("http://[::1", "http://[::1"),
    ],
)
def test_a_target_is_a_host_and_port(url: str, target: str) -> None:
    assert target_of(url) == target
    job = known("job_a", spec("a", webhook={"url": "http://first/"}))
    assert prepare_once(job).target == "first:80"
    job = structs.replace(
        job, spec=structs.replace(job.spec, webhook=structs.replace(job.spec.webhook, url=url))
    )
    assert prepare_once(job).target == target, "one execution may be sent elsewhere"


def request_in(namespace: str, job: str, execution: str) -> tuple[Request, str]:
    attempt, host = request(execution, job)
    return structs.replace(attempt, job=known(job, spec(job, namespace=namespace))), host


@pytest.mark.slow
def test_a_burst_in_one_namespace_does_not_starve_others() -> None:
    waiting = FairQueue(per_job_max=0, per_target_max=0)
    for k in range(2_000):
        waiting.add(*request_in("large", f"l{k}", f"large{k}"))
    for k in range(20):
        waiting.add(*request_in("small", f"s{k}", f"small{k}"))
    order = ids(take_all(waiting))
    assert max(order.index(f"small{k}") for k in range(20)) < 4 * ATTEMPTS_PER_TURN


def test_a_burst_of_one_job_does_not_starve_others_and_weights_apply() -> None:
    weights = {"heavy": 4.0}
    waiting = FairQueue(
        per_job_max=0, per_target_max=0, weight_of=lambda name: weights.get(name, 1.0)
    )
    for k in range(1_000):
        waiting.add(*request_in("light", "busy", f"light{k}"))
        waiting.add(*request_in("heavy", "busier", f"heavy{k}"))
    waiting.add(*request_in("light", "quiet", "quiet"))
    order = ids(take_all(waiting))
    assert order.index("quiet") < 10 * ATTEMPTS_PER_TURN
    first = [name.rstrip("0123456789") for name in order[: 20 * ATTEMPTS_PER_TURN]]
    assert 3 < first.count("heavy") / first.count("light") < 5


def test_the_backlog_of_a_recovered_target_does_not_block_others() -> None:
    waiting, slow = FairQueue(per_job_max=0, per_target_max=4), list[QueuedAttempt]()
    for second in range(10):
        for k in range(100):
            name, host = f"{second}-{k}", "slow" if k % 10 == 0 else f"well{k}"
            waiting.add(*request(name, job=f"j{k}", host=host, scheduled_us=second))
        if second == 9:
            break
        for attempt in take_all(waiting):
            if attempt.target.name == "slow":
                slow.append(attempt)
            else:
                waiting.done(attempt)
    for attempt in slow:
        waiting.done(attempt)
    order = []
    while (first := waiting.take()) is not None:
        order.append(first.target.name)
        waiting.done(first)
    assert len(order) == 90 + 100 - 4
    last = max(index for index, name in enumerate(order) if name != "slow")
    assert last < 120, "as many go before them as in any other second, and a turn"
