"""Starts the cluster and the worker, injects faults while the workload runs, and saves records."""

from __future__ import annotations

import random
import time
from dataclasses import asdict

from tests.kit.cluster import wait_for
from tests.torture.features.faults import ABILITY, FieldWithWorker, Worker
from tests.torture.features.records import COMMAND_LOG, MESSAGES, save_tables
from tests.torture.features.targets import serve_target
from tests.torture.features.user import User
from tests.torture.features.workload import SCHEDULED_TAG, Workload
from tests.torture.gather import history_of
from tests.torture.kept import ARRIVALS, FAULTS, keep_facts, keep_history, keep_writes
from tests.torture.nemesis import Nemesis
from tests.torture.nodes import PATIENCE_S, Group, Node
from tests.torture.records import Finding, Write
from tests.torture.torture import Diary, Options, open_ground

QUIET_S = (3.0, 12.0)
"""The pause between faults. It is long enough for workflows and incidents to make progress."""
DRAIN_S = 180.0
"""Once the faults are healed and the schedules are paused, every run must end within this time."""
BATCH_S = 12.0
"""Longer than a trigger collects events, and than the notifier needs to send what is due."""
_NODE_SETTINGS = {"dispatcher": {"commands": {"modes": ["host"]}}}


def run_torture(options: Options) -> None:
    """Run the torture and leave its records in `options.keep`."""
    folder = options.keep
    folder.mkdir(parents=True, exist_ok=True)
    for name in (ARRIVALS, MESSAGES, COMMAND_LOG):
        (folder / name).touch(exist_ok=False)
    diary = Diary(folder / FAULTS)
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
            wait_for(lambda: _has_worker(field.leader()), PATIENCE_S, "the worker to register")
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


def _has_worker(node: Node) -> bool:
    return bool(node.ask("GET", "/api/v1/workers")["workers"])


def _run_workload(
    options: Options, diary: Diary, field: FieldWithWorker, workload: Workload
) -> None:
    group, folder = field.group, options.keep
    writes = _create(field.leader(), workload)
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
    findings += _drain(field)
    end_us, end_index = _disable_jobs(field.leader(), workload)
    field.worker.stop()
    for node in group.nodes:
        keep_history(folder, node.name, history_of(node))
        save_tables(folder, node)
    keep_writes(folder, writes + user.writes)
    findings += user.findings
    findings += [Finding("process ended", line) for line in nemesis.ended + field.worker.crashes]
    pauses = field.leader().ask("GET", "/api/v1/pauses?past=true", seconds=30)["pauses"]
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
    keep_facts(folder, facts)


def _create(leader: Node, workload: Workload) -> list[Write]:
    for collection, document in workload.resources():
        leader.ask("POST", f"/api/v1/{collection}", json=document, seconds=30)
    jobs, sent = workload.jobs(), time.time()
    leader.ask("POST", "/api/v1/jobs/batch", json={"jobs": jobs}, seconds=60)
    writes = [Write(sent, time.time(), "create", job["name"]) for job in jobs]
    for collection, document in workload.job_resources():
        leader.ask("POST", f"/api/v1/{collection}", json=document, seconds=30)
    return writes


def _drain(field: FieldWithWorker) -> list[Finding]:
    """Wait for all runs to end. The jobs are only paused: disabling would cancel stuck runs."""
    pause = {"scope": f"tag:{':'.join(SCHEDULED_TAG)}", "for": "1h"}
    field.leader().ask("POST", "/api/v1/pauses", json=pause, seconds=30)
    time.sleep(BATCH_S)
    try:
        field.group.settle(DRAIN_S)
    except AssertionError as error:
        runs = [
            run
            for status in ("pending", "running")
            for run in field.leader().ask("GET", f"/api/v1/executions?status={status}")[
                "executions"
            ]
        ]
        stuck = [Finding("stuck", f"{run['job_name']}: still open: {run}") for run in runs]
        return stuck or [Finding("no recovery", str(error))]
    return []


def _disable_jobs(leader: Node, workload: Workload) -> tuple[int, int]:
    """Disable all jobs, and return the time and the log index before that.

    This writes the pending skips to the history, and sends the incident updates that are batched.
    """
    end = int(time.time() * 1e6), leader.ask("GET", "/api/v1/cluster/status")["applied_index"]
    for job in workload.jobs():
        leader.ask("POST", f"/api/v1/jobs/{job['namespace']}/{job['name']}/disable", seconds=30)
    time.sleep(BATCH_S)
    return end
