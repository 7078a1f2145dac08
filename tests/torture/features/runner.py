"""Starts the cluster and the worker, injects faults while the workload runs, and saves records."""

from __future__ import annotations

import random
import time
from dataclasses import asdict
from typing import Any

from tests.kit.cluster import wait_for
from tests.torture.features.client import request
from tests.torture.features.faults import ABILITY, FieldWithWorker, Worker
from tests.torture.features.records import COMMAND_LOG, MESSAGES, save_tables
from tests.torture.features.targets import serve_target
from tests.torture.features.user import User
from tests.torture.features.workload import Workload
from tests.torture.gather import history_of
from tests.torture.nemesis import Nemesis
from tests.torture.nodes import PATIENCE_S, Group, Node
from tests.torture.records import Finding, Write
from tests.torture.storage import ARRIVALS, FAULTS, save_facts, save_history, save_writes
from tests.torture.torture import EventLog, Options, open_ground

QUIET_S = (3.0, 12.0)
"""The pause between faults. It is long enough for workflows and incidents to make progress."""
DRAIN_S = 180.0
"""Once the faults are healed, every open run must end within this time."""
BATCH_S = 12.0
"""Longer than a trigger's batching window and than the notifier's sending delay."""
_NODE_SETTINGS = {"dispatcher": {"commands": {"modes": ["host"]}}}


def run_torture(options: Options) -> None:
    """Run the torture and leave its records in `options.keep`."""
    folder = options.keep
    folder.mkdir(parents=True, exist_ok=True)
    for name in (ARRIVALS, MESSAGES, COMMAND_LOG):
        (folder / name).touch(exist_ok=False)
    diary = EventLog(folder / FAULTS)
    diary.say(f"{_command_line(options)} --keep {folder}")
    with (
        open_ground(options, diary) as ground,
        serve_target(ground.sink_host, folder) as url,
        serve_target(ground.sink_host, folder) as shared_url,
    ):
        nodes = [
            Node(number, ground, options.nodes, folder / f"n{number + 1}", settings=_NODE_SETTINGS)
            for number in range(options.nodes)
        ]
        group, worker = Group(nodes), Worker(folder / "worker", nodes)
        field = FieldWithWorker(group, ground, random.Random(options.seed), worker=worker)
        try:
            group.start()
            worker.start()
            wait_for(lambda: request(group, "GET", "workers")["workers"], PATIENCE_S, "the worker")
            start = int(time.time())
            end = start + int(options.seconds)
            workload = Workload(url=url, shared_url=shared_url, folder=folder, start=start, end=end)
            _run_workload(options, diary, field, workload)
        finally:
            worker.stop()
            group.close()


def _command_line(options: Options) -> str:
    return options.repeat.replace("tests.torture", "tests.torture.features").replace(
        f" --nodes {options.nodes}", ""
    )


def _run_workload(
    options: Options, diary: EventLog, field: FieldWithWorker, workload: Workload
) -> None:
    group, folder = field.group, options.keep
    writes = _create(group, workload)
    abilities = {ABILITY, "network"} if field.ground.networked else {ABILITY}
    nemesis = Nemesis(field, diary, abilities, options.seed, options.without, QUIET_S)
    user = User(group, workload, random.Random(options.seed))
    findings: list[Finding] = []
    user.start()
    try:
        nemesis.run(time.monotonic() + options.seconds)
    except AssertionError as error:
        findings.append(Finding("no recovery", str(error)))
        field.ground.mend()
        group.revive()
        field.worker.start()
    finally:
        user.stop()
    seconds = time.time() - workload.start
    diary("torture", "ends", "all faults are healed; waiting for the open runs")
    findings += _finish_runs(group)
    end_us, end_index = _disable_jobs(group, workload)
    findings += _settle(group)
    last_index = _applied_index(group)
    for node in group.nodes:
        save_history(folder, node.name, history_of(node))
        save_tables(folder, node, last_index)
    field.worker.stop()
    save_writes(folder, writes + user.writes)
    findings += user.findings
    findings += [Finding("process ended", line) for line in nemesis.ended + field.worker.crashes]
    pauses = request(group, "GET", "pauses?past=true")["pauses"]
    facts = {
        "repeat": _command_line(options),
        "seconds": seconds,
        "nodes": [node.name for node in group.nodes],
        "end_us": end_us,
        "end_index": end_index,
        "skew_us": 0,
        "pauses": [pause["id"] for pause in pauses],
        "rejections": user.rejections,
        "findings": [asdict(finding) for finding in findings],
    }
    save_facts(folder, facts)


def _create(group: Group, workload: Workload) -> list[Write]:
    for collection, document in workload.resources():
        request(group, "POST", collection, json=document, seconds=30)
    jobs, sent = workload.jobs(), time.time()
    request(group, "POST", "jobs/batch", json={"jobs": jobs}, seconds=60)
    writes = [Write(sent, time.time(), "create", job["name"]) for job in jobs]
    for collection, document in workload.job_resources():
        request(group, "POST", collection, json=document, seconds=30)
    return writes


def _finish_runs(group: Group) -> list[Finding]:
    """Wait for the runs that are open now. The jobs stay enabled: disabling cancels stuck runs."""
    time.sleep(BATCH_S)
    remaining, deadline = _open_runs(group), time.monotonic() + DRAIN_S
    while remaining and time.monotonic() < deadline:
        time.sleep(1)
        remaining = {key: run for key, run in _open_runs(group).items() if key in remaining}
    return [Finding("stuck", f"{run['job_name']}: still open: {run}") for run in remaining.values()]


def _open_runs(group: Group) -> dict[str, dict[str, Any]]:
    paths = (f"executions?status={status}&limit=500" for status in ("pending", "running"))
    return {run["id"]: run for path in paths for run in request(group, "GET", path)["executions"]}


def _applied_index(group: Group) -> int:
    return int(request(group, "GET", "cluster/status")["applied_index"])


def _disable_jobs(group: Group, workload: Workload) -> tuple[int, int]:
    """Disable all jobs, and return the time and the log index before that.

    This also sends the incident updates that are batched.
    """
    end = int(time.time() * 1e6), _applied_index(group)
    for job in workload.jobs():
        request(group, "POST", f"jobs/{job['namespace']}/{job['name']}/disable")
    return end


def _settle(group: Group) -> list[Finding]:
    """Wait until no run is open, the notifications are sent, and all histories are complete."""
    try:
        group.settle(DRAIN_S)
        time.sleep(BATCH_S)
        group.settle()
    except AssertionError as error:
        return [Finding("stuck", f"{error}; open runs: {[*_open_runs(group).values()]}")]
    return []
