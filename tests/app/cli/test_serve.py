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


def chronos(*given: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "app.cli.serve", *given]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


def forked_chronos(*given: str) -> tuple[int, str]:
    """The exit status and the output of `chronos`, without importing the node again."""
    with tempfile.NamedTemporaryFile() as log:
        status = Node.forks.start("app.cli.serve", given, log).wait(PATIENCE_S)
        return status, log.read().decode()


def test_flags_alone_mean_serve() -> None:
    assert arguments(["--data-dir", "d"]) == ["serve", "--data-dir", "d"]
    assert arguments(["serve", "--raft", "a:1"]) == ["serve", "--raft", "a:1"]
    assert arguments(["--help"]) == ["--help"]


def test_the_checked_in_api_document_is_current() -> None:
    kept = OPENAPI.read_text(encoding="utf-8")
    assert kept == openapi_text(), "run: chronos openapi --output docs/reference/openapi.json"


def test_every_operation_says_what_it_does_and_every_reference_leads_somewhere() -> None:
    document = json.loads(OPENAPI.read_text(encoding="utf-8"))
    assert document["openapi"].startswith("3.1")
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            assert operation["description"], (method, path)
    names = set(document["components"]["schemas"])

    def references(value: Any) -> set[str]:
        if isinstance(value, dict):
            own = {value["$ref"].rpartition("/")[2]} if "$ref" in value else set()
            return own.union(*map(references, value.values()))
        return set().union(*map(references, value)) if isinstance(value, list) else set()

    assert references(document) <= names


@pytest.mark.slow
@pytest.mark.parametrize("taken", ["--http", "--raft"])
def test_a_node_whose_port_is_taken_says_which_and_ends(tmp_path: Path, taken: str) -> None:
    http, raft = free_ports(2)
    with socket.create_server(("127.0.0.1", 0)) as other:
        address = f"127.0.0.1:{other.getsockname()[1]}"
        flags = {"--http": f"127.0.0.1:{http}", "--raft": f"127.0.0.1:{raft}", taken: address}
        given = [word for flag in flags.items() for word in flag]
        status, output = forked_chronos("serve", "--data-dir", str(tmp_path / "data"), *given)
    assert status == 1
    assert len(output.splitlines()) == 1
    assert address in output
    assert taken in output


def test_a_node_that_cannot_keep_its_data_says_so_and_ends(tmp_path: Path) -> None:
    (tmp_path / "data").write_text("a file")
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    done = chronos("--data-dir", str(tmp_path / "data"), "--http", http, "--raft", raft)
    assert done.returncode == 1
    assert done.stderr == f"chronos: cluster.data_dir {tmp_path / 'data'} is a file\n"


@pytest.mark.slow
def test_a_file_that_cannot_be_written_is_named_in_one_line(tmp_path: Path) -> None:
    (tmp_path / "taken").write_text("a file")
    within = str(tmp_path / "taken" / "new")
    settings = tmp_path / "chronos.yaml"
    settings.write_text(f"logging: {{output: {within}}}")
    for given in (
        ("serve", "--config", str(settings)),
        ("openapi", "--output", within),
        ("restore", within, "--data-dir", str(tmp_path / "data")),
    ):
        status, output = forked_chronos(*given)
        assert status == 1, given
        assert len(output.splitlines()) == 1, output
        assert str(tmp_path / "taken") in output
        assert "Errno" not in output


def test_a_checked_configuration_is_printed_without_its_secrets(tmp_path: Path) -> None:
    path = tmp_path / "chronos.yaml"
    path.write_text("cluster: {raft: {secret: 0123456789abcdef0123}}\n", encoding="utf-8")
    done = chronos("check-config", "--config", str(path), "--http", "127.0.0.1:9")
    assert done.returncode == 0, done.stderr
    printed = yaml.safe_load(done.stdout)
    assert printed["cluster"]["raft"]["secret"] == "***"
    assert printed["server"]["http"]["address"] == "127.0.0.1:9"
    assert "0123456789abcdef" not in done.stdout


def test_what_is_printed_can_be_read_again(tmp_path: Path) -> None:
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
def test_wrong_settings_end_with_2_and_a_name(given: tuple[str, ...], word: str) -> None:
    status, output = forked_chronos(*given)
    assert status == 2
    assert word in output
    assert "Traceback" not in output
