"""The jobs of an adopted machine follow its crontabs, or an alarm says that they do not."""

import asyncio

import pytest

from app.features.imports.adoption import sync
from engine.core.errors import NotReady
from engine.core.version import VERSION
from engine.model.jobs.job_document import job_document
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.adopted_machine import SPOOL, AdoptedMachine
from tests.kit.api_node import open_api_node

ANN, BOB, SHOP = f"{SPOOL}/ann", f"{SPOOL}/bob", "etc/cron.d/shop"
CERTBOT = r"0 */12 * * * root test -x /usr/bin/certbot && perl -e 'sleep 1' && certbot -q renew"


@pytest.fixture
async def machine(tmp_path):
    async with open_api_node(tmp_path / "node") as (api_node, client):
        machine = AdoptedMachine(tmp_path / "web1", api_node, client)
        await machine.register()
        yield machine


async def test_jobs_have_the_names_that_their_owners_know(machine, tmp_path):
    daily = "test -x /usr/sbin/anacron || { cd / && run-parts --report /etc/cron.daily; }"
    machine.write("etc/crontab", f"25 6 * * * root {daily}\n")
    machine.write("etc/cron.d/certbot", f"{CERTBOT}\n")
    machine.write(SHOP, "@daily root ./manage.py digest\n@hourly root ./manage.py purge\n")
    machine.write(ANN, "#Ansible: nightly dump\n@daily pg_dump a\n@daily ~/bin/sync.sh\n")
    sites = (f"* * * * * cd /srv/{site} && php artisan schedule:run\n" for site in ("blog", "wiki"))
    machine.write(BOB, "".join(sites))
    await machine.adopt()
    other = AdoptedMachine(tmp_path / "web2", machine.api_node, machine.client, "web2")
    other.write("etc/cron.d/certbot", f"{CERTBOT}\n")
    await other.register()
    await other.adopt()
    assert sorted(machine.running()) == [
        *("ann-nightly-dump", "ann-sync.sh", "bob-blog-artisan", "bob-wiki-artisan"),
        *("certbot", "certbot-web2", "cron.daily"),
        *("shop-manage.py-digest", "shop-manage.py-purge"),
    ]


async def test_a_line_keeps_its_job_through_edits_and_a_removal(machine):
    await machine.adopt()
    await machine.edit(SHOP, "0 3 * * * root /srv/dump a\n")
    first = machine.job("shop")
    patched = await machine.client.patch("/api/v1/jobs/default/shop", json={"timeout": "1h"})
    assert patched.is_success
    await machine.edit(SHOP, "0 4 * * * root /srv/dump a\n")
    assert machine.running() == {"shop": "0 4 * * * /srv/dump a"}
    version = machine.job("shop").version
    await machine.edit(SHOP, "\n\n0 4 * * * root /srv/dump a\n")
    assert machine.job("shop").version == version
    await machine.edit(SHOP, "#0 4 * * * root /srv/dump a\n0 0 31 2 * root /srv/never\n")
    assert (machine.running(), machine.alarms()) == ({}, [])
    await machine.edit("etc/cron.d/store", "0 4 * * * root /srv/dump a\n")
    (job,) = machine.view.jobs()
    assert (job.id, job.enabled, job.spec.timeout_us) == (first.id, True, 3_600_000_000)
    assert job.spec.tags["origin"] == "/etc/cron.d/store"


async def test_a_line_returns_although_its_removal_was_interrupted(machine, monkeypatch):
    machine.write(SHOP, "@daily root /srv/a\n")
    await machine.adopt()
    disable = sync.CrontabSync._disable

    async def disable_and_fail(*arguments):
        await disable(*arguments)
        raise NotReady("the leader has changed")

    with monkeypatch.context() as patch:
        patch.setattr(sync.CrontabSync, "_disable", disable_and_fail)
        with pytest.raises(AssertionError, match="leader has changed"):
            await machine.edit(SHOP, "")
    await machine.edit(SHOP, "")
    await machine.edit(SHOP, "@daily root /srv/a\n")
    assert machine.running() == {"shop": "@daily /srv/a"}


async def test_a_line_has_the_job_with_its_command_or_a_new_one(machine):
    def crontab(*commands):
        return "".join(f"@daily php artisan {command}\n" for command in commands)

    async def commands_after(*commands):
        await machine.edit(ANN, crontab(*commands))
        return {
            name.removeprefix("ann-artisan-"): text.partition("artisan ")[2]
            for name, text in machine.running().items()
        }

    machine.write(ANN, crontab("sync --all", "report --days 3"))
    await machine.adopt()
    assert await commands_after("report --days 4") == {"ann-artisan": "report --days 4"}
    assert await commands_after("sync --all") == {"sync": "sync --all"}
    assert await commands_after("sync --all", "purge") == {"sync": "sync --all", "purge": "purge"}


