"""A followed line runs when cron would run it, unless a user has switched it off."""

import pytest

from app.features.imports.adoption.sync import CrontabSync
from engine.core.clock import SECOND_US
from engine.core.errors import NotReady
from engine.scheduler.planner import plan
from tests.kit.adopted_machine import SPOOL, AdoptedMachine

ROOT, SHOP = f"{SPOOL}/root", "etc/cron.d/shop"
INVOICES = "invoices --send"
MINUTE_US = 60 * SECOND_US


class Server(AdoptedMachine):
    """An adopted machine, with a scheduler and a worker that act when the test calls them."""

    turn = leader_since_us = 0

    async def follow(self, *commands):
        self.write(ROOT, crontab(*commands))
        await self.register()
        await self.adopt()

    def skip_minutes(self, minutes, second=1):
        clock = self.api_node.clock
        clock.skip(minutes * 60 + second - clock.now_us() % MINUTE_US // SECOND_US)

    def schedule(self):
        now, jobs = self.api_node.clock.now_us(), [job.id for job in self.view.jobs()]
        times = {"now": now, "log_now": now, "since": self.leader_since_us}
        for _ in range(2):  # the end of a pause takes a plan of its own
            planned = plan(self.view, epoch=self.view.epoch, jobs=jobs, executions=(), **times)
            self.api_node.store.apply(planned.command)

    def return_from_outage(self):
        self.leader_since_us = self.api_node.clock.now_us()
        self.schedule()

    async def orders(self):
        self.turn += 1
        claim = {"session": self.host, "turn": self.turn, "most": 10}
        response = await self.client.post(f"/api/v1/workers/{self.host}/claim", json=claim)
        return response.raise_for_status().json()["data"]["orders"]

    async def next_minute(self):
        """Return the commands that the worker receives at the next minute."""
        self.skip_minutes(1)
        self.schedule()
        return sorted(order["options"]["run"] for order in await self.orders())

    async def switch_off(self, name, how):
        if how == "disable":
            response = await self.client.post(f"/api/v1/jobs/default/{name}/disable")
        else:
            pause = {"scope": f"job:default/{name}", "for": "1h"}
            response = await self.client.post("/api/v1/pauses", json=pause)
        response.raise_for_status()

    async def resume(self, name):
        (pause,) = self.view.pauses_for(self.job(name))
        (await self.client.delete(f"/api/v1/pauses/{pause.id}")).raise_for_status()


def crontab(*commands):
    return "".join(text + "\n" if text[0] == "#" else f"* * * * * {text}\n" for text in commands)


@pytest.fixture
def server(api_node, client, tmp_path):
    return Server(tmp_path / "web1", api_node, client)


either_switch = pytest.mark.parametrize("how", ["disable", "pause"])


@either_switch
async def test_an_edit_of_a_line_that_is_off_is_held_until_it_is_resumed(server, how):
    await server.follow(INVOICES)
    await server.switch_off("invoices", how)
    await server.edit(ROOT, crontab(f"{INVOICES} 2>&1"))
    assert await server.next_minute() == []
    ((code, message),) = server.alarms()
    assert code == "crontab_line_held"
    assert "resembles default/invoices" in message
    assert "job resume default/invoices-2" in message
    await server.resume("invoices-2")
    assert (await server.next_minute(), server.alarms()) == ([f"{INVOICES} 2>&1"], [])
    await server.edit(ROOT, crontab(f"{INVOICES} >/dev/null"))
    assert await server.next_minute() == [f"{INVOICES} >/dev/null"]


@pytest.mark.parametrize(
    "edits",
    [
        [["cd /srv && nice /usr/bin/invoices --send --all | logger"]],
        [["monitor --quiet -- invoices --send"]],
        [["#Ansible: invoices", "billing.sh"]],
        [[], [f"{INVOICES} 2>&1"]],
        [[INVOICES, f"{INVOICES} 2>&1"], [f"{INVOICES} 2>&1"]],
        [[f"{INVOICES} 2>&1"], [f"{INVOICES} >/dev/null"]],
    ],
)
async def test_no_way_of_rewriting_a_disabled_line_starts_it(server, edits):
    await server.follow("#Ansible: invoices", INVOICES)
    await server.switch_off("invoices", "disable")
    for commands in edits:
        await server.edit(ROOT, crontab(*commands))
    assert (await server.next_minute(), len(server.alarms())) == ([], 1)


async def test_a_job_that_is_disabled_while_its_line_is_away_stays_off(server):
    await server.follow(INVOICES)
    await server.edit(ROOT, "")
    await server.switch_off("invoices", "disable")
    await server.edit(ROOT, crontab(INVOICES))
    assert await server.next_minute() == []


async def test_a_disabled_line_does_not_return_beside_an_edit_of_a_similar_one(server):
    await server.follow(INVOICES)
    await server.switch_off("invoices", "disable")
    await server.edit(ROOT, crontab("invoices --draft"))
    await server.resume("invoices-2")
    await server.edit(ROOT, crontab(f"{INVOICES} -q", "invoices --draft -q"))
    assert (await server.next_minute(), len(server.alarms())) == ([], 2)


async def test_a_disabled_line_is_not_started_by_its_former_version(server):
    await server.follow(INVOICES)
    await server.edit(ROOT, crontab(f"{INVOICES} 2>&1"))
    await server.switch_off("invoices-2", "disable")
    await server.edit(ROOT, crontab(INVOICES))
    assert (await server.next_minute(), len(server.alarms())) == ([], 1)
    await server.switch_off("invoices", "disable")
    assert not server.alarms()


async def test_one_of_two_equal_commands_is_held_if_it_may_be_the_disabled_one(server):
    await server.follow()
    await server.edit(ROOT, f"0 3 * * * {INVOICES}\n0 15 * * * {INVOICES}\n")
    await server.switch_off("invoices-2", "disable")
    await server.edit(ROOT, crontab(INVOICES))
    assert (await server.next_minute(), len(server.alarms())) == ([], 1)


@pytest.mark.parametrize("step", ["_hold", "_retire_jobs"])
async def test_an_interrupted_hold_is_completed(server, monkeypatch, step):
    async def fail(*_):
        raise NotReady("the leader has changed")

    await server.follow(INVOICES)
    await server.switch_off("invoices", "disable")
    with monkeypatch.context() as patch:
        patch.setattr(CrontabSync, step, fail)
        with pytest.raises(AssertionError, match="leader has changed"):
            await server.edit(ROOT, crontab(f"{INVOICES} 2>&1"))
    assert await server.next_minute() == []
    await server.report()
    assert (await server.next_minute(), len(server.alarms())) == ([], 1)
    await server.resume("invoices-2")
    assert await server.next_minute() == [f"{INVOICES} 2>&1"]


async def test_a_hold_ends_with_the_pause_that_caused_it(server):
    await server.follow(INVOICES)
    await server.switch_off("invoices", "pause")
    await server.edit(ROOT, crontab(f"{INVOICES} 2>&1"))
    server.skip_minutes(60)
    assert (await server.next_minute(), server.alarms()) == ([f"{INVOICES} 2>&1"], [])


@either_switch
async def test_a_line_that_moves_to_another_file_stays_off(server, how):
    await server.follow(INVOICES)
    await server.switch_off("invoices", how)
    server.write(ROOT, "")
    await server.edit(SHOP, "*/1 * * * * root invoices  --send\n")
    assert (await server.next_minute(), server.alarms(), len(server.view.jobs())) == ([], [], 1)


@pytest.mark.parametrize("command", ["manage renew_certs", "certbot renew"])
async def test_another_command_inherits_no_pause_timeout_or_history(server, command):
    await server.follow("# Ansible managed", "manage send_digest")
    old = server.job("manage")
    await server.client.patch(f"/api/v1/jobs/{old.id}", json={"timeout": "3s"})
    await server.switch_off("manage", "pause")
    await server.edit(ROOT, crontab("# Ansible managed", command))
    server.skip_minutes(1)
    server.schedule()
    (order,) = await server.orders()
    assert (order["options"]["run"], server.alarms()) == (command, [])
    assert order["job_id"] != old.id
    assert order["timeout_us"] > 3 * SECOND_US


async def test_an_edit_of_a_running_line_is_not_held_for_its_disabled_neighbour(server):
    await server.follow("rsync -a /a /b", "rsync -a /c /d")
    await server.switch_off("rsync", "disable")
    await server.edit(ROOT, crontab("rsync -a /a /b", "rsync -av /c /d"))
    assert await server.next_minute() == ["rsync -av /c /d"]


async def test_a_disabled_job_names_the_user_after_its_line_has_changed(server):
    await server.follow(INVOICES)
    await server.switch_off("invoices", "disable")
    await server.edit(ROOT, f"# monthly\n*/1 * * * * {INVOICES}\n")
    server.skip_minutes(2)
    why = await server.client.get("/api/v1/jobs/default/invoices/why")
    assert "was disabled since" in why.json()["data"]["summary"]
    assert "crontab:web1" not in why.json()["data"]["summary"]


async def test_the_job_of_a_removed_line_cannot_be_run(server):
    await server.follow(INVOICES)
    await server.edit(ROOT, "")
    refused = await server.client.post("/api/v1/jobs/default/invoices/trigger")
    assert (refused.status_code, "was removed from" in refused.text) == (409, True)
    assert await server.orders() == []


@pytest.mark.parametrize(("minutes", "second"), [(1, 25), (5, 25), (5, 3)])
async def test_the_latest_fire_time_runs_after_an_absence_of_the_node(server, minutes, second):
    await server.follow(INVOICES)
    server.skip_minutes(minutes, second)
    server.return_from_outage()
    (order,) = await server.orders()
    assert order["scheduled_us"] == server.leader_since_us // MINUTE_US * MINUTE_US
    assert await server.next_minute() == [INVOICES]


@pytest.mark.parametrize("is_node_away", [True, False])
@pytest.mark.parametrize(("up_for_s", "runs"), [(3600, 1), (10, 0)])
async def test_a_line_is_missed_only_if_its_machine_was_down(server, is_node_away, up_for_s, runs):
    await server.follow(INVOICES)
    await server.client.delete("/api/v1/workers/web1?session=web1")
    server.skip_minutes(3, 40)
    (server.return_from_outage if is_node_away else server.schedule)()
    await server.register(booted_us=server.api_node.clock.now_us() - up_for_s * SECOND_US)
    assert len(await server.orders()) == runs
