"""Benchmark of publishing to each broker: cost against a bare client, and crash loss."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from statistics import median
from typing import Any, Final, NamedTuple

from msgspec import structs

from engine.core.clock import SystemClock
from engine.core.ids import execution_id
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.http.headers import identity_headers
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.bench.dispatch import attempt_of
from tests.bench.load import cpu_s
from tests.bench.table import Row
from tests.kit.cluster import Node, cluster, wait_for
from tests.kit.servers import BODY, PASSWORD, SECRET, Broker, brokers

IN_FLIGHT: Final = 256
ROUNDS: Final = 5
DOWN_S: Final = 1.0
RETRIES: Final = {"max_attempts": 100, "initial_interval": "500ms", "max_interval": "2s"}


def messages(count: int, *, is_quick: bool = False) -> Iterator[Row]:
    """Measure each available broker through a node (unless quick) and by dispatch alone."""
    for make in brokers():
        with tempfile.TemporaryDirectory() as folder:
            broker = make(Path(folder) / "broker")
            broker.start()
            try:
                if not is_quick:
                    yield from _through_node(broker, Path(folder), count)
                yield from _dispatch_only(broker, count)
            finally:
                broker.stop()


def _job(broker: Broker, name: str, **more: Any) -> dict[str, Any]:
    kind = broker.protocol
    dispatch = {"type": kind, kind: {"body": BODY, **broker.options()}}
    return {"name": name, "dispatch": dispatch, **more}


# ---- Through a node, including the scheduler, log and history ----


def _through_node(broker: Broker, folder: Path, count: int) -> Iterator[Row]:
    with cluster(folder, 1) as nodes:
        (node,) = nodes.nodes
        node.request("POST", "/api/v1/secrets", json={"name": SECRET, "value": PASSWORD})
        yield _burst(node, broker, count)
        yield _crash_test(node, broker, count)


def _burst(node: Node, broker: Broker, count: int) -> Row:
    due = _add(node, broker, "burst", count)
    time.sleep(max(0.0, due - 0.5 - time.time()))
    cpu = cpu_s(node)
    wait_for(lambda: _succeeded(node) == count, what="all runs succeed")
    cpu = cpu_s(node) - cpu
    ends = [datetime.fromisoformat(run["completed_at"]) for run in node.executions()]
    took = max(ends).timestamp() - due
    return Row(
        f"{count:,} jobs due at once: messages to {broker.protocol} a second; CPU of the node",
        f"{count / took:,.0f}; {cpu / count * 1e6:,.0f} us",
    )


def _crash_test(node: Node, broker: Broker, count: int) -> Row:
    """Send `count` more messages, killing the broker at one and two thirds of them."""
    before = broker.count()
    _add(node, broker, "proof", count)
    killed = [_kill_and_restart(broker, before + count * part // 3) - before for part in (1, 2)]
    wait_for(lambda: _succeeded(node) == 2 * count, what="all runs succeed")
    runs, stored_ids = {run["id"] for run in node.executions()}, broker.kept()
    lost, doubled = len(runs - set(stored_ids)), len(set(stored_ids) - runs)
    when = " and ".join(f"{stored:,}" for stored in killed)
    return Row(
        f"{count:,} messages to {broker.protocol}, killed with {when} stored: lost / doubled where "
        "the id is honoured / stored again under the same id",
        f"{lost} / {doubled} / {len(stored_ids) - len(set(stored_ids))}",
    )


def _add(node: Node, broker: Broker, name: str, count: int) -> int:
    """Add jobs that are all due in the same second, and return that Unix time."""
    due = int(time.time()) + 5 + count // 1_500
    due_text = datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    options = {"schedule": f"@at {due_text}", "enabled": True, "retry_policy": RETRIES}
    jobs = [_job(broker, f"{name}{number}", **options) for number in range(count)]
    node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
    assert time.time() < due - 1, "the jobs were not in ahead of the due second"
    return due


def _kill_and_restart(broker: Broker, stored: int) -> int:
    """Kill the broker once it has `stored` messages, restart it, and return its count."""
    while (count := broker.count()) < stored:
        time.sleep(0.005)
    broker.stop()
    time.sleep(DOWN_S)
    broker.start()
    return count


def _succeeded(node: Node) -> int:
    response = node.request("GET", "/api/v1/executions?status=success&limit=1")
    return int(response["total"])


# ---- Dispatch alone, compared with a program that uses the same library ----


class _Cost(NamedTuple):
    """Elapsed seconds, and CPU seconds of this process."""

    took: float
    cpu: float


def _dispatch_only(broker: Broker, count: int) -> Iterator[Row]:
    """Compare medians of alternating rounds. Both send the same headers and bodies."""
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(in_flight_max=IN_FLIGHT),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=results.extend,
        resolver=Resolver(open_secret=lambda _: Secret(PASSWORD)),
    )

    def send(attempts: list[Request]) -> None:
        results.clear()
        worker.submit(attempts)
        while len(results) < count:
            time.sleep(0.002)

    attempts = [attempt_of(**_job(broker, f"m{number}", webhook=None)) for number in range(count)]
    rounds = []
    worker.start()
    try:
        for fire in range(ROUNDS + 1):
            worker_cost = _cost(send, _with_new_run_ids(attempts, 2 * fire))
            assert all(r.outcome is AttemptOutcome.SUCCESS for r in results), results[0].error
            headers = [
                identity_headers(attempt) for attempt in _with_new_run_ids(attempts, 2 * fire + 1)
            ]
            rounds.append((worker_cost, _cost(broker.publish, headers, IN_FLIGHT)))
    finally:
        worker.stop(0)
    # Skip the first round, which includes connecting.
    worker_cost, bare = (
        _Cost(*map(median, zip(*costs, strict=True))) for costs in zip(*rounds[1:], strict=True)
    )
    to = f"dispatch alone to {broker.protocol}, {IN_FLIGHT} under way"
    rate = f"{count / worker_cost.took:,.0f}; {bare.took / worker_cost.took:.2f}x"
    yield Row(f"{to}: messages a second; against its bare library", rate)
    cpu = f"{worker_cost.cpu / count * 1e6:,.0f} us; {worker_cost.cpu / bare.cpu:.1f}x"
    yield Row(f"{to}: CPU of one; against its bare library", cpu)


def _cost(do: Callable[..., object], *args: object) -> _Cost:
    begun, cpu = time.monotonic(), time.process_time()
    do(*args)
    return _Cost(time.monotonic() - begun, time.process_time() - cpu)


def _with_new_run_ids(attempts: list[Request], fire: int) -> list[Request]:
    """Return the same attempts with run IDs that no broker has seen."""
    runs = [
        structs.replace(attempt.execution, id=execution_id(attempt.job.id, fire, 1))
        for attempt in attempts
    ]
    return [
        structs.replace(attempt, execution=run) for attempt, run in zip(attempts, runs, strict=True)
    ]
