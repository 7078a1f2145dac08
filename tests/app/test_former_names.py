"""Tests that renamed commands, options and settings also work under their former names."""

from inspect import unwrap
from unittest.mock import MagicMock

import pytest
import yaml
from typer.main import get_command
from typer.testing import CliRunner

from app.cli.main import app as chronosctl
from app.cli.serve import app as chronos
from app.cli.serve import displayable_settings
from app.config.load import load_config
from engine.core.errors import InvalidDocument


def command(words):
    found = get_command(chronosctl)
    for word in words.split():
        found = found.get_command(None, word)
    return found


@pytest.mark.parametrize(
    ("former", "current"),
    [
        ("watch", "job heartbeat"),
        ("calendar", "run heatmap"),
        ("job trigger", "job run"),
        ("events", "event tail"),
        ("studio turn", "studio convert"),
    ],
)
def test_a_former_command_is_a_hidden_alias(former, current):
    old, new = command(former), command(current)
    assert (old.hidden, new.hidden) == (True, False)
    assert unwrap(old.callback) is unwrap(new.callback)


def test_depot_is_a_hidden_alias_of_cold_storage():
    old, new = command("depot"), command("cluster cold-storage")
    assert (old.hidden, new.hidden) == (True, False)
    assert old.commands.keys() == new.commands.keys()


@pytest.mark.parametrize(
    ("options", "expected"), [("", 1.2), ("--may-take 2", 2), ("--max-slowdown 0", 0)]
)
def test_a_canary_accepts_its_slowdown_under_either_name(options, expected, monkeypatch):
    connected = MagicMock()
    monkeypatch.setattr("app.features.canaries.cli.connected", connected)
    CliRunner().invoke(chronosctl, ["canary", "start", "a", *options.split()])
    _, request = connected().__enter__().jobs.start_canary.call_args.args
    assert request["may_take"] == expected


def test_former_options_are_hidden():
    params = [*command("").params, *command("canary start").params]
    for name in ("serve", "worker"):
        params += get_command(chronos).get_command(None, name).params
    hidden = {param.opts[0]: param.hidden for param in params}
    assert (hidden["--confirmed"], hidden["--linearizable"]) == (True, False)
    assert (hidden["--places"], hidden["--concurrency"]) == (True, False)
    assert (hidden["--held"], hidden["--standby"]) == (True, False)
    assert (hidden["--may-take"], hidden["--max-slowdown"]) == (True, False)


@pytest.mark.parametrize("in_file", ["successes", "sample_ratio"])
@pytest.mark.parametrize("in_environment", ["SUCCESSES", "SAMPLE_RATIO"])
def test_a_variable_overrides_the_file_under_either_name(
    tmp_path, monkeypatch, in_file, in_environment
):
    path = tmp_path / "chronos.yaml"
    path.write_text(f"traces: {{{in_file}: 0.5}}")
    assert load_config(path).traces.sample_ratio == 0.5
    monkeypatch.setenv(f"CHRONOS_TRACES__{in_environment}", "0")
    assert load_config(path).traces.sample_ratio == 0


def test_the_effective_settings_have_both_names_which_must_agree(tmp_path):
    config = load_config(flags={"cluster": {"held": True}})
    cluster = displayable_settings(config.model_dump(mode="json"))["cluster"]
    assert (cluster["standby"], cluster["held"]) == (True, True)
    path = tmp_path / "chronos.yaml"
    path.write_text(yaml.safe_dump({"cluster": cluster}))
    assert load_config(path).cluster.standby
    path.write_text(yaml.safe_dump({"cluster": cluster | {"standby": False}}))
    with pytest.raises(InvalidDocument, match="standby and its former name held differ"):
        load_config(path)
