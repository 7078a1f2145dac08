"""Runs the recorded cases of unusual crontabs under Debian's cron, and under a real worker."""

import shutil
import time

import msgspec
import pytest

from app.features.imports.adoption.machine import read_crontabs
from tests.kit.cluster import wait_for
from tests.kit.cron_cases import (
    CaseWriter,
    expected_files,
    expected_lines,
    recording,
    without_added_variables,
)
from tests.kit.servers.cron import Machine
from tests.recorders.cron_rules import record, results_of_cases

pytestmark = [pytest.mark.external, pytest.mark.slow]


def test_debians_cron_does_what_was_recorded(tmp_path):
    expected = recording("debian")
    del expected["cron"]  # a later version may follow the same rules
    assert record(tmp_path) == expected


def wait_for_one_minutes_runs(machine, node, jobs):
    """Wait until all jobs have run, and leave only the records of one whole minute."""

    def runs():
        return node.request("GET", "/api/v1/executions?limit=1000")["executions"]

    def have_ended():
        return all(run["status"] in ("success", "failed", "skipped") for run in runs())

    wait_for(lambda: have_ended() and 5 < time.time() % 60 < 50, what="the middle of a minute")
    earlier = len(runs())
    for folder in machine.root.glob("srv/*/*"):
        shutil.rmtree(folder)
    time.sleep(60 - time.time() % 60)
    wait_for(lambda: len(runs()) >= earlier + jobs and have_ended(), what="the minute's runs")


@pytest.mark.parametrize("cron", ["debian", "cronie"])
def test_a_worker_does_what_was_recorded(cron, tmp_path):
    tmp_path.chmod(0o755)
    machine = Machine(tmp_path)
    machine.boot()
    CaseWriter(tmp_path, is_cronie=cron == "cronie").write_all()
    lines = expected_lines(cron)
    mails = sum(len(line["mails"]) for line in lines.values() if line)
    with machine.node() as node, machine.worker(node):
        adoption = {"crontabs": msgspec.to_builtins(read_crontabs(tmp_path)), "follow": True}
        jobs = node.request("PUT", "/api/v1/adoptions/web1", json=adoption)["lines"]
        wait_for_one_minutes_runs(machine, node, len(jobs))
        wait_for(lambda: len(machine.mails()) >= mails, seconds=20, what="the mails")
    results = results_of_cases(machine)
    assert results["files"] == expected_files(cron)
    for label, observed in results["lines"].items():
        if observed:
            observed["variables"] = without_added_variables(observed["variables"])
        assert observed == lines[label], label
