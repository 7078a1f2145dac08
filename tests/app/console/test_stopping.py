"""The console and its embedded node stop while a browser follows their changes."""

import os
import signal
import subprocess
import sys

import httpx
import pytest

from app.console.changes import PATH
from app.console.embedded import is_healthy_node
from tests.kit.cluster import PATIENCE_S, ROOT, free_ports, wait_for

pytestmark = pytest.mark.slow


def is_up(browser):
    try:
        return browser.get("/_stcore/health").is_success
    except httpx.HTTPError:
        return False


@pytest.mark.parametrize(
    ("send", "number"),
    [(os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM)],
    ids=["ctrl-c", "sigterm"],
)
def test_a_signal_stops_the_console_and_its_node(send, number, tmp_path):
    console, http, raft = (f"127.0.0.1:{port}" for port in free_ports(3))
    settings = {"CHRONOS_SERVER__HTTP__ADDRESS": http, "CHRONOS_CLUSTER__RAFT__ADDRESS": raft}
    command = [sys.executable, "-m", "app", "console", "--http", console, "--data-dir", tmp_path]
    log_file = tmp_path / "console.log"
    with log_file.open("wb") as log:
        process = subprocess.Popen(
            command, cwd=ROOT, env=os.environ | settings, stdout=log, stderr=log, process_group=0
        )
    try:
        with httpx.Client(base_url=f"http://{console}", trust_env=False, timeout=60) as browser:
            wait_for(lambda: is_up(browser) and is_healthy_node(http), what=f"{log_file}")
            with browser.stream("GET", PATH) as stream:
                lines = stream.iter_lines()
                assert next(lines).startswith("retry:")
                send(process.pid, number)
                process.wait(PATIENCE_S)
    finally:
        process.kill()
        process.wait()
    assert not is_healthy_node(http)
    output = log_file.read_text()
    assert "Traceback" not in output
    assert "the node exited" not in output
