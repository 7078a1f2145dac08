"""Chronos on conda-forge's newest Python with the newest libraries, with and without Linux."""

import json
import os
import shutil
import subprocess
from types import SimpleNamespace

import pytest

from tests.kit.certificates import Authority
from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Node, free_ports, wait_for
from tests.kit.commands import is_running
from tests.kit.console import idle
from tests.kit.installation import uv
from tests.kit.receiver import receiver
from tests.kit.servers.conda import program

pytestmark = pytest.mark.external


@pytest.fixture(scope="module")
def environment(tmp_path_factory):
    folder = tmp_path_factory.mktemp("conda") / "env"
    uv("venv", "--python", program("python", "python", alone=False), folder)
    package = ("--reinstall-package", "chronos-cron", f"{ROOT}[console]", f"{ROOT}[node]")
    uv("--no-config", "pip", "install", "--python", folder, *package)
    return folder


def hide_linux(environment):
    """Apply `posix_only.py` to every process, including shims, which start without `site`."""
    (packages,) = environment.glob("lib/python*/site-packages")
    shutil.copy(ROOT / "tests/kit/posix_only.py", packages)
    (packages / "posix_only.pth").write_text("import posix_only\n")
    first_module = packages / "chronos_cron/engine/core/system/libc.py"  # of the fork server
    source = first_module.read_text()
    first_module.unlink()  # it is a hard link into the installer's cache
    load = f"import sys; sys.path.append({str(packages)!r}); import posix_only\n"
    first_module.write_text(source + load)


@pytest.fixture(scope="module", params=["linux", "posix"])
def chronos(request, environment, tmp_path_factory):
    """The console with its embedded node, which may run commands."""
    if request.param == "posix":
        hide_linux(environment)
    folder = tmp_path_factory.mktemp(request.param)
    authority = Authority(folder / "certificates")
    console, http, raft = (f"127.0.0.1:{port}" for port in free_ports(3))
    variables = {name: value for name, value in os.environ.items() if "CHRONOS" not in name}
    variables |= {
        "XDG_DATA_HOME": str(folder / "share"),
        "CHRONOS_SERVER__HTTP__ADDRESS": http,
        "CHRONOS_CLUSTER__RAFT__ADDRESS": raft,
        "CHRONOS_DISPATCHER__HTTP__CA_FILE": str(authority.file),
    }
    command = [environment / "bin/chronos", "console", "--http", console, "--commands", "host"]
    log_file = folder / "console.log"
    with log_file.open("wb") as log:
        process = subprocess.Popen(command, cwd=folder, env=variables, stdout=log, stderr=log)
    node = Node("chronos-1", folder / "share/chronos/chronos-1", http, raft)

    def has_started():
        assert process.poll() is None, log_file.read_text()
        assert "the node exited" not in log_file.read_text(), node.log()
        return node.healthy()

    try:
        wait_for(has_started)
        yield SimpleNamespace(node=node, console=f"http://{console}", tls=authority.issue("site"))
        assert node.status()["alarms"] == []
    finally:
        process.terminate()
        process.wait(PATIENCE_S)


def run_job(node, name, **fields):
    document = {"name": name, "schedule": "@yearly", "retry_policy": {"max_attempts": 1}} | fields
    job = node.request("POST", "/api/v1/jobs", json=document)
    return node.request("POST", f"/api/v1/jobs/{job['id']}/trigger", params={"wait": "60s"})


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_a_job_reaches_its_target(chronos, scheme):
    with receiver(tls=chronos.tls if scheme == "https" else None) as (host, received):
        webhook = {"url": f"{scheme}://{host}/", "method": "POST", "body": "hello"}
        run = run_job(chronos.node, scheme, webhook=webhook)
    assert (run["status"], [body for *_, body in received]) == ("success", [b"hello"]), run


def test_a_slack_channel_receives_a_message(chronos):
    with receiver(tls=chronos.tls) as (host, received):
        channel = {"name": "ops", "address": f"slack+https://{host}/hook"}
        chronos.node.request("POST", "/api/v1/channels/-/test", json={"channel": channel})
    assert ["text" in json.loads(body) for *_, body in received] == [True]


def test_a_command_does_not_outlive_its_timeout(chronos, tmp_path):
    line = """timeout 600 sh -c 'trap "" TERM; echo $$ > pid; exec sleep 600'; true"""
    dispatch = {"type": "command", "command": {"run": line, "directory": str(tmp_path)}}
    run = run_job(chronos.node, "slow", dispatch=dispatch, timeout="3s")
    assert run["error"].endswith("it was terminated"), run
    assert not is_running(tmp_path / "pid")


def test_sql_runs_in_its_sandbox(chronos):
    result = chronos.node.request("POST", "/api/v1/sql", json={"sql": "SELECT 6 * 7"})
    assert result["rows"] == [[42]]


def test_an_expression_is_refused_only_if_its_library_is_not_available(chronos, environment):
    step = {"type": "condition", "config": {"expression": "1 < 2"}}
    workflow = {"name": "check", "nodes": {"a": step}}
    response = HTTP.post(f"{chronos.node.url}/api/v1/workflows", json=workflow, timeout=PATIENCE_S)
    if any(environment.glob("lib/python*/site-packages/cel_expr_python")):
        assert response.status_code == 201, response.text
    else:
        assert (response.status_code, "Python 3.14" in response.text) == (400, True), response.text


def test_the_console_shows_the_node(chronos, page):
    page.goto(f"{chronos.console}/cluster")
    page.get_by_test_id("stMain").get_by_text("chronos-1").first.wait_for()
    idle(page)
    assert page.get_by_test_id("stException").all_inner_texts() == []
