"""A real worker follows its machine's crontabs, mails their output, and yields to cron."""

import asyncio
import getpass
from contextlib import asynccontextmanager

import httpx
import pytest

from app.features.imports.adoption.daemon import CronDaemon
from app.features.notifications.collector import AlertCollector
from app.features.workers.agent import crontabs, program, sendmail
from app.features.workers.agent.journal import Journal
from app.features.workers.agent.link import ClusterClient
from app.features.workers.agent.program import Settings, WorkerProgram
from engine.core.clock import SECOND_US
from engine.dispatch.commands.runner import CommandRunner
from engine.logs.store import LogStore
from engine.model.machine import Machine
from engine.state.messages.executions import Fire, StartExecutions
from tests.kit.adopted_machine import AdoptedMachine
from tests.kit.commands import ALL

USER = getpass.getuser()


@pytest.fixture
def machine(api_node, client, tmp_path, monkeypatch):
    machine = AdoptedMachine(tmp_path / "web1", api_node, client)
    machine.write("sendmail", f'#!/bin/sh\n{{ echo "$@"; cat; }} >> {machine.root}/mails\n', 0o755)
    monkeypatch.setattr(sendmail, "SENDMAIL", f"{machine.root}/sendmail")
    monkeypatch.setattr(program, "CLAIM_WAIT_S", 0.05)
    monkeypatch.setattr(crontabs, "POLL_S", 0.02)
    monkeypatch.setattr(crontabs, "SETTLE_S", 0.01)
    return machine


@asynccontextmanager
async def following(machine, boot_id="web1"):
    if not machine.view.adoptions():
        await machine.register()
        await machine.adopt()
    link, clock = ClusterClient(["http://127.0.0.1"], None), machine.api_node.clock
    link._clients = {"http://127.0.0.1": httpx.AsyncClient(transport=machine.client._transport)}
    described = Machine(users=("root", "*"), modes=("host",), boot_id=boot_id)
    record = machine.root / "adoption.json"
    settings = Settings(
        name="web1", labels={"host": "web1"}, machine=described, adoption_file=record
    )
    journal, runner = Journal(machine.root / "worker"), CommandRunner(ALL)
    logs = LogStore(machine.root / "worker/logs", clock)
    stop = asyncio.Event()
    serving = asyncio.create_task(
        WorkerProgram(settings, link, journal, clock, runner.run, logs).serve(stop)
    )
    try:
        yield
    finally:
        stop.set()
        await serving
        runner.close()
        journal.close()


async def until(condition):
    while not condition():  # noqa: ASYNC110  # only the test's timeout ends the wait
        await asyncio.sleep(0.01)


def begin(machine, name):
    view, job = machine.view, machine.job(name)
    fire_us = view._state.next_us[job.id]
    claim = Fire(job.id, job.generation, fire_us, fire_us + 60 * SECOND_US)
    machine.api_node.store.apply(StartExecutions(epoch=view.epoch, fires=(claim,)))
    (run,) = view.open_executions(job.id)
    return run


async def fire(machine, name):
    """Run a job's next fire time, and return the finished run."""
    api_node, view, run = machine.api_node, machine.view, begin(machine, name)
    await until(lambda: not view.execution(run.id))
    api_node.history.written_upto(api_node.store.index)
    return api_node.queries.execution(run.id)


async def test_a_new_line_runs_and_is_mailed_unless_cron_runs_it(machine):
    ticks, mails = machine.root / "ticks", machine.root / "mails"
    line = f"test -d / && echo tick | tee -a {ticks}"
    variables = "MAILTO=a@b.test,dba\nCONTENT_TYPE=text/html\n"
    async with following(machine):
        machine.write("etc/cron.d/tick", f"{variables}* * * * * {USER} {line}\n")
        await until(machine.running)
        ran = await fire(machine, "tick")
        assert ran["status"] == "success"
        assert (machine.root / "run/crond.reboot").exists()
        with machine.cron(started_s=1):
            left = await fire(machine, "tick")
            await until(machine.alarms)
            assert [code for code, _ in machine.alarms()] == ["cron_running"]
        assert (left["status"], left["reason_code"]) == ("skipped", "left_to_cron")
        assert machine.view.loss(machine.job("tick").id) is None
        machine.api_node.clock.skip(120)
        selection = {"jobs": ["default/tick"], "which": "all", "since": "3m"}
        repair = await machine.client.post("/api/v1/repairs?dry_run=true", json=selection)
        assert ran["scheduled_time"] in repair.raise_for_status().text
        assert left["scheduled_time"] not in repair.text
        await until(lambda: not machine.alarms())
        (machine.root / "etc/cron.d/tick").unlink()
        await until(lambda: not machine.running())
    arguments, *header, _, body = mails.read_text().splitlines()
    assert (ticks.read_text(), body) == ("tick\n", "tick")
    assert "Content-Type: text/html" in header
    assert arguments.endswith("-oem a@b.test dba")
    assert any(field.startswith("Subject: Cron <") and field.endswith(line) for field in header)


async def test_edits_made_while_the_worker_was_stopped_apply_to_the_next_boot(machine):
    old = f"@reboot {USER} old\n* * * * * {USER} touch {machine.root}/ran\n"
    machine.write("etc/cron.d/site", old)
    async with following(machine):
        await until((machine.root / "adoption.json").exists)
    waiting = begin(machine, "site-touch")
    machine.write("etc/cron.d/site", "")
    machine.write("etc/cron.d/new", f"@reboot {USER} new\n")
    async with following(machine, boot_id="second"):
        await until(lambda: not machine.view.execution(waiting.id) and machine.view.workers())
    assert [*machine.view._state.next_us] == [machine.job("new").id]
    assert not (machine.root / "ran").exists()


async def test_a_silent_exit_is_noted_once_if_it_is_a_condition(machine):
    collector = AlertCollector(machine.view)
    machine.api_node.store.subscribe(collector.on_committed)
    machine.write("etc/cron.d/full", f"* * * * * {USER} echo 10 | grep 99\n")
    machine.write("etc/cron.d/own", f"* * * * * {USER} exit 3\n")
    async with following(machine):
        runs = [await fire(machine, name) for name in ("full", "full", "own")]
    assert [run["status"] for run in runs] == ["success", "success", "failed"]
    note, failure = collector.after(0, machine.api_node.clock.now_us())[1]
    assert (note.title, note.kind) == ("full ended early on web1", "succeeded")
    assert failure.cause.endswith("job set own 'dispatch.command.success_codes=[0,3]'")


def test_cron_handles_only_the_minutes_that_began_while_it_ran(machine):
    daemon, started_us = CronDaemon(machine.root), 1000 * SECOND_US
    with machine.cron(started_s=1000):
        assert not daemon.handles(started_us - 1, started_us + 1)
        assert daemon.handles(started_us + 1, started_us + 5 * SECOND_US)
    later_us = started_us + 60 * SECOND_US
    assert daemon.handles(started_us + 1, later_us)
    assert not daemon.handles(later_us, later_us)
