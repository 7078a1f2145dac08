"""Compares the rules of `cron adopt --follow` with what Debian's cron and cronie have done."""

import os
import re

import pytest

from app.features.imports.adoption.conversion import convert_crontabs
from app.features.imports.adoption.machine import read_crontabs
from engine.dispatch.commands import launch
from engine.dispatch.commands.order import Order
from engine.model.adoption import Adoption
from tests.kit.cron_cases import (
    EVENTS,
    FILES,
    LINES,
    Case,
    CaseWriter,
    expected_files,
    expected_lines,
    recording,
    without_added_variables,
)
from tests.kit.features.crontabs import write
from tests.kit.servers.cron import OBSERVE

ADOPTION = Adoption(
    host="web1", namespace="default", worker="web1", worker_key="", adopted_us=0, follows=True
)
UBUNTU_UNIT = """[Service]
EnvironmentFile=-/etc/default/cron
ExecStart=/usr/sbin/cron -f -P $EXTRA_OPTS
"""


@pytest.fixture(params=["debian", "cronie"])
def cron(request):
    return request.param


@pytest.fixture
def writer(cron, tmp_path, monkeypatch):
    """Writes cases whose owners are only simulated, so that any user can run these tests."""
    owners = {}

    def with_owners(stat):
        def simulated(*arguments, **options):
            status = stat(*arguments, **options)
            uid = owners.get((status.st_dev, status.st_ino))
            return status if uid is None else os.stat_result((*status[:4], uid, *status[5:]))

        return simulated

    def chown(path, uid, _):
        status = os.lstat(path)
        owners[status.st_dev, status.st_ino] = uid

    for name in ("stat", "lstat", "fstat"):
        monkeypatch.setattr(os, name, with_owners(getattr(os, name)))
    system_environment = launch.system_environment
    monkeypatch.setattr(launch, "system_environment", lambda: system_environment(tmp_path))
    write(tmp_path / "etc/passwd", "root:x:0:0::/root:\nalice:x:4001:4001::/home/alice:\n")
    return CaseWriter(tmp_path, is_cronie=cron == "cronie", chown=chown)


def accounts(root):
    rows = (line.split(":") for line in (root / "etc/passwd").read_text().splitlines())
    return {row[0]: launch.Account(row[0], int(row[2]), int(row[3]), row[5]) for row in rows}


def commands(root):
    """Return the command options of a machine's jobs by label. A worker refuses unknown users."""
    items = convert_crontabs(read_crontabs(root), ADOPTION).items
    options = (item.document["dispatch"]["command"] for item in items)
    return {
        label[1]: command
        for command in options
        if (label := re.match(rf"{OBSERVE} ([\w-]+)", command["run"]))
        and command["user"] in accounts(root)
    }


def observation(root, options):
    """Return what a job's command would observe."""
    names = dict.fromkeys(("execution_id", "job_id", "namespace", "name"), "a")
    order = Order(**names, attempt=1, scheduled_us=0, timeout_us=1, options=options)
    command, account = order.command, accounts(root)[options["user"]]
    variables = launch.command_environment(order, command, account, "")
    return {
        "uid": account.uid,
        "command": command.run,
        "input": options.get("input", ""),
        "variables": without_added_variables(variables),
    }


def test_the_same_files_run(cron, writer):
    writer.write_all()
    labels = commands(writer.root)
    assert {label: label in labels for label in FILES} == expected_files(cron)


def test_lines_get_the_same_command_input_and_variables(cron, writer):
    writer.write_all()
    jobs, expected = commands(writer.root), expected_lines(cron)
    assert jobs.keys() & LINES.keys() == {label for label in expected if expected[label]}
    for label in sorted(jobs.keys() & LINES.keys()):
        del expected[label]["variables"]["PWD"]  # the shell sets it
        observed = observation(writer.root, jobs[label])
        assert observed == {name: expected[label][name] for name in observed}, label


def test_changes_to_files_have_the_same_effect(cron, writer):
    labels = {}
    for name, event in EVENTS.items():
        event(writer)
        labels[name] = sorted(commands(writer.root))
    assert labels == recording(cron)["events"]


def test_a_crontab_is_locked_if_not_even_root_may_install_it(cron, writer):
    writer.write("own", Case("* * * * * CALL\n", name="alice", mode=0o600, account="valid"))
    for case, results in recording(cron)["crontab installs a file"].items():
        writer.set_permissions(case)
        (file,) = read_crontabs(writer.root).files
        assert (file.is_locked, file.problem) == (not results["run by root"], ""), case


@pytest.mark.parametrize("cron", ["debian"])
def test_ubuntus_lines_inherit_their_path(writer):
    """Since 21.10, Ubuntu's unit passes `-P`, with which cron(8) sets no `PATH` of its own."""
    write(writer.root / "etc/os-release", 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"\n')
    write(writer.root / "usr/lib/systemd/system/cron.service", UBUNTU_UNIT)
    for label in ("plain", "own-path"):
        writer.write(label, LINES[label])
    paths = {
        label: observation(writer.root, options)["variables"]["PATH"]
        for label, options in commands(writer.root).items()
    }
    assert paths == {"plain": "/from/environment", "own-path": "/opt:/bin"}
