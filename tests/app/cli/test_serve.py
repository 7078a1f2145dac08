from __future__ import annotations

import json
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import pytest
import yaml

from app.cli.serve import arguments, displayable_settings, openapi_text
from app.config.load import load_config
from tests.kit.cluster import PATIENCE_S, Node, free_ports

ROOT = Path(__file__).parents[3]
OPENAPI = ROOT / "docs" / "reference" / "openapi.json"


def chronos(*args: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "app.cli.serve", *args]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


def forked_chronos(*args: str) -> tuple[int, str]:
    """Run `chronos` in a fork to avoid imports, and return its exit status and output."""
    with tempfile.NamedTemporaryFile() as log:
        status = Node.forks.start("app.cli.serve", args, log).wait(PATIENCE_S)
        return status, log.read().decode()


def test_flags_without_a_command_default_to_serve() -> None:
    assert arguments(["--data-dir", "d"]) == ["serve", "--data-dir", "d"]
    assert arguments(["serve", "--raft", "a:1"]) == ["serve", "--raft", "a:1"]
    assert arguments(["--help"]) == ["--help"]


@pytest.mark.convention
def test_the_checked_in_api_document_is_current() -> None:
    checked_in = OPENAPI.read_text(encoding="utf-8")
    assert checked_in == openapi_text(), "run: make generate"


def test_every_operation_has_a_description_and_every_ref_resolves() -> None:
    document = json.loads(OPENAPI.read_text(encoding="utf-8"))
    assert document["openapi"].startswith("3.1")
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            assert operation["description"], (method, path)
    names = {*document["components"]["schemas"], *document["components"]["responses"]}

    def references(value: Any) -> set[str]:
        if isinstance(value, dict):
            direct = {value["$ref"].rpartition("/")[2]} if "$ref" in value else set()
            return direct.union(*map(references, value.values()))
        return set().union(*map(references, value)) if isinstance(value, list) else set()

    assert references(document) <= names


@pytest.mark.slow
@pytest.mark.parametrize("taken", ["--http", "--raft"])
def test_node_exits_and_names_the_port_that_is_in_use(tmp_path: Path, taken: str) -> None:
    http, raft = free_ports(2)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address = f"127.0.0.1:{listener.getsockname()[1]}"
        flags = {"--http": f"127.0.0.1:{http}", "--raft": f"127.0.0.1:{raft}", taken: address}
        args = [arg for flag in flags.items() for arg in flag]
        status, output = forked_chronos("serve", "--data-dir", str(tmp_path / "data"), *args)
    assert status == 1
    assert len(output.splitlines()) == 1
    assert address in output
    assert taken in output


@pytest.mark.slow
def test_node_exits_when_its_data_directory_is_unusable(tmp_path: Path) -> None:
    (tmp_path / "data").write_text("a file")
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    done = chronos("--data-dir", str(tmp_path / "data"), "--http", http, "--raft", raft)
    assert done.returncode == 1
    assert done.stderr == f"chronos: cluster.data_dir {tmp_path / 'data'} is a file\n"


@pytest.mark.slow
def test_unwritable_file_is_reported_in_one_line(tmp_path: Path) -> None:
    (tmp_path / "taken").write_text("a file")
    within = str(tmp_path / "taken" / "new")
    settings = tmp_path / "chronos.yaml"
    settings.write_text(f"logging: {{output: {within}}}")
    for args in (
        ("serve", "--config", str(settings)),
        ("openapi", "--output", within),
        ("restore", within, "--data-dir", str(tmp_path / "data")),
    ):
        status, output = forked_chronos(*args)
        assert status == 1, args
        assert len(output.splitlines()) == 1, output
        assert str(tmp_path / "taken") in output
        assert "Errno" not in output


@pytest.mark.slow
def test_a_checked_configuration_is_printed_without_its_secrets(tmp_path: Path) -> None:
    path = tmp_path / "chronos.yaml"
    path.write_text("cluster: {raft: {secret: 0123456789abcdef0123}}\n", encoding="utf-8")
    done = chronos("check-config", "--config", str(path), "--http", "127.0.0.1:9")
    assert done.returncode == 0, done.stderr
    printed = yaml.safe_load(done.stdout)
    assert printed["cluster"]["raft"]["secret"] == "***"
    assert printed["server"]["http"]["address"] == "127.0.0.1:9"
    assert "0123456789abcdef" not in done.stdout


@pytest.mark.parametrize(
    ("section", "displayed"),
    [
        ({"headers": None}, {"headers": None}),
        ({"headers": ["X-Key: hunter2"]}, {"headers": "***"}),
        ({"endpoint": None, "proxy": None}, {"endpoint": None, "proxy": None}),
        ({"endpoint": ["http://a:hunter2@b"]}, {"endpoint": ["http://***@b"]}),
        ({"proxy": {"key": "hunter2", "port": 1}}, {"proxy": {"key": "***", "port": 1}}),
        ({"timeout_us": None}, {"timeout": None}),
        ({"offset_us": -1, "contact_us": "a"}, {"offset_us": -1, "contact_us": "a"}),
    ],
)
def test_extension_settings_of_any_type_are_displayed(section: Any, displayed: Any) -> None:
    assert displayable_settings({"notes": section}) == {"notes": displayed}


def test_printed_configuration_can_be_loaded_again(tmp_path: Path) -> None:
    path = tmp_path / "chronos.yaml"
    config = load_config()
    path.write_text(
        yaml.safe_dump(displayable_settings(config.model_dump(mode="json"))), encoding="utf-8"
    )
    assert load_config(path).model_dump() == config.model_dump()


@pytest.mark.parametrize(
    ("given", "word"),
    [
        (("--raft", "0.0.0.0:7000"), "cluster.raft.secret"),
        (("--http", "nowhere"), "server.http.address"),
        (("serve", "--node-id", "a b"), "cluster.node_id"),
        (("--config", "/nothing.yaml"), "/nothing.yaml"),
        (("--peer", "x"), "cluster.raft.peers"),
        (("--colour", "red"), "--colour"),
        (("dance",), "dance"),
    ],
)
def test_invalid_setting_exits_with_2_and_is_named(given: tuple[str, ...], word: str) -> None:
    status, output = forked_chronos(*given)
    assert status == 2
    assert word in output
    assert "Traceback" not in output
