"""The jobs, workflows and resources of the run. Job names are unique across namespaces."""

from __future__ import annotations

import shlex
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from engine.model.workflows.workflow_document import as_job
from tests.torture.features.records import BYSTANDER, CLEANUP, COMMAND_LOG, COMMAND_MUTEX, ENTRIES

Document = dict[str, Any]

NAMESPACES = ("default", "team", "shell", "probes")
"""Each namespace has a channel of the same name. The `default` one gets all alerts."""
WORKER_LABELS = {"pool": "torture"}
HEARTBEATS, HEARTBEAT_PERIOD_S = ("beat-0", "beat-1"), 10
RESUMED = ("order", "nested", "payment", "broadcast")
"""The workflows whose runs the user resumes."""
CANARY = "canary"
PROBE_INTERVAL_S, PROBE_FAILS_S = 12, 30
_AT_MOST_ONCE = {"guarantee": "at_most_once"}


def _retries(attempts: int) -> Document:
    policy = {"max_attempts": attempts, "initial_interval": "300ms", "max_interval": "1s"}
    return {"retry_policy": policy}


def _job(name: str, period_s: int, *parts: Document, **fields: Any) -> Document:
    """A job document made of `parts` and `fields`. With a period of 0 it has no schedule."""
    job: Document = {"name": name, "enabled": True, "schedule": "@manually"} | _retries(1)
    if period_s:
        job["schedule"] = f"*/{period_s} * * * * *"
    for part in (*parts, fields):
        job |= part
    return as_job(job) if "nodes" in job else job


def _step(request: Document, attempts: int = 1, **fields: Any) -> Document:
    """The workflow step that makes the same request as a job."""
    if "webhook" in request:
        step = {"type": "http", "config": request["webhook"]}
    else:
        step = {"type": "script", "config": request["dispatch"]["command"]}
    return step | {"timeout": request["timeout"]} | _retries(attempts) | fields


def _heartbeat() -> Document:
    return {"dispatch": {"type": "heartbeat", "heartbeat": {"grace": "4s"}}}


def _cron_at(at: int) -> str:
    return time.strftime("%S %M %H * * *", time.gmtime(at))


