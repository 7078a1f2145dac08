"""`chronos init` changes nothing if it cannot install a service, or would hide a cluster."""

import os
import shutil

import pytest
from typer.testing import CliRunner

from app.cli.serve import app
from app.cli.session import refuse
from tests.kit.cluster import free_ports
from tests.kit.servers.systemctl import systemd_host


@pytest.fixture
def host(monkeypatch):
    with systemd_host() as host, monkeypatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("CHRONOS_")]:
            patch.delenv(name)
        for name, value in host.environment.items():
            patch.setenv(name, value)
        patch.setattr(os, "geteuid", lambda: 0)
        patch.chdir(host.root)
        yield host


@pytest.fixture
def init(host):
    line = "init --http 127.0.0.1:{} --raft 127.0.0.1:{} ".format(*free_ports(2))
    return lambda flags: CliRunner().invoke(app, line + flags)


@pytest.fixture
def refusal(host, init):
    def refuse(flags):
        before = set(host.root.rglob("*"))
        result = init(flags)
        assert (result.exit_code, set(host.root.rglob("*"))) == (1, before)
        return result.output

    return refuse


def test_a_service_needs_root_and_systemd(host, refusal):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "geteuid", lambda: 1000)
        assert "sudo" in refusal("--service")
    host.state.rmdir()
    assert "process manager" in refusal("--service")


def test_unusable_options(refusal, monkeypatch):
    assert "--service and --worker" in refusal("--worker")
    assert "--service and --worker" in refusal("--service --users root")
    assert "--no-start" in refusal("--service --no-start")
    assert "has other files" in refusal("--service --data-dir var")
    monkeypatch.setenv("CHRONOS_LOGGING__LEVEL", "debug")
    assert "does not inherit CHRONOS_LOGGING__LEVEL" in refusal("--service")


def test_init_from_another_directory(host, init, refusal, monkeypatch):
    assert init("--no-start --data-dir data/var/chronos-1").exit_code == 0
    (saved,) = host.root.glob("config/chronos/authorities/*")
    authority = saved.read_text()
    os.chdir("var")
    with monkeypatch.context() as patch:
        patch.setattr("app.features.setup.node_setup.allow_interrupt", refuse)
        for flag in ("--no-start", "--service"):
            assert f"--data-dir {host.root}/data/var/chronos-1" in refusal(flag)

    assert "warning: creating an empty cluster" in init("--no-start").output
    assert "warning" not in init("--no-start").output
    assert authority in saved.read_text()
    shutil.rmtree(host.root / "share")
    assert init("--no-start").exit_code == 0


def test_init_without_a_start_says_how_to_trust_its_ca(init):
    assert "chronosctl cluster trust https://" in init("--no-start").stderr
