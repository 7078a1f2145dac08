"""Tests of the `--commands` option of `chronos console`."""

import pytest
from typer.testing import CliRunner

from app.cli.serve import app

MODES = "CHRONOS_DISPATCHER__COMMANDS__MODES"


@pytest.fixture
def started(monkeypatch):
    """The environment of each console that would have been started."""
    environments = []
    monkeypatch.delenv("CHRONOS_URL", raising=False)
    monkeypatch.setattr("os.execve", lambda _path, _command, env: environments.append(env))
    return environments


def test_commands_are_enabled_only_on_request(started):
    CliRunner().invoke(app, ["console"])
    CliRunner().invoke(app, ["console", "--commands", "host"])
    assert [environment.get(MODES) for environment in started] == [None, "host"]


@pytest.mark.parametrize(
    ("options", "message"),
    [("hosts", "dispatcher.commands.modes"), ("host --url http://127.0.0.1:9", "embedded node")],
)
def test_an_unusable_value_is_refused(started, options, message):
    result = CliRunner().invoke(app, ["console", "--commands", *options.split()])
    assert (result.exit_code, started) == (2, [])
    assert message in result.stderr