@dataclass(frozen=True, kw_only=True)
class Workload:
    """The documents for a run from `start` to `end`, in Unix time.

    Attributes:
        url: the server that most jobs call.
        shared_url: the server whose circuit breaker opens.
    """

    url: str
    shared_url: str
    folder: Path
    start: int
    end: int

    def http(self, behavior: str, name: str, query: str = "", url: str = "") -> Document:
        webhook = {"url": f"{url or self.url}/{behavior}/{name}{query}", "method": "POST"}
        return {"webhook": webhook, "timeout": "2s" if behavior == "hang" else "10s"}

    def _command(self, ticks: int, status: str = "0", *, on_worker: bool = True) -> Document:
        script = Path(__file__).with_name("command.sh")
        line = shlex.join(["sh", str(script), str(self.folder / COMMAND_LOG), str(ticks), status])
        command = {"run": line, "labels": WORKER_LABELS if on_worker else {}}
        return {"dispatch": {"type": "command", "command": command}, "timeout": "20s"}

    def resources(self) -> list[tuple[str, Document]]:
        """The resources that must exist before the jobs, each with its REST collection."""
        channels = [
            {"name": name, "namespace": name, "address": f"{self.url}/channel/{name}"}
            for name in NAMESPACES
        ]
        return [
            ("namespaces", {"name": "team", "quotas": {"max_concurrent_jobs": 3}}),
            ("semaphores", {"name": "db", "namespace": "team", "permits": 2}),
            ("semaphores", {"name": "ledger", "namespace": "team", "permits": 1}),
            ("semaphores", {"name": COMMAND_MUTEX, "namespace": "shell", "permits": 1}),
            *(("channels", channel) for channel in channels),
        ]

    def job_resources(self) -> list[tuple[str, Document]]:
        """The resources that refer to jobs."""
        trigger = {"namespace": "team", "event_types": ["order.placed"]}
        return [
            ("triggers", trigger | {"name": "invoice", "job": "invoice"}),
            ("triggers", trigger | {"name": "digest", "job": "digest", "batch": 4, "within": "9s"}),
            ("rules", {"name": "remind", "jobs": [*HEARTBEATS, "crowd-0"], "remind_every": "15s"}),
        ]

    def jobs(self) -> list[Document]:
        groups = {
            "default": self._shared_host_jobs() + self._plain_jobs(),
            "team": self._team_jobs() + self._workflows(),
            "shell": self._command_jobs(),
            "probes": [self._probe(*probe) for probe in self._probes()],
        }
        return [job | {"namespace": name} for name, jobs in groups.items() for job in jobs]

    def _shared_host_jobs(self) -> list[Document]:
        """Enough failing jobs to open the circuit breaker, and a healthy job on the same host."""
        crowd = [
            _job(name, 5, self.http("outage", name, f"?until={self.end}", self.shared_url))
            for name in (f"crowd-{number}" for number in range(6))
        ]
        request = self.http("fast", BYSTANDER, url=self.shared_url)
        policies = {"concurrency": "allow", "missed_run_policy": "execute_all"}
        return [*crowd, _job(BYSTANDER, 3, request, policies, _retries(3))]

    def _plain_jobs(self) -> list[Document]:
        schedules = "*/10 * * * * *; */15 * * * * *; 7 * * * * *"
        return [
            _job("queued", 3, self.http("slow", "queued"), concurrency="queue"),
            _job("replaced", 2, self.http("slow", "replaced"), concurrency="replace"),
            _job("forbidden", 2, self.http("slow", "forbidden"), concurrency="forbid"),
            _job("several", 10, self.http("fast", "several"), schedule=schedules),
            _job("once-gateway", 4, self.http("gateway", "once"), _AT_MOST_ONCE, _retries(3)),
            _job("once-hang", 4, self.http("hang", "once"), _AT_MOST_ONCE, _retries(3)),
            _job("once-slow", 4, self.http("slow", "once"), _AT_MOST_ONCE, _retries(3)),
            _job(CANARY, 2, self.http("fast", CANARY), concurrency="allow"),
            *(_job(name, HEARTBEAT_PERIOD_S, _heartbeat()) for name in HEARTBEATS),
        ]

    def _team_jobs(self) -> list[Document]:
        invoice = self.http("flaky", "invoice", "?event=${{ event.id }}")
        return [
            _job("extract", 10, self.http("flaky", "extract"), semaphores=["db"]),
            _job("report", 10, self.http("slow", "report"), dependencies=["extract"]),
            _job("load", 15, self.http("slow", "load"), semaphores=["db"], concurrency="queue"),
            _job("invoice", 0, invoice, _retries(2), concurrency="queue"),
        ]

    def _workflows(self) -> list[Document]:
        def step(behavior: str, attempts: int = 1, **fields: Any) -> Document:
            return _step(self.http(behavior, "step"), attempts, **fields)

        fan_out = {"each": str(list(ENTRIES)), "parallel": 2}
        order = {
            "list": step("fast"),
            "reserve": step("slow", semaphores=["ledger"]),
            "ship": step("flaky", each="steps.list.output.entries", semaphores=["db"]),
            "release": step("flaky", compensates="reserve"),
        }
        child = {"first": step("fast"), "second": step("flaky", **fan_out)}
        nested = {
            "child": {"type": "sub_workflow", "config": {"job": "child"}},
            "load": {"type": "job", "config": {"job": "load"}},
            "last": step("flaky", semaphores=["db"]),
        }
        payment = {
            "charge": step("gateway", 2, semaphores=["ledger"], **_AT_MOST_ONCE),
            "receipt": step("flaky"),
            CLEANUP: step("fast") | {"undoes": []},
        }
        payment_edges = ["charge -> receipt", f"charge -> {CLEANUP}: complete"]
        payment_fields = {"semaphores": ["ledger"], "cleanup_timeout": "1m"} | _retries(2)
        return [
            _job("order", 15, nodes=order, edges=["list -> reserve", "reserve -> ship"]),
            _job("child", 0, nodes=child, edges=["first -> second"], concurrency="allow"),
            _job("nested", 20, nodes=nested, edges=["child -> last"], concurrency="allow"),
            _job("payment", 15, payment_fields, nodes=payment, edges=payment_edges),
            _job("digest", 0, nodes={"send": step("fast", **fan_out)}, concurrency="allow"),
        ]

    def _command_jobs(self) -> list[Document]:
        mutex = {"semaphores": [COMMAND_MUTEX]}
        broadcast = {
            "everywhere": _step(self._command(3), every_worker=True),
            "confirm": _step(self.http("flaky", "step")),
        }
        return [
            _job("locked", 10, self._command(8, "flaky"), mutex, _retries(2)),
            _job("locked-once", 15, self._command(12), mutex, _AT_MOST_ONCE, _retries(2)),
            _job("timed-out", 30, self._command(60), _retries(2), timeout="2s"),
            _job("superseded", 20, self._command(84), concurrency="replace", timeout="1m"),
            _job("on-node", 15, self._command(24, on_worker=False)),
            _job("broadcast", 20, nodes=broadcast, edges=["everywhere -> confirm"]),
        ]

    def _probes(self) -> list[tuple[str, int]]:
        """The name of each probe, and when it fails.

        The incidents of jobs that fail often stay open, so they cover further failures anyway. A
        probe fails once and then succeeds once, so it needs an incident of its own.
        """
        kinds = ("http", "beat", "flow", "command")
        times = range(self.start + PROBE_INTERVAL_S, self.end - PROBE_FAILS_S, PROBE_INTERVAL_S)
        return [(f"{kinds[number % 4]}-probe-{number}", at) for number, at in enumerate(times)]

    def probe_pings(self) -> dict[int, str]:
        """The heartbeat probes by the time of their only ping."""
        return {at + PROBE_FAILS_S: name for name, at in self._probes() if name.startswith("beat")}

    def _probe(self, name: str, at: int) -> Document:
        request = self.http("down", name, f"?until={at + PROBE_FAILS_S}")
        actions = {
            "http": request,
            "beat": _heartbeat(),
            "flow": {"nodes": {"call": _step(request)}},
            "command": self._command(1, "1"),  # never recovers
        }
        schedule = f"{_cron_at(at)}; {_cron_at(at + PROBE_FAILS_S)}"
        return _job(name, 1, actions[name.partition("-")[0]], schedule=schedule)
