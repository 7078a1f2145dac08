"""Messages to each broker: what one costs beside a bare client, and whether a crash loses any."""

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

AT_ONCE: Final = 256
ROUNDS: Final = 5
DOWN_S: Final = 1.0
RETRIES: Final = {"max_attempts": 100, "initial_interval": "500ms", "max_interval": "2s"}


def messages(count: int, *, is_quick: bool = False) -> Iterator[Row]:
    """For each broker that there is: a node, unless it is to be quick, and the dispatch alone."""
    for make in brokers():
        with tempfile.TemporaryDirectory() as folder:
            broker = make(Path(folder) / "broker")
            broker.start()
            try:
                if not is_quick:
                    yield from _by_a_node(broker, Path(folder), count)
                yield from _alone(broker, count)
            finally:
                broker.stop()


def _job(broker: Broker, name: str, **more: Any) -> dict[str, Any]:
    kind = broker.protocol
    dispatch = {"type": kind, kind: {"body": BODY, **broker.options()}}
    return {"name": name, "dispatch": dispatch, **more}


# ---- by a node: scheduler, log and history too --------------------------------------------------


def _by_a_node(broker: Broker, folder: Path, count: int) -> Iterator[Row]:
    with cluster(folder, 1) as nodes:
        (node,) = nodes.nodes
        node.request("POST", "/api/v1/secrets", json={"name": SECRET, "value": PASSWORD})
        yield _burst(node, broker, count)
        yield _proof(node, broker, count)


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


def _proof(node: Node, broker: Broker, count: int) -> Row:
    """As many jobs again; the broker is killed when it has a third of them, and two."""
    before = broker.count()
    _add(node, broker, "proof", count)
    killed = [_killed(broker, before + count * part // 3) - before for part in (1, 2)]
    wait_for(lambda: _succeeded(node) == 2 * count, what="all runs succeed")
    runs, kept = {run["id"] for run in node.executions()}, broker.kept()
    lost, doubled = len(runs - set(kept)), len(set(kept) - runs)
    when = " and ".join(f"{stored:,}" for stored in killed)
    return Row(
        f"{count:,} messages to {broker.protocol}, killed with {when} stored: lost / doubled where "
        "the id is honoured / stored again under the same id",
        f"{lost} / {doubled} / {len(kept) - len(set(kept))}",
    )


def _add(node: Node, broker: Broker, name: str, count: int) -> int:
    """Add jobs that are due in the same second; that second."""
    due = int(time.time()) + 5 + count // 1_500
    at = datetime.fromtimestamp(due, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    how = {"schedule": f"@at {at}", "enabled": True, "retry_policy": RETRIES}
    jobs = [_job(broker, f"{name}{number}", **how) for number in range(count)]
    node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
    assert time.time() < due - 1, "the jobs were not in ahead of the due second"
    return due


def _killed(broker: Broker, stored: int) -> int:
    """How many messages it had when it was killed; it is back when this returns."""
    while (count := broker.count()) < stored:
        time.sleep(0.005)
    broker.stop()
    time.sleep(DOWN_S)
    broker.start()
    return count


def _succeeded(node: Node) -> int:
    answer = node.request("GET", "/api/v1/executions?status=success&limit=1")
    return int(answer["total"])


# ---- the dispatch alone, beside a program that uses the same library ----------------------------


class _Cost(NamedTuple):
    """Seconds, and processor seconds of this process."""

    took: float
    cpu: float


def _alone(broker: Broker, count: int) -> Iterator[Row]:
    """Medians of rounds in turn; both send the same headers and bodies."""
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(in_flight_max=AT_ONCE),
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
            ours = _cost(send, _of_another_fire(attempts, 2 * fire))
            assert all(one.outcome is AttemptOutcome.SUCCESS for one in results), results[0].error
            headers = [identity_headers(one) for one in _of_another_fire(attempts, 2 * fire + 1)]
            rounds.append((ours, _cost(broker.publish, headers, AT_ONCE)))
    finally:
        worker.stop(0)
    # The first round is left out: both have connected in it.
    ours, bare = (
        _Cost(*map(median, zip(*costs, strict=True))) for costs in zip(*rounds[1:], strict=True)
    )
    to = f"dispatch alone to {broker.protocol}, {AT_ONCE} under way"
    rate = f"{count / ours.took:,.0f}; {bare.took / ours.took:.2f}x"
    yield Row(f"{to}: messages a second; against its bare library", rate)
    cpu = f"{ours.cpu / count * 1e6:,.0f} us; {ours.cpu / bare.cpu:.1f}x"
    yield Row(f"{to}: CPU of one; against its bare library", cpu)


def _cost(do: Callable[..., object], *what: object) -> _Cost:
    begun, cpu = time.monotonic(), time.process_time()
    do(*what)
    return _Cost(time.monotonic() - begun, time.process_time() - cpu)


def _of_another_fire(attempts: list[Request], fire: int) -> list[Request]:
    """The same attempts for runs that no broker has seen."""
    runs = [
        structs.replace(one.execution, id=execution_id(one.job.id, fire, 1)) for one in attempts
    ]
    return [structs.replace(one, execution=run) for one, run in zip(attempts, runs, strict=True)]
