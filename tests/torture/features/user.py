"""A user who sends events and pings, starts, cancels and resumes runs, and edits jobs."""

from __future__ import annotations

import random
import secrets
import threading
import time
from collections import Counter
from collections.abc import Callable
from typing import Any

import httpx

from tests.torture.features.client import request
from tests.torture.features.targets import is_outage
from tests.torture.features.workload import (
    CANARY,
    HEARTBEAT_PERIOD_S,
    HEARTBEATS,
    RESUMED,
    Workload,
)
from tests.torture.nodes import Group
from tests.torture.records import PAUSE_S, Finding, Write

_PAUSED = ("default/queued", "team/order", "team/extract", "team/invoice", "shell/locked")
_STARTED = ("default/queued", "team/nested", "team/extract", "team/payment", "shell/locked-once")


class User:
    """Performs each action repeatedly, in a thread of its own.

    Attributes:
        writes: the requests that were acknowledged.
        rejections: counts the 4xx responses by action and status.
        findings: the actions that failed, such as those that no node responded to.
    """

    def __init__(self, group: Group, workload: Workload, rng: random.Random):
        self._group, self._workload, self._random = group, workload, rng
        self._stopped = threading.Event()
        self._threads: list[threading.Thread] = []
        self._pinged_until = int(time.time())
        self._has_canary = False
        self.writes: list[Write] = []
        self.rejections = Counter[str]()
        self.findings: list[Finding] = []

    def start(self) -> None:
        intervals_s = {
            self._send_event: 3.0,
            self._send_pings: 0.3,
            self._start_run: 8.0,
            self._cancel_run: 12.0,
            self._resume_run: 3.0,
            self._pause_job: 12.0,
            self._toggle_canary: 15.0,
        }
        for action, interval_s in intervals_s.items():
            self._threads.append(threading.Thread(target=self._repeat, args=(action, interval_s)))
            self._threads[-1].start()

    def stop(self) -> None:
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def _repeat(self, action: Callable[[], None], interval_s: float) -> None:
        while not self._stopped.wait(interval_s * self._random.uniform(0.5, 1.5)):
            try:
                action()
            except Exception as error:
                self.findings.append(Finding("request failed", f"{action.__name__}: {error!r}"))

    def _request(self, action: str, method: str, path: str, **options: Any) -> Any:
        """The response, or None if the request is rejected."""
        try:
            return request(self._group, method, path, **options)
        except httpx.HTTPStatusError as error:
            self.rejections[f"{action} {error.response.status_code}"] += 1
            return None

    def _write(
        self, kind: str, job: str, path: str, proof: str = "", method: str = "POST", **options: Any
    ) -> Any:
        """Send a request, and record it if it is acknowledged, with its `id` under `proof`."""
        sent = time.time()
        response = self._request(kind, method, path, **options)
        if response is not None:
            ids = {proof: response["id"]} if proof else {}
            self.writes.append(Write(sent, time.time(), kind, job.rpartition("/")[2], ids))
        return response

    def _send_event(self) -> None:
        event_id, sent = secrets.token_hex(8), time.time()
        event = {"id": event_id, "type": "order.placed", "data": {}}
        if self._request("event", "POST", "events", json=event):
            self.writes.append(Write(sent, time.time(), "event", "", {"event": event_id}))

    def _send_pings(self) -> None:
        """Ping the heartbeats that are due. Their outages overlap but end at different times."""
        since, self._pinged_until = self._pinged_until, int(time.time())
        probes, due = self._workload.probe_pings(), set()
        for second in range(since + 1, self._pinged_until + 1):
            if second in probes:
                due.add(f"probes/{probes[second]}")
            for number, name in enumerate(HEARTBEATS):
                if second % HEARTBEAT_PERIOD_S == 0 and not is_outage(second + 20 * number):
                    due.add(f"default/{name}")
        for job in due:
            self._write("ping", job, f"heartbeats/{job}/ping")

    def _start_run(self) -> None:
        job = self._random.choice(_STARTED)
        self._write("trigger", job, f"jobs/{job}/trigger", "execution")

    def _runs(self, status: str) -> list[dict[str, Any]]:
        query = {"status": status, "namespace": self._random.choice(("team", "team", "shell"))}
        response = self._request("list", "GET", "executions", params=query | {"limit": 15})
        return response["executions"] if response else []

    def _cancel_run(self) -> None:
        if runs := self._runs("running"):
            run = self._random.choice(runs)
            self._write("cancel", run["job_name"], f"executions/{run['id']}/cancel")

    def _resume_run(self) -> None:
        """Resume without `force`. The run may have been resumed before, which must be rejected."""
        status = self._random.choice(("failed", "failed", "failed", "cancelled"))
        if runs := [run for run in self._runs(status) if run["job_name"] in RESUMED]:
            run = self._random.choice(runs[:3])
            path = f"workflows/{run['job_id']}/runs/{run['id']}/restart"
            self._write("restart", run["job_name"], path, "execution")

    def _pause_job(self) -> None:
        job = self._random.choice(_PAUSED)
        body = {"scope": f"job:{job}", "for": f"{PAUSE_S}s"}
        if pause := self._write("pause", job, "pauses", "pause", json=body):
            self._stopped.wait(self._random.uniform(2.0, 12.0))
            self._write("resume", job, f"pauses/{pause['id']}", "pause", "DELETE")

    def _toggle_canary(self) -> None:
        """Start a canary with a healthy or a failing target, or end the current one."""
        path = f"jobs/default/{CANARY}/canary"
        if self._has_canary:
            action = self._random.choice(("promote", "rollback"))
            self._write(action, CANARY, f"{path}/{action}")
        else:
            behavior = self._random.choice(("fast", "flaky", "down"))
            changes = self._workload.http(behavior, CANARY, f"?until={time.time() + 30}")
            self._write("canary", CANARY, path, json={"changes": changes, "steps": [50]})
        self._has_canary = not self._has_canary
