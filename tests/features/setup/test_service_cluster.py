"""`chronos init --service` and `chronos join --service`, under a stand-in for systemd."""

# ruff: noqa: F811  # a fixture is imported

import json
import re

import pytest

from tests.kit.cluster import free_ports, wait_for
from tests.kit.features.setup import (
    addresses,
    new_host,  # noqa: F401
    verify_units,
)

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]


def user_of_command(host, label, **fields):
    command = {"run": "id -un", "labels": {"host": label}, **fields}
    job = {
        "name": label,
        "schedule": "@yearly",
        "dispatch": {"type": "command", "command": command},
    }
    host.output("chronosctl apply -f -", json.dumps(job))
    host.output(f"chronosctl job run {label} --wait 60s")
    return host.output(f"chronosctl run logs {label} 2>/dev/null").strip()


def test_three_servers_get_a_node_and_a_worker_that_survive_a_reboot(new_host):
    hosts = {name: new_host() for name in ("web1", "web2", "web3")}
    first, command, lines = hosts["web1"], "chronos init", {}
    for name, host in hosts.items():
        lines[name] = f"{command} --service --worker --users '*' --node-id {name} {addresses()}"
        output = host.output(lines[name])
        if host is first:
            command = re.search(r"chronos join node\.\S+ --wait-for-third", output)[0]
            assert f"{command} --service --worker --users '*'\n" in output
        password = (first.root / "var/lib/chronos/admin-password").read_text()
        host.output("chronosctl login --user admin", password)
        assert name in host.output("chronosctl cluster worker list")
    verify_units(first)
    assert "chronos join" not in first.journal()
    assert (first.root / "var/lib/chronos/setup/ca.key").owner() == "bin"

    for name, host in hosts.items():
        before = host.pid("chronos"), host.pid("chronos-worker")
        assert "running at https://" in host.output(f"cd var && {lines[name]}")
        assert (host.pid("chronos"), host.pid("chronos-worker")) == before
    for name in ("web1", "web2"):
        worker = hosts[name].pid("chronos-worker")
        hosts[name].output(f"systemctl stop chronos && {lines[name]}")
        assert hosts[name].pid("chronos-worker") == worker

    hosts["web3"].power_off()
    hosts["web3"].boot()
    assert user_of_command(first, "web3", user="daemon") == "daemon"


def test_options_change_and_a_refused_change_leaves_the_service_running(new_host):
    node, worker = new_host(), new_host()
    init = f"chronos init --service {addresses()} --data-dir '100% $full'"
    join = re.search(r"chronos join worker\..*", node.output(init))[0] + " --name db1"
    verify_units(node)
    worker.output(join)
    worker.output(
        "chronosctl login -u admin", (node.root / "100% $full/admin-password").read_text()
    )
    assert user_of_command(worker, "db1") == "bin"
    worker.output(f"{join} --users daemon")
    worker.output(join)
    assert user_of_command(worker, "db1", user="daemon") == "daemon"

    assert "repeat its --data-dir" in node.run(f"cd var && {init}").stdout
    assert "cannot connect" in node.run(f"{init} --http 0.0.0.0:{free_ports(1)[0]}").stdout
    wait_for(lambda: worker.run("chronosctl job list").returncode == 0)
    assert "chronos-worker.service" in node.output(f"{init} --worker")

    # Another key could not take over the worker's commands.
    file = node.root / "var/lib/chronos-worker/setup/worker.json"
    key = json.loads(file.read_text())["api_key"]
    node.output(f"{init} --worker --users daemon")
    assert json.loads(file.read_text())["api_key"] == key


def test_a_service_that_cannot_start_is_reported(new_host):
    host, init = new_host(), f"chronos init --service {addresses()} --config node.yaml"
    result = host.run(f"echo {{}} > node.yaml; chmod 600 node.yaml; {init}")
    assert (result.returncode, "journalctl -u chronos" in result.stdout) == (1, True)
    assert "chronos join node." in host.output(f"chmod 644 node.yaml; {init}")


def test_a_private_configuration_file_stays_hidden_from_the_worker(new_host):
    host = new_host()
    host.output("mkdir etc/chronos; cd etc/chronos; echo '# mine' > chronos.yaml")
    host.output("chown bin etc/chronos/chronos.yaml; chmod 600 etc/chronos/chronos.yaml")
    flags = "--worker --node-id db1 --config etc/chronos/chronos.yaml"
    host.output(f"chronos init --service {addresses()} {flags}")
    text = (host.root / "etc/chronos/chronos.yaml").read_text()
    assert text == f'# mine\ncluster:\n  data_dir: "{host.root}/var/lib/chronos"\n'
    assert "worker.yaml" in host.output(f"cat {host.units}/chronos-worker.service.d/*")
