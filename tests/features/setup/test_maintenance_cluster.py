"""Changing the settings, secret and addresses of a real cluster, and getting back into it."""

import json
import shutil

import pytest

from app.node.datadir import back_up, restore
from tests.kit.cluster import job, target, wait_for
from tests.kit.features.setup import ROTATION, control, generated, restart, shell

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

SECRET = "cluster.raft.secret"


def alarms(node):
    return "\n".join(node.status()["alarms"])


def restored_secret(site, node):
    node.stop()
    new, archive = site.machine("restored"), site.folder / "backup.tar.gz"
    back_up(node.data_dir, archive, "test")
    restore(archive, new.data_dir, replace=False)
    shutil.copy(node.data_dir / "secrets.key", new.data_dir)
    assert new.run("init", *node.identity(), "--no-start").wait() == 0, new.log()
    return generated(new)[SECRET]


def test_settings_reach_every_node_and_its_own_file_wins(site, nodes):
    first, second, third = nodes
    own = {"execution_timeout": "7m", "default_retry_policy": {"initial_interval": "30s"}}
    restart(second, {"scheduler": own})
    conflict = "settings set scheduler.default_retry_policy.max_interval=10s"
    assert "n2 would not start" in control(first, conflict)
    third.stop()
    assert "saved" in control(first, "settings set scheduler.execution_timeout=90m")
    third.start()  # it has missed the change, so it restarts automatically
    wait_for(lambda: "restarting to apply" in third.log())
    third.wait_until_healthy()
    restart(first, {})
    assert "1h30m" in control(first, "settings list")
    for node, timeout in ((second, "7m"), (third, "1h30m")):
        document = job(node.name, "http://127.0.0.1:1", enabled=False)
        assert node.request("POST", "/api/v1/jobs", json=document)["timeout"] == timeout

    keys = [{"name": "ops", "key": "a-key-that-must-stay-secret"}]
    first.request("PATCH", "/api/v1/cluster/settings", json={"settings": {"auth.keys": keys}})
    fourth = site.machine("n4").join(first.create_token()).wait_until_healthy()
    assert "behave differently" not in fourth.log()
    bearer = {"Authorization": f"Bearer {keys[0]['key']}"}
    assert "stay-secret" not in str(
        fourth.request("GET", "/api/v1/cluster/settings", headers=bearer)
    )
    assert b"stay-secret" not in (first.data_dir / "raft/raft.journal").read_bytes()
    assert "saved" in control(first, "settings unset auth.keys")
    wait_for(lambda: all("auth.keys" not in generated(node) for node in site.machines))


def test_a_node_that_lacks_the_settings_gets_them_before_it_runs_a_job(site, monkeypatch):
    monkeypatch.setenv("SHOP_TOKEN", "a-token")
    first = site.machine("n1").init()
    change = {"settings": {"dispatcher.secrets.env": ["SHOP_TOKEN"]}}
    first.request("PATCH", "/api/v1/cluster/settings", json=change)
    wait_for(lambda: "dispatcher.secrets.env" in generated(first))
    restart(first, {})
    with target() as server:
        document = job("tick", server.url, retry_policy={"max_attempts": 1})
        document["webhook"]["headers"] = {"X-Token": "${env:SHOP_TOKEN}"}
        first.request("POST", "/api/v1/jobs", json=document)
        wait_for(lambda: server.arrivals)
        first.stop()
        stored = {key: value for key, value in generated(first).items() if ".env" not in key}
        (first.data_dir / "setup/settings.json").write_text(json.dumps(stored))
        count = len(server.arrivals)
        first.start()
        wait_for(lambda: len(server.arrivals) > count + 1)
        assert first.request("GET", "/api/v1/executions?status=failed")["executions"] == []


def test_a_restore_undoes_later_settings(site):
    first, archive = site.machine("n1").init(), site.folder / "backup.tar.gz"
    first.stop()
    back_up(first.data_dir, archive, "test")
    control(first.start().wait_until_healthy(), "settings set scheduler.execution_timeout=90m")
    wait_for(lambda: "scheduler.execution_timeout" in generated(first))
    first.stop()
    restore(archive, first.data_dir, replace=True)
    first.start()
    wait_for(lambda: "restarting to apply" in first.log())
    assert "scheduler.execution_timeout" not in generated(first)


def test_a_setting_that_cannot_be_decrypted_blocks_no_other(site):
    first = site.machine("n1").init()
    values = "notifications.watcher_url=http://127.0.0.1:9 scheduler.execution_timeout=90m"
    assert "saved" in control(first, f"settings set {values}")
    first.stop()
    new, archive = site.machine("restored"), site.folder / "backup.tar.gz"
    back_up(first.data_dir, archive, "test")
    restore(archive, new.data_dir, replace=False)
    new.run("init", *new.identity())
    wait_for(lambda: "restarting to apply" in new.log())
    assert generated(new)["scheduler.execution_timeout"] == "1h30m"


def test_different_command_modes_raise_an_alarm_only_while_a_job_needs_them(nodes):
    first, second, _ = nodes
    first.stop()
    first.init("--commands", "host")
    dispatch = {"type": "command", "command": {"run": "true"}}
    document = {"name": "backup", "schedule": "@yearly", "dispatch": dispatch}
    saved = first.request("POST", "/api/v1/jobs", json=document)
    expected = "backup fail whenever n3 is the leader: its setting dispatcher.commands.modes"
    wait_for(lambda: expected in alarms(second))
    first.request("DELETE", f"/api/v1/jobs/{saved['id']}")
    wait_for(lambda: not alarms(second))


