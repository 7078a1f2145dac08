"""Writes a machine's crontabs, and adopts them."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from app.config.machine import boot_id
from app.features.imports.adoption import cli as cron_cli
from app.features.imports.adoption import switch as cron_switch
from engine.core.version import VERSION
from tests.kit.fixtures.cli import Run


@pytest.fixture
def adopt(run, tmp_path, monkeypatch):
    monkeypatch.setattr(cron_switch, "_now_s", lambda: 10)
    monkeypatch.setattr(cron_switch.signal, "signal", lambda *_: None)
    write(tmp_path / "etc/crontab", "0 3 * * * www-data /srv/digest\n")
    running = write(tmp_path / "running", "")
    own_host = cron_cli.local_host

    def adopt(*options, users=("*",), stop=f"rm {running}"):
        def register(client, host):
            machine = {"users": users, "modes": ["host"], "boot_id": boot_id()}
            worker = {"session": "s", "labels": {"host": "web1"}, "machine": machine}
            worker["version"] = VERSION
            client.request("PUT", "/api/v1/workers/web1", document=worker)
            return own_host(client, host)

        monkeypatch.setattr(cron_cli, "local_host", register)
        commands = ("--stop-command", stop, "--start-command", f"touch {running}")
        result = run("cron", "adopt", "--root", str(tmp_path), "--yes", *commands, *options)
        is_adopted = result.exit_code == 0
        assert {job["enabled"] for job in jobs(run)} <= {is_adopted}
        assert running.exists() is not is_adopted
        return result.output

    return adopt


def jobs(run: Run) -> list[Any]:
    return json.loads(run("job", "list", "-o", "json").stdout)


def write(path: Path, text: str, mode: int = 0o644) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)
    return path