async def test_a_job_that_a_user_has_disabled_stays_disabled(machine):
    machine.write(ANN, "@daily sync a\n")
    await machine.adopt()
    await machine.client.post("/api/v1/jobs/default/ann-sync/disable")
    for text in ("@hourly sync a\n", "", "@hourly sync a\n"):
        await machine.edit(ANN, text)
    await machine.adopt()
    assert (machine.running(), len(machine.view.jobs())) == ({}, 1)
    await machine.edit(ANN, "@hourly sync b\n")
    assert machine.running() == {"ann-sync-2": "@hourly sync b"}


async def test_a_removed_line_does_not_return_through_a_document(machine):
    machine.write(SHOP, "@daily root /srv/a\n")
    await machine.adopt()
    client, path = machine.client, "/api/v1/jobs/default/shop"
    document = job_document(machine.job("shop")) | {"enabled": True}
    await machine.edit(SHOP, "")
    for refused in (await client.put(path, json=document), await client.post(f"{path}/enable")):
        assert "was removed from /etc/cron.d/shop on web1" in refused.text
    assert (await client.delete(path)).is_success
    assert "which is followed" in (await client.post("/api/v1/jobs", json=document)).text
    assert not machine.view.jobs()


async def test_machines_with_the_same_lines_are_adopted_at_once(machine, tmp_path):
    hosts = ("web2", "web3")
    others = [
        AdoptedMachine(tmp_path / host, machine.api_node, machine.client, host) for host in hosts
    ]
    for each in (machine, *others):
        each.write("etc/cron.d/certbot", f"{CERTBOT}\n")
        await each.register()
    await asyncio.gather(*(each.adopt() for each in (machine, *others)))
    assert [len(adoption.status.jobs) for adoption in machine.view.adoptions()] == [1, 1, 1]
    assert len(machine.running()) == 3


async def test_retired_jobs_and_their_secrets_are_deleted_in_the_end(machine, monkeypatch):
    machine.write(ANN, "PGPASSWORD=first\n@daily psql\n")
    machine.write(BOB, "PGPASSWORD=first\n@daily psql\n")
    await machine.adopt()
    own, other = (machine.job(f"{user}-psql").spec.secrets for user in ("ann", "bob"))
    assert own != other
    await machine.edit(ANN, "PGPASSWORD=second\n@daily psql\n")
    values = [machine.api_node.opener.secret(name).value for name in (*own, *other)]
    assert values == ["second", "first"]
    await machine.edit(ANN, "")
    assert len(machine.view.resources("secret")) == 2
    monkeypatch.setattr(sync, "RETIRED_US", -1)
    await machine.report()
    assert [job.name for job in machine.view.jobs()] == ["bob-psql"]
    assert len(machine.view.resources("secret")) == 1


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("61 * * * * root /srv/b\n", "minute"),
        ("* * * * * /srv/b now\n", "not a valid user"),
        ("* * * * * root rm -r /srv/", "line break"),
        ("* * * * * bob /srv/b\n", "has expired"),
        ("* * * * * ann /srv/b\n", "runs no commands as ann"),
    ],
)
async def test_a_line_that_cannot_run_raises_an_alarm_and_affects_no_other(machine, line, reason):
    machine.write("etc/shadow", "bob:*:19000:0:99999:7::1:\n")
    await machine.register(users=("root", "bob"))
    await machine.adopt()
    await machine.edit(SHOP, f"@daily root /srv/a\n{line}")
    ((code, message),) = machine.alarms()
    assert (code, [*machine.running().values()]) == ("crontab_problem", ["@daily /srv/a"])
    assert message.startswith("line 2 of /etc/cron.d/shop on web1")
    assert reason in message
    await machine.edit(SHOP, "@daily root /srv/a\n")
    assert not machine.alarms()


async def test_no_line_holds_up_the_removal_of_another(machine, monkeypatch):
    machine.write(SHOP, "@daily root /srv/a\n")
    await machine.adopt()
    await machine.edit(ANN, 'A=${secret:-a}\n@daily echo "${secret:-none}"%${secret:+b}\n')
    assert (sorted(machine.running()), machine.alarms()) == (["ann-echo", "shop"], [])
    monkeypatch.setattr(sync, "secret_names_in", lambda _: 1 / 0)
    await machine.edit(SHOP, "")
    assert not machine.running()
    assert "internal error (ZeroDivisionError)" in machine.alarms()[0][1]