def test_a_rotation_repeats_no_run_and_waits_for_a_node_that_fails(site, nodes):
    first, second, third = nodes
    old = generated(first)[SECRET]
    with target() as server:
        first.request("POST", "/api/v1/jobs", json=job("tick", server.url))
        assert "was rotated" in control(first, "rotate-secret")
        count = len(server.arrivals)
        wait_for(lambda: len(server.arrivals) > count)
        times = [arrival.scheduled for arrival in server.arrivals]
        assert len(times) == len(set(times))
        first.request("DELETE", "/api/v1/jobs/default/tick")
    second.request("POST", ROTATION)
    third.kill()
    wait_for(lambda: first.request("GET", ROTATION)["waiting_for"] == ["n3"])
    third.start().wait_until_healthy()
    wait_for(lambda: not first.request("GET", ROTATION)["step"])
    (new,) = {generated(node)[SECRET] for node in nodes}
    assert not any("cluster.raft.previous_secret" in generated(node) for node in nodes)
    assert restored_secret(site, third) == new != old
    assert "are down: n3" in control(first, "rotate-secret")

    # A disk from before the rotation gets the new secret with a token.
    (third.data_dir / "setup/settings.json").write_text(
        json.dumps(generated(third) | {SECRET: old})
    )
    third.join(first.create_token()).wait_until_healthy()


def test_a_restore_has_the_secret_of_a_manual_rotation(site, nodes):
    first, new = nodes[0], "the secret that the operator chose"
    membership = first.data_dir / "raft/membership.json"
    sealed = json.loads(membership.read_text())["membership"]["sealed_secret"]
    raft = {"secret": new, "previous_secret": generated(first)[SECRET]}
    for node in nodes:
        restart(node, {"cluster": {"raft": raft}})
    wait_for(lambda: sealed not in membership.read_text())
    assert "rotate it in the nodes' configuration" in control(first, "rotate-secret")
    assert restored_secret(site, first) == new


def test_a_restore_from_before_a_rotation_raises_an_alarm_when_old_nodes_return(site, nodes):
    first, *others = nodes
    restored, archive = site.machine("n1"), site.folder / "backup.tar.gz"
    first.stop()
    back_up(first.data_dir, archive, "test")
    assert "was rotated" in control(first.start().wait_until_healthy(), "rotate-secret")
    for node in nodes:
        node.stop()
    restore(archive, restored.data_dir, replace=False)
    shutil.copy(first.data_dir / "secrets.key", restored.data_dir)
    restored.raft = first.raft
    assert "If that was rotated later" in restored.init().log()
    assert "another Raft secret" not in alarms(restored)
    for node in others:
        node.run("serve")
    wait_for(lambda: "may be running every job a second time" in alarms(restored))
    restart(restored, {"cluster": {"raft": {"previous_secret": generated(first)[SECRET]}}})
    for node in others:
        wait_for(lambda node=node: "a restore or recovery has replaced" in node.log())


@pytest.mark.parametrize("next_step", ["third node", "--voter", "leave"])
def test_a_second_node_that_waits_for_a_third_stays_a_learner(site, next_step):
    first = site.machine("n1").init()
    token = first.printed_token()
    second = site.machine("n2").join(token, "--wait-for-third").wait_until_healthy()
    assert "add a third node" in control(first, "transfer --to n2")
    if next_step == "leave":
        # The request is refused until the leader has learned that n2 has caught up.
        wait_for(lambda: "the cluster now has n2" in control(first, "leave n1"))
        return
    assert second.stop() == 0
    with target() as server:
        first.request("POST", "/api/v1/jobs", json=job("tick", server.url))
        wait_for(lambda: server.arrivals)
    if next_step == "--voter":
        second.join(token, "--voter")
    else:
        site.machine("n3").join(token, "--wait-for-third").wait_until_healthy()
        assert first.voters() == {"n1"}
        second.start()
    wait_for(lambda: len(first.voters()) == len(site.machines))


def test_a_lost_first_machine_and_a_lost_setup_folder(site, nodes):
    first, second, third = nodes
    assert ["two nodes needs both" in node.log() for node in (second, third)] == [True, False]
    first.stop()
    assert "no node is running" in shell(first, f"chronos token --data-dir {first.data_dir}")
    where = f"--data-dir {second.wait_until_healthy().data_dir}"
    assert "no enabled user" in shell(second, f"chronos password absent {where}")
    second.log_in(shell(second, f"chronos password {where}").strip())
    token = shell(second, f"chronos token {where}").strip()
    site.machine("n1").join(token, "--replace").wait_until_healthy()
    wait_for(lambda: len(second.voters()) == 3)
    third.stop()
    shutil.rmtree(third.data_dir / "setup")
    for command in ("serve", "init"):
        assert third.run(command).wait() == 1
        assert "chronos join TOKEN" in third.log()
    third.join(token).wait_until_healthy()


def test_init_and_join_move_a_member_with_its_certificate(nodes):
    first, second, third = nodes
    token = first.printed_token()
    for node, command in ((first, ["init"]), (second, ["join", token]), (third, ["join", token])):
        node.stop()  # the token names only the first node's old address
        node.http, node.raft = (old.replace(".1:", ".2:") for old in (node.http, node.raft))
        arguments = ["join", first.create_token()] if node is third else command
        assert node.run(*arguments, "--address", "127.0.0.2", "--no-start").wait() == 0, node.log()
        node.run("serve").wait_until_healthy()
        assert "not logged in" in shell(node, "chronosctl job list")  # it verifies the certificate
    addresses = {node.raft for node in nodes}
    wait_for(lambda: {n["address"] for n in first.status()["nodes"] if n["voter"]} == addresses)
