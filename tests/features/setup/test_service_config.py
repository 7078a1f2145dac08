"""The configuration file that the node's and the worker's service share."""

from pathlib import Path

import pytest

from app.config.component_settings import command_settings
from app.config.generated import SETTINGS, write_generated
from app.config.load import load_config, worker_data_dir
from app.config.service_defaults import node_paths, unconfigured_worker_directory
from app.features.setup.protocol import SetupError
from app.features.setup.service_config import ServiceConfig
from engine.core.errors import InvalidDocument

DATA = Path("/srv/100% ${full}")
PATHS = {"cluster.data_dir": DATA, "worker.data_dir": Path("/srv/worker")}


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_SERVICE_ROOT", str(tmp_path))
    (tmp_path / "etc/chronos").mkdir(parents=True)
    return ServiceConfig.of_node()


@pytest.mark.parametrize(
    "text",
    [
        "",
        "# only a comment",
        "logging: {level: debug}",
        "# mine\ncluster:\n    # the name\n    node_id: db1  # short\n\nlogging:\n  level: debug\n",
        "cluster: {node_id: db1}\n",
        "cluster: {}\n",
        '{"cluster": {"node_id": "db1"}}',
        "{}",
    ],
)
def test_options_are_added_without_a_change_to_the_rest(file, text):
    file.path.write_text(text)
    before = load_config(file.path)
    with file.adding(PATHS):
        after = load_config(file.path)
    assert (after.cluster.data_dir, worker_data_dir(file.path)) == tuple(PATHS.values())
    assert (after.cluster.node_id, after.logging) == (before.cluster.node_id, before.logging)
    assert all(line in file.path.read_text() for line in text.splitlines() if "#" in line)
    assert not file.missing(PATHS)


@pytest.mark.parametrize(
    ("text", "message"),
    [("cluster: {data_dir: /other}", "repeat its --data-dir"), ("cluster:\n", "set it there")],
)
def test_a_file_that_contradicts_the_options_is_left_alone(file, text, message):
    file.path.write_text(text)
    with pytest.raises(SetupError, match=message), file.adding(PATHS):
        pass
    assert file.path.read_text() == text


def test_a_failed_installation_leaves_no_file(file):
    with pytest.raises(SetupError), file.adding(PATHS):
        raise SetupError("the token has expired")
    assert not file.path.exists()


def test_the_node_and_the_worker_read_their_own_settings_and_included_files(file):
    included = file.path.with_name("node.yaml")
    included.write_text("{logging: {level: error}, cluster: {node_id: db1}}")
    file.path.write_text(
        "{include: node.yaml, logging: {level: debug}, "
        "worker: {dispatcher: {commands: {modes: [host]}}}}"
    )
    node, worker = load_config(file.path), load_config(file.path, for_worker=True)
    assert (node.cluster.node_id, node.logging.level) == ("db1", "debug")
    assert worker.logging.level == "info"
    assert (node.dispatcher.commands.modes, worker.dispatcher.commands.modes) == ((), ("host",))
    assert str(included) in command_settings(node).own


@pytest.mark.parametrize("text", ["worker: 1", "worker: {include: [a]}", "worker: {include: none}"])
def test_an_invalid_section_is_reported(file, text):
    file.path.write_text(text)
    with pytest.raises(InvalidDocument):
        load_config(file.path, for_worker=True)


def test_a_unit_that_was_copied_by_hand_finds_a_node_that_is_set_up(file, tmp_path, monkeypatch):
    directory = tmp_path / "state"
    monkeypatch.setenv("CHRONOS_SERVICE_DIRECTORY", str(directory))
    assert node_paths(file.path, None) == (file.path, None)
    write_generated(directory / SETTINGS, {})
    assert node_paths(file.path, None) == (None, directory)
    file.path.write_text("logging: {level: debug}")
    assert node_paths(file.path, None) == (file.path, directory)
    file.path.write_text("cluster: {data_dir: /srv/other}")
    assert node_paths(file.path, None) == (file.path, None)


@pytest.mark.parametrize("name", ["workers", "Worker", "wroker"])
def test_a_unit_that_was_copied_by_hand_refuses_a_misspelled_section(file, monkeypatch, name):
    monkeypatch.setenv("CHRONOS_SERVICE_DIRECTORY", "/srv/worker")
    file.path.write_text("logging: {level: debug}")
    assert unconfigured_worker_directory(file.path) == Path("/srv/worker")
    file.path.write_text(f"{name}: {{dispatcher: {{commands: {{modes: [sandbox]}}}}}}")
    with pytest.raises(InvalidDocument, match=name):
        unconfigured_worker_directory(file.path)


def test_a_worker_does_not_share_a_private_file(file):
    assert ServiceConfig.of_worker().path == file.path
    file.path.touch(0o640)
    assert ServiceConfig.of_worker().path.name == "worker.yaml"