async def test_a_file_that_cron_ignores_stops_and_one_that_is_too_long_stays(machine):
    machine.write(SHOP, "@daily root /srv/a\n")
    machine.write(ANN, "@daily sync\n")
    await machine.adopt()
    machine.write(ANN, "@daily other\n" * 1001)
    await machine.edit(SHOP, "@daily root /srv/a\n", mode=0o666)
    assert machine.running() == {"ann-sync": "@daily sync"}
    assert [message.rpartition(": ")[2] for _, message in machine.alarms()] == [
        "is ignored, as by cron, because other users can write it",
        "has more than 1,000 lines; shorten it",
    ]


async def test_a_user_who_may_not_use_crontab_keeps_only_the_existing_lines(machine):
    machine.write("etc/cron.allow", "bob\n")
    machine.write(ANN, "@daily old\n")
    await machine.adopt()
    machine.write(BOB, "@daily new\n")
    await machine.edit(ANN, "@daily old\n@daily new\n")
    assert sorted(machine.running()) == ["ann-old", "bob-new"]
    assert "cron.allow" in machine.alarms()[0][1]


async def test_a_line_gets_no_secret_and_no_other_machine(machine):
    await machine.adopt()
    await machine.edit(ANN, "A=${secret:default/key}\nB=${{ run.id }}\n@daily env\n")
    spec = machine.job("ann-env").spec
    assert (spec.secrets, spec.has_expressions, spec.labels) == ((), False, ("host=web1",))
    assert (spec.target.options["user"], spec.target.options["sendmail"]) == ("ann", "ann")


async def test_what_a_line_determines_cannot_be_changed_in_chronos(machine):
    machine.write(SHOP, "0 3 * * * root /srv/dump\n")
    await machine.adopt()
    client, path = machine.client, "/api/v1/jobs/default/shop"
    edit = await client.patch(path, json={"schedule": "@daily"})
    for refused in (edit, await client.delete(path)):
        assert (refused.status_code, "/etc/cron.d/shop on web1" in refused.text) == (409, True)
    assert (await client.patch(path, json={"name": "dump"})).is_success
    await machine.edit(SHOP, "0 4 * * * root /srv/dump\n")
    assert machine.running() == {"dump": "0 4 * * * /srv/dump"}
    assert (await client.delete("/api/v1/adoptions/web1")).is_success
    assert not machine.running()
    assert (await client.delete("/api/v1/jobs/default/dump")).is_success


async def test_a_copy_is_only_watched(machine):
    machine.write(SHOP, "0 3 * * * root /srv/dump\n")
    query = "host=web1&name=/etc/cron.d/shop&enabled=true&upgrade=true"
    imported = await machine.client.post(
        f"/api/v1/imports/crontab?{query}", content=(machine.root / SHOP).read_bytes()
    )
    assert imported.is_success
    await machine.adopt(follow=False)
    await machine.edit(SHOP, "# a comment\n0 3 * * * root /srv/dump\n")
    assert not machine.alarms()
    with machine.cron():
        await machine.edit(ANN, "@daily sync\n")
    assert [code for code, _ in machine.alarms()] == ["cron_running", "crontab_changed"]
    assert machine.running() == {"dump-1": "0 3 * * * /srv/dump"}
    await machine.adopt()
    assert (sorted(machine.running()), machine.alarms()) == (["ann-sync", "dump-1"], [])
    assert not machine.job("dump-1").spec.mail_output


async def test_only_the_worker_of_a_machine_reports_on_it(tmp_path):
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        own, other = [await issue_key(client, name, ["worker"]) for name in ("own", "other")]
        machine = AdoptedMachine(tmp_path / "web1", api_node, client)
        client.headers.update(own)
        await machine.register()
        adoption = {"crontabs": machine.crontabs(), "follow": True}
        assert (await client.put("/api/v1/adoptions/web1", json=adoption)).status_code == 403
        client.headers.update(bearer(ADMIN))
        await machine.adopt()
        machine.write(SHOP, "@daily root /srv/a\n")

        body = {"crontabs": machine.crontabs()}
        refused = await client.post("/api/v1/adoptions/web1/report", json=body, headers=other)
        assert (refused.status_code, machine.running()) == (404, {})
        # Another key borrows the name while the worker is stopped.
        await client.delete("/api/v1/workers/web1?session=web1", headers=own)
        worker = {"session": "s", "labels": {"host": "web1"}, "version": VERSION, "machine": {}}
        assert (await client.put("/api/v1/workers/web1", json=worker, headers=other)).is_success
        refused = await client.post("/api/v1/adoptions/web1/report", json=body, headers=other)
        assert refused.status_code == 404
        assert [code for code, _ in machine.alarms()] == ["crontabs_not_watched"]
        client.headers.update(own)
        await machine.report()
        assert [*machine.running()] == ["shop"]
