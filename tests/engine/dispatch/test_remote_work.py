"""Tests of the reconciler in virtual time, and of resuming logs."""

import asyncio
import random
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from engine.core.clock import SystemClock
from engine.dispatch.commands.output import Output
from engine.dispatch.dispatcher import Request
from engine.dispatch.protocols.kubernetes.logs import LineSplitter, PodLogs
from engine.dispatch.protocols.kubernetes.pods import Log
from engine.dispatch.remote.log import RemoteLog
from engine.dispatch.remote.reconciler import Reconciler
from engine.dispatch.remote.work import RemoteWork, Throttled, Unreachable
from engine.dispatch.replies import Refusal, Reply
from engine.model.runs.execution import Execution, Lease, Status, Trigger
from tests.kit.commands import WatchedLog
from tests.kit.jobs import known, spec
from tests.simulation.loop import VirtualLoop


class TimedWork(RemoteWork):
    """Work that lasts for a while, on a server that fails during `outage`. Its watch is dead."""

    def __init__(self, request, lasts, outage, error):
        super().__init__(request, lambda: True)
        self._lasts, self._outage, self._error = lasts, outage, error
        self._zero = asyncio.get_running_loop().time()
        self.grace_s, self.starts, self.ends_at = 30, 0, 0

    @property
    def now(self):
        return asyncio.get_running_loop().time() - self._zero

    def _call(self):
        if int(self.now) in self._outage:
            raise self._error

    async def find(self):
        self._call()
        return self.starts > 0

    async def start(self):
        self._call()
        self.starts, self.ends_at = self.starts + 1, self.now + self._lasts

    async def has_ended(self, *, is_cached):
        self._call()
        return not is_cached and self.now >= self.ends_at

    async def result(self):
        return Reply("done")

    async def stop(self):
        self._call()
        self.ends_at = min(self.ends_at, self.now + self.grace_s)
        return self.now >= self.ends_at


class SlowLogWork(TimedWork):
    """Its log arrives for 200 seconds after its end, and then stalls."""

    output_bytes = 0

    async def read_output(self):
        for _ in range(200):
            await asyncio.sleep(1)
            self.output_bytes += 1
        await asyncio.Event().wait()

    async def result(self):
        return Reply(f"{self.output_bytes} bytes")


def reconcile(lasts, outage=(), error=None, guarantee="at_least_once", kind=TimedWork, **fields):
    """Return an attempt's result and its number of starts. Its timeout is 300 seconds."""

    async def main():
        job = known("job_a", spec("a", guarantee=guarantee))
        run = {"job_id": job.id, "job_version": 1, "trigger": Trigger.SCHEDULE, "scheduled_us": 0}
        execution = Execution(id="exe_1", status=Status.RUNNING, **run, **fields)
        work = kind(
            Request(execution=execution, job=job), lasts, outage, error or Unreachable("down")
        )
        reconciler = Reconciler(work.request, SystemClock(), lambda: asyncio.sleep(0, work), print)
        task = asyncio.create_task(reconciler.run())
        result = await reconciler.result
        assert work.now >= work.ends_at or result.is_in_doubt, "it was reported too early"
        await task
        assert work.ends_at <= work.now < 2_000, "it was left behind"
        return result, work.starts

    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(main())


@pytest.mark.parametrize(
    ("lasts", "outage", "outcome", "starts"),
    [
        (10, (), "success", 1),
        (10, range(5, 360), "success", 1),
        (9_000, (), "timeout", 1),
        (9_000, range(290, 360), "timeout", 1),
        (9_000, range(5, 1_000), "failed", 1),
        (10, range(5), "success", 1),
        (10, range(100), "failed", 0),
    ],
)
def test_the_result_is_what_the_server_confirms(lasts, outage, outcome, starts):
    result, started = reconcile(lasts, outage)
    assert (result.outcome, started, result.reached) == (outcome, starts, bool(starts))


