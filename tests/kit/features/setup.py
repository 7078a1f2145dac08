"""Commands and hosts for setting up and maintaining a cluster."""

import json
import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.kit.cluster import PATIENCE_S, free_ports
from tests.kit.programs import require_program, require_root
from tests.kit.servers.systemctl import systemd_host


def shell(machine, line):
    """Run a command line as a machine's user, and return its output."""
    variables = {
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        "XDG_CONFIG_HOME": str(machine.home / "config"),
        "XDG_DATA_HOME": str(machine.home / "share"),
        "CHRONOS_URL": machine.url,
    }
    result = subprocess.run(
        ["sh", "-c", line],
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    return result.stdout + result.stderr


ROTATION = "/api/v1/cluster/secret/rotation"


def control(node, arguments):
    login = f"chronosctl login {node.url} --user admin < {node.data_dir}/admin-password"
    return shell(node, f"{login} && chronosctl cluster {arguments}")


def generated(node):
    return json.loads((node.data_dir / "setup/settings.json").read_text())


def restart(node, settings):
    node.stop()
    (node.home / "node.yaml").write_text(json.dumps(settings))
    node.run("serve", "--config", str(node.home / "node.yaml")).wait_until_healthy()


@pytest.fixture
def new_host():
    require_root()
    require_program("systemd-analyze", "systemd")
    with ExitStack() as stack:
        yield lambda: stack.enter_context(systemd_host("bin"))


def addresses():
    return "--http 127.0.0.1:{} --raft 127.0.0.1:{}".format(*free_ports(2))


def verify_units(host):
    assert host.output(f"systemd-analyze verify {host.units}/*.service") == ""
