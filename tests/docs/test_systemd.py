"""The systemd units start, stop and signal Chronos as the manual describes."""

import re
import subprocess

import pytest

from app.config.sections import CommandSettings
from tests.kit.manual import ROOT, directives, postrotate_commands


@pytest.mark.parametrize(
    ("unit", "command", "kill_mode"),
    [("chronos", "serve", "mixed"), ("chronos-worker", "worker", "process")],
)
def test_a_unit_has_no_options_and_a_stop_signals_only_the_main_process(unit, command, kill_mode):
    found = directives(f"{unit}.service")
    assert found["ExecStart"].split()[1:] == [command, "--config", "/etc/chronos/chronos.yaml"]
    assert found["KillMode"] == kill_mode


def test_the_worker_stops_before_the_node():
    assert "chronos.service" in directives("chronos-worker.service")["After"].split()


@pytest.mark.parametrize(
    ("address", "command"), [("node:8080", "console --url http://node:8080"), ("", "")]
)
def test_the_console_waits_for_the_address_of_the_node(tmp_path, address, command):
    if address:
        (tmp_path / "lock").write_text(address)
    script = directives("chronos-console.service")["ExecStart"].replace("$$", "$")
    script = script.replace("/opt/chronos/bin/chronos", "echo")
    script = script.replace("/var/lib/chronos", str(tmp_path))
    done = subprocess.run(["/bin/sh", "-c", script], env={}, capture_output=True, check=False)
    assert done.stdout.decode().strip() == command


def test_the_node_may_write_to_the_paths_in_the_manual():
    allowed = [path[1:] for path in directives("chronos.service")["ReadWritePaths"].split()]
    for page in ("backup-and-restore.md", "retention.md"):
        text = (ROOT / "docs/operations" / page).read_text()
        assert set(re.findall(r"/(?:mnt|srv)/[\w-]+", text)) <= set(allowed)


def test_systemd_waits_longer_than_the_node_drains():
    minutes = int(directives("chronos.service")["TimeoutStopSec"].removesuffix("min"))
    assert minutes * 60e6 > CommandSettings().drain_timeout_us


def test_log_rotation_signals_only_the_main_process():
    assert postrotate_commands() == ["systemctl reload chronos"]
    assert directives("chronos.service")["ExecReload"] == "/bin/kill -HUP $MAINPID"
