"""Runs the Slurm template on three real nodes, and compares each run with a real Slurm's state."""

import os
import signal
from contextlib import suppress

import pytest

from tests.kit.cluster import wait_for
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.remote_runs import RemoteRun, install, waiting_command
from tests.kit.servers import slurm as slurm_server
from tests.kit.workers import WorkerProcess

pytestmark = pytest.mark.external

TEMPLATE = "data-pipeline/slurm-batch-job"


@pytest.fixture(scope="module")
def slurm():
    with slurm_server.slurm() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("nodes"), 3) as cluster:
        yield cluster


@pytest.fixture
def add_job(nodes, slurm, tmp_path):
    def add(command, **values):
        values |= {"directory": tmp_path / "shared 100%", "slurm_conf": slurm.configuration}
        return install(nodes.leader(), TEMPLATE, command=command, **values)

    return add


@pytest.fixture
def start(nodes, add_job):
    return lambda command, **values: RemoteRun(nodes, add_job(command, **values))


def editable(nodes, job, folder, **fields):
    """Return a project in a folder, and a job's document with other fields to apply from it."""
    project = Project(folder, nodes.leader())
    stored = nodes.leader().request("GET", f"/api/v1/jobs/default/{job}")
    kept = {name: stored[name] for name in ("name", "schedule", "timeout", "enabled", "dispatch")}
    return project, kept | {"retry_policy": {"max_attempts": 1}} | fields


def test_a_success_has_the_output_the_values_and_the_id(start, slurm):
    run = start(
        """echo "it's $SLURM_CPUS_PER_TASK"; echo rows=7 >>"$CHRONOS_OUTPUT" """,
        options="--cpus-per-task=2",
    )
    result = run.result()
    assert result["status"] == "success", result["response"]
    assert slurm.jobs(run.id) == {run.outputs()["slurm_job_id"]: "COMPLETED"}
    assert ("it's 2" in run.lines(), result["metrics"]) == (True, {"rows": 7})


def test_a_batch_script_keeps_its_directives(start, slurm, tmp_path):
    script = tmp_path / "train.sbatch"
    lines = ["#!/bin/bash", "#SBATCH -c 2  # two", "#SBATCH -e own.err", "#SBATCH -J own"]
    script.write_text("\n".join([*lines, 'echo "$1 $SLURM_CPUS_PER_TASK" >&2', "exit 4"]))
    run = start(f"{script} cpus")
    assert (run.result()["error"], slurm.states(run.id)) == ("exit status 4", ["FAILED"])
    assert "cpus 2" in run.lines()
    nested = start(f"sbatch {script}")
    assert "write only the script's path" in nested.result()["cause_line"]
    assert slurm.states(nested.id) == []


@pytest.mark.parametrize(
    ("lines", "state"),
    [
        (["#!/bin/bash -e", "false", "echo published"], "FAILED"),
        (["#!/usr/bin/env python3", "import sys"], "COMPLETED"),
        (["#!/bin/sh", 'cd "$SLURM_SUBMIT_DIR" && test -d chronos-runs'], "COMPLETED"),
        (
            [
                "#!/bin/bash",
                "trap 'kill $!; exit 0' USR1",
                "sleep 60 & scancel --batch --signal=USR1 $SLURM_JOB_ID",
                "wait; exit 1",
            ],
            "COMPLETED",
        ),
    ],
    ids=["options", "interpreter", "submit-directory", "signal"],
)
def test_a_batch_script_behaves_as_with_sbatch(start, slurm, tmp_path, lines, state):
    script = tmp_path / "train.sbatch"
    script.write_text("\n".join(lines) + "\n")
    run = start(str(script))
    is_success = run.result()["status"] == "success"
    assert (is_success, slurm.states(run.id)) == (state == "COMPLETED", [state])


def test_a_failure_has_the_exit_code_and_the_cause(start, slurm):
    run = start("echo \"KeyError: 'amount'\" >&2; exit 3")
    result = run.result()
    assert (result["status"], slurm.states(run.id)) == ("failed", ["FAILED"])
    assert (result["error"], result["cause_line"]) == ("exit status 3", "KeyError: 'amount'")


@pytest.mark.parametrize(
    ("options", "reason"),
    [("--partition=absent", "nvalid partition"), ("--array=1-3", "--array=1-3 cannot be used")],
)
def test_a_job_that_cannot_be_submitted_fails_with_the_reason(start, slurm, options, reason):
    run = start("true", options=options)
    result = run.result()
    assert (result["status"], slurm.states(run.id)) == ("failed", [])
    assert reason in result["cause_line"]


def test_a_timeout_cancels_the_job(start, slurm):
    run = start("sleep 600", timeout="4s")
    assert (run.last_attempt()["outcome"], slurm.states(run.id)) == ("timeout", ["CANCELLED"])


