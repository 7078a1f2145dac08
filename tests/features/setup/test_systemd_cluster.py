"""The services under a real systemd: installation, reboots, settings, backups and upgrades."""

import json
import re
import secrets
import time

import pytest

from engine.core.version import VERSION
from tests.kit.cluster import PATIENCE_S, ROOT, wait_for
from tests.kit.installation import uv
from tests.kit.servers import systemd

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]

UNITS = ("chronos.service", "chronos-worker.service")
CONFIG = "/etc/chronos/chronos.yaml"
FLAGS = "--service --worker --users '*'"
BACKUP = json.dumps({"kind": "backup", "name": "night", "place": "/mnt/backups/chronos"})
POLL_PAUSE_S = 2.2
PREVIEW = "chronosctl apply --dry-run -f -"
PERMIT_BACKUPS = "chronosctl cluster settings set cluster.backup_folders=/mnt/backups --restart"


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """The folders that all machines share, by their path on a machine."""
    systemd.require_containers()
    folders = {
        path: tmp_path_factory.mktemp("shared") for path in (systemd.LIBRARIES, systemd.WHEELS)
    }
    for folder in folders.values():
        folder.chmod(0o755)
    systemd.install_libraries(folders[systemd.LIBRARIES])
    return folders


def build_wheel(shared, source, version):
    uv("build", "--wheel", "--out-dir", shared[systemd.WHEELS], source)
    return next(shared[systemd.WHEELS].glob(f"*-{version}-*.whl"))


@pytest.fixture(scope="module")
def wheel(shared):
    return build_wheel(shared, ROOT, VERSION)


def poll(condition):
    """Wait for a condition that starts `chronosctl`, which is too expensive to do without pause."""
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, f"not within {PATIENCE_S} s: {condition}"
        time.sleep(POLL_PAUSE_S)


def log_in(machine):
    machine.output("chronosctl login --user admin < /var/lib/chronos/admin-password")


def run_command(machine, worker, script, flags="--wait 60s", **fields):
    """Start a command on a worker, and return its log."""
    command = {"run": script, "labels": {"host": worker}, **fields}
    job = {
        "name": "try",
        "schedule": "@yearly",
        "dispatch": {"type": "command", "command": command},
    }
    machine.output("chronosctl apply -f -", json.dumps(job))
    machine.output(f"chronosctl job run try {flags}")
    return machine.run("chronosctl run logs try 2>/dev/null").stdout.strip()


class Counter:
    """A command that prints the next number every second, until `finish` is called."""

    SCRIPT = """echo start >> starts; n=0
until [ -e finish ]; do n=$((n + 1)); echo $n; echo $n >> numbers; sleep 1; done"""

    def __init__(self, client, machine):
        self._client, self._name = client, f"count-{secrets.token_hex(4)}"
        self._folder = machine.root / "srv" / self._name
        self._folder.mkdir()
        self._folder.chmod(0o777)
        job = {"name": self._name, "schedule": "@yearly", "host": machine.name}
        job["command"] = f"cd /srv/{self._name}; {self.SCRIPT}"
        client.output("chronosctl apply -f -", json.dumps(job))
        client.output(f"chronosctl job run {self._name}")
        wait_for((self._folder / "numbers").exists)

    def numbers(self):
        return (self._folder / "numbers").read_text()

    def wait_for_progress(self):
        before = self.numbers()
        wait_for(lambda: self.numbers() != before)

    def runs(self):
        return self._client.output(f"chronosctl run list --job {self._name} -o json")

    def finish(self):
        """End the command, and check that it ran once and has its whole log."""
        self.wait_for_progress()
        (self._folder / "finish").touch()
        poll(lambda: '"success"' in self.runs())
        assert (self._folder / "starts").read_text() == "start\n"
        log = f"chronosctl run logs {self._name} 2>/dev/null"
        poll(lambda: self._client.run(log).stdout == self.numbers())

    def finish_second_attempt(self):
        """End the command once it has started again, and return its run with both attempts."""
        wait_for(lambda: (self._folder / "starts").read_text() == "start\n" * 2)
        (self._folder / "finish").touch()
        poll(lambda: '"success"' in self.runs())
        (run,) = json.loads(self.runs())
        return self._client.output(f"chronosctl run show {run['id']} -o json")


