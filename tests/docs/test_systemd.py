"""The systemd units start, stop and signal Chronos as the manual describes."""

import re
import subprocess
from pathlib import Path

import pytest

from app.config.sections import CommandSettings

ROOT = Path(__file__).parents[2]


def directives(unit):
    text = (ROOT / "data/deploy/systemd" / unit).read_text().replace("\\\n", " ")
    return dict(re.findall(r"^(\w+)=(.*)$", text, re.MULTILINE))


def postrotate_commands():
    return re.findall(r"postrotate\s+(.*)", (ROOT / "docs/monitoring/logging.md").read_text())


@pytest.mark.parametrize("unit", ["chronos.service", "chronos-worker.service"])
def test_a_stop_signals_only_the_main_process(unit):
    assert directives(unit).get("KillMode") == "mixed"


SETUP = "/var/lib/chronos/setup/settings.json"
CONFIG = "/etc/chronos/chronos.yaml"
WORKER = "/var/lib/chronos-worker"


@pytest.mark.parametrize(
    ("unit", "files", "command"),
    [
        ("chronos", [CONFIG], f"serve --config {CONFIG}"),
        ("chronos", [SETUP], "serve --data-dir /var/lib/chronos"),
        ("chronos", [SETUP, CONFIG], f"serve --data-dir /var/lib/chronos --config {CONFIG}"),
        ("chronos-worker", [], f"worker --data-dir {WORKER} --commands host"),
        ("chronos-worker", [f"{WORKER}/setup/worker.json"], f"worker --data-dir {WORKER}"),
        ("chronos-console", ["/var/lib/chronos/lock"], "console --url http://node:8080"),
        ("chronos-console", [], ""),
    ],
)
def test_a_unit_uses_the_settings_that_exist(tmp_path, unit, files, command):
    for file in files:
        path = tmp_path / file.lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("node:8080")
    script = directives(f"{unit}.service")["ExecStart"].replace("$$", "$")
    script = script.replace("/opt/chronos/bin/chronos", "echo")
    script = re.sub("/var/lib|/etc", rf"{tmp_path}\g<0>", script)
    done = subprocess.run(["/bin/sh", "-c", script], env={}, capture_output=True, check=False)
    assert done.stdout.decode().replace(str(tmp_path), "").strip() == command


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