@pytest.mark.parametrize(("options", "line"), [("", "begun"), ("--begin=now+1hour", "Submitted")])
def test_a_cancellation_cancels_the_job(start, slurm, tmp_path, options, line):
    run = start(waiting_command(tmp_path / "never"), options=options)
    run.wait_for_line(line)
    run.cancel()
    assert (run.result()["status"], slurm.states(run.id)) == ("cancelled", ["CANCELLED"])


@pytest.mark.parametrize("state", ["CANCELLED", "TIMEOUT", "NODE_FAIL"])
def test_the_state_in_which_slurm_ends_a_job_is_the_cause(start, slurm, tmp_path, state):
    run = start(waiting_command(tmp_path / "never"))
    run.wait_for_line("begun")
    (job_id,) = slurm.jobs(run.id)
    if state == "CANCELLED":
        slurm.call("scancel", job_id)
    elif state == "TIMEOUT":  # Slurm checks the limits every 30 seconds
        slurm.call("scontrol", "update", f"JobId={job_id}", "EndTime=now+1")
    else:
        node = f"NodeName={slurm_server.NODE}"
        slurm.call("scontrol", "update", node, "State=DOWN", "Reason=test")
        with suppress(AssertionError):  # the node may have come back by itself
            slurm.call("scontrol", "update", node, "State=RESUME")
    result = run.result()
    assert (result["status"], slurm.states(run.id)) == ("failed", [state])
    assert run.outputs()["slurm_state"] == state
    assert f"ended as {state}" in result["cause_line"]


def test_a_retry_attaches_to_a_running_job_and_replaces_a_failed_one(
    nodes, add_job, slurm, tmp_path
):
    command = f"[ -e failed ] && exit; touch failed; {waiting_command(tmp_path / 'fail')}; exit 3"
    job = add_job(command)
    project, document = editable(nodes, job, tmp_path / "project", retry_policy={"max_attempts": 3})
    options = document["dispatch"]["command"]
    options["run"] = options["run"].replace("\n", f"\necho $$ >{tmp_path}/pid\n", 1)
    project.apply(document)
    run = RemoteRun(nodes, job)
    run.wait_for_line("begun")
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
    run.wait_for_line("Attached")
    (tmp_path / "fail").touch()
    result = run.result()
    assert (result["status"], result["attempts"]) == ("success", 3)
    assert slurm.states(run.id) == ["FAILED", "COMPLETED"]


def test_a_worker_that_restarts_follows_and_cancels_the_same_job(start, nodes, slurm, tmp_path):
    worker = WorkerProcess(tmp_path, "login", *nodes.up()).start()
    try:
        run = start(waiting_command(tmp_path / "never"), worker_labels="pool=test")
        run.wait_for_line("begun")
        worker.kill()
        worker.start()
        wait_for(lambda: any("the worker was away" in line for line in run.lines()))
        assert slurm.states(run.id) == ["RUNNING"]
        run.cancel()
        assert (run.result()["status"], slurm.states(run.id)) == ("cancelled", ["CANCELLED"])
    finally:
        worker.stop()


def test_a_new_leader_attaches_to_the_job_which_keeps_its_code_and_files(
    nodes, add_job, slurm, tmp_path
):
    job = add_job(f'{waiting_command(tmp_path / "finish")}; ./report.sh >"$CHRONOS_FILES/report"')
    project, document = editable(nodes, job, tmp_path / "project", code=".")
    document["dispatch"]["command"]["grace_period"] = "3s"  # the new leader waits that long
    project.write({"report.sh": '#!/bin/sh\ncat "$CHRONOS_CODE/rows"', "rows": "7 rows"})
    project.apply(document)
    run = RemoteRun(nodes, job)
    run.wait_for_line("begun")
    nodes.leader().kill()
    run.wait_for_line("Attached")
    (tmp_path / "finish").touch()
    result = run.result()
    assert (result["status"], slurm.states(run.id)) == ("success", ["COMPLETED"])
    assert run.lines()[1:3] == ["begun", "finished"]
    project.node = nodes.leader()
    assert project.files(result) == {"report": b"7 rows"}


def test_what_a_job_writes_beside_its_code_is_there_for_its_next_run(nodes, add_job, tmp_path):
    job = add_job('mkdir -p "new models"; echo trained >> "new models/m"; rm -f old; cat */*; ls')
    project, document = editable(nodes, job, tmp_path / "project", code=".")
    project.write({"old": "", "main.sh": ""})
    project.apply(document)
    project.succeed(job)
    assert "trained\ntrained\nmain.sh\nnew models\n" in project.succeed(job)["response"]
    assert "old deleted" in " ".join(project.ctl("job", "folder", job).stdout.split())