def wait_until_healthy(machine):
    """Wait until the machine's node serves requests, or asks for a login."""
    script = "chronosctl job list 2>&1 || true"
    poll(lambda: not re.search("no node answers|NO_LEADER|NOT_READY", machine.output(script)))


def has_shipped_units(machine):
    folders = machine.root / "etc/systemd/system", ROOT / "data/deploy/systemd"
    return all(len({(folder / unit).read_text() for folder in folders}) == 1 for unit in UNITS)


def main_pids(machine):
    return machine.output(f"systemctl show --property MainPID {' '.join(UNITS)}")


def wait_for_backup(machine):
    def is_verified():
        status = machine.output("chronosctl cluster backup status -o json")
        assert "failing" not in status, status
        return re.search(r'"checked_at": "', status)

    poll(is_verified)


def test_a_server_is_installed_rebooted_and_backed_up(shared, wheel, tmp_path):
    with systemd.machines(tmp_path, shared) as boot:
        server = boot("db1")
        server.install(wheel)
        server.output(f"chronos init {FLAGS}")
        assert has_shipped_units(server)
        assert not (server.root / "etc/systemd/system/chronos.service.d").exists()
        before = main_pids(server)
        server.output(f"chronos init {FLAGS}")
        assert main_pids(server) == before
        log_in(server)
        assert run_command(server, "db1", "id -un", user="daemon") == "daemon"

        counter = Counter(server, server)
        for _ in range(2):
            server.output("systemctl restart chronos-worker")
            counter.wait_for_progress()
        counter.finish()

        counter = Counter(server, server)
        server.reboot()
        shutdown = server.output("journalctl --boot=-1 --output=cat _PID=1")
        assert shutdown.index("Stopped chronos-worker") < shutdown.index("Stopping chronos.service")
        assert "Failed with result" not in shutdown
        wait_until_healthy(server)
        assert "its machine was shut down" in counter.finish_second_attempt()
        assert run_command(server, "db1", "echo back") == "back"

        # The directory is newer than the node's sandbox.
        server.output("install -d -o chronos /mnt/backups")
        assert "db1 may not write to" in server.run(PREVIEW, BACKUP).stdout
        server.output(PERMIT_BACKUPS)
        assert "warning" not in server.output("chronosctl apply -f -", BACKUP)
        wait_for_backup(server)


def test_units_that_are_copied_by_hand_work_as_those_of_earlier_releases(shared, wheel, tmp_path):
    with systemd.machines(tmp_path, shared) as boot:
        server = boot("db1")
        server.install(wheel)
        settings = json.dumps({"cluster": {"data_dir": "/var/lib/chronos"}})
        server.output(f"useradd --system chronos; mkdir /etc/chronos; cat > {CONFIG}", settings)
        for unit in UNITS:
            text = (ROOT / "data/deploy/systemd" / unit).read_text()
            server.output(f"cat > /etc/systemd/system/{unit}", text)
            server.output(f"systemctl enable --now {unit}")
        wait_until_healthy(server)
        assert run_command(server, "db1", "id -un") == "chronos"

        # With this mode, systemd would kill the command without letting it clean up.
        folder = "/etc/systemd/system/chronos-worker.service.d"
        drop_in = f"""[Service]
User=root
KillMode=mixed
ExecStart=
ExecStart=/opt/chronos/bin/chronos worker --config {CONFIG} --grace 0s
"""
        server.output(f"mkdir {folder}; cat > {folder}/override.conf", drop_in)
        server.output("systemctl daemon-reload; systemctl restart chronos-worker")
        script = "trap 'touch /srv/cleaned; exit 1' TERM; touch /srv/started; sleep 600 & wait"
        run_command(server, "db1", script, flags="")
        wait_for((server.root / "srv/started").exists)
        server.output("systemctl stop chronos-worker")
        assert (server.root / "srv/cleaned").exists()