def test_a_log_is_read_for_as_long_as_more_of_it_arrives():
    result, _ = reconcile(10, kind=SlowLogWork)
    assert (result.outcome, result.response) == ("success", "200 bytes")


@pytest.mark.parametrize(
    ("fields", "retry_after_us"),
    [({}, 0), ({"guarantee": "at_most_once"}, None), ({"failures": 2}, None)],
)
def test_an_unconfirmed_timeout_is_retried_if_the_job_allows_that(fields, retry_after_us):
    result, _ = reconcile(9_000, range(5, 1_000), **fields)
    assert (result.is_in_doubt, result.retry_after_us) == (True, retry_after_us)


@pytest.mark.parametrize(
    ("until", "error"), [(200, ""), (400, "did not start within the job's timeout of 5m; 429")]
)
def test_a_throttled_start_waits_until_the_timeout(until, error):
    assert reconcile(10, range(until), Throttled("429", 7))[0].error == error


@pytest.mark.parametrize(("until", "outcome"), [(10, "success"), (100, "lost")])
def test_a_refusal_to_show_the_work_is_not_its_failure(until, outcome):
    assert reconcile(10, range(1, until), Refusal("403"))[0].outcome == outcome


@pytest.mark.parametrize(("age_s", "outcome"), [(0, "lost"), (400, "failed")])
def test_an_adopted_attempt_starts_nothing_and_counts_once_it_is_overdue(age_s, outcome):
    started_us = SystemClock().now_us() - age_s * 1_000_000
    result, starts = reconcile(10, range(100), lease=Lease(), attempt_started_us=started_us)
    assert (result.outcome, starts) == (outcome, 0)


@pytest.mark.parametrize("seed", range(50))
async def test_a_log_is_whole_however_its_streams_break(seed):
    rng, lines, time = random.Random(seed), [], 1e9
    for _ in range(30):
        time += rng.choice((0, 0, 0.25, 3))
        text = rng.choice((b"", b"same", b"2020-01-01T00:00:00Z own", b"x" * 90)) + b"\n"
        lines.append((time - rng.choice((0, 0, 0.125)), text))
    output = Output(10_000, WatchedLog(), ())
    log = RemoteLog(output)
    for length in (*(rng.randrange(600) for _ in range(8)), None):

        async def open_log(since, length=length):
            stamped = (
                datetime.fromtimestamp(at, UTC).isoformat().encode() + b" " + text
                for at, text in lines
                if at >= since
            )
            data, splitter, size = b"".join(stamped)[:length], LineSplitter(), rng.randint(1, 80)
            for start in range(0, len(data), size):
                yield splitter.take(data[start : start + size])

        await log.read(open_log)
    received = output.final_text().encode()
    assert (received, log.has_gap) == (b"".join(text for _, text in lines), False)


async def test_a_kubelet_that_cannot_follow_a_log_leaves_it_unchanged():
    lines = []

    async def log(_path, _query, *, follows):
        yield b"".join(lines)
        if follows:
            yield b"failed to create fsnotify watcher: too many open files"

    output, pod_log = Output(10_000, WatchedLog(), ()), Log("pod", "main", 0)
    request = SimpleNamespace(execution=SimpleNamespace(captures_output=True), secrets={})
    logs = PodLogs(SimpleNamespace(api=SimpleNamespace(log=log)), "/pods", request, output)
    pod = SimpleNamespace(name="pod", is_deleted=False, is_active=True, logs=[pod_log])
    for second in range(3):
        lines.append(b"2027-01-01T00:00:0%d.5Z row %d\n" % (second, second))
        await logs.read([pod], is_live=True)
        assert "too many open files" in logs.error
    pod.is_active = False
    await logs.read([pod])
    assert (output.final_text(), logs.error) == ("row 0\nrow 1\nrow 2\n", "")
    assert "row 2" in logs.step_output(pod)
