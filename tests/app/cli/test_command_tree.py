"""Tests of where `chronosctl` shows its commands, and of shell completion."""

import pytest
from typer.main import get_command
from typer.testing import CliRunner

from app import feature
from app.cli.main import COMPLETION_VARIABLE, app, main
from app.feature import Command, Feature, builtin_features


def find(words):
    command = get_command(app)
    for word in words.split():
        command = command.get_command(None, word)
    return command


def visible(words=""):
    return find(words).list_commands(None)


def test_the_top_level_is_short():
    assert len(visible()) <= 35


def test_every_declared_name_leads_to_its_command():
    for owner in builtin_features():
        for declared in owner.commands:
            assert find(declared.name).name == declared.name.split()[-1]


@pytest.mark.parametrize("words", ["jobs list", "runs logs", "access policies test"])
def test_plural_nouns_are_accepted(words):
    assert find(words).name == words.split()[-1]


@pytest.mark.parametrize("words", [["job", "lists"], ["logins"], ["job why"], ["config", "job"]])
def test_other_names_are_usage_errors(words):
    result = CliRunner().invoke(app, words)
    assert (result.exit_code, "No such command" in result.output) == (2, True)


def test_a_command_that_is_typed_without_its_group_is_suggested():
    result = CliRunner().invoke(app, ["secret", "list"])
    assert (result.exit_code, "config secret" in result.output) == (2, True)


def test_another_package_can_add_to_the_top_level_and_to_a_group(monkeypatch):
    commands = (Command("notes", "cli:app"), Command("job notes", "cli:app"))
    installed = [Feature(commands=commands, package="missing_package")]
    monkeypatch.setattr(feature, "_installed", lambda: installed)
    for group in ([], ["job"]):
        assert " notes " in CliRunner().invoke(app, [*group, "--help"]).output


def test_commands_outlive_the_feature_that_declared_their_group(monkeypatch):
    names = [name for name in feature._builtin_names() if name != "cluster"]
    monkeypatch.setattr(feature, "_builtin_names", lambda: names)
    assert "status" not in visible("cluster")
    assert "worker" in visible("cluster")


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_each_shell_has_a_completion_script(shell):
    result = CliRunner().invoke(app, ["completion", shell])
    assert f"{COMPLETION_VARIABLE}=complete_{shell}" in result.stdout


@pytest.mark.parametrize(
    ("line", "expected"),
    [("ex", "explain"), ("run lo", "logs"), ("job tri", ""), ("run logs --fo", "--follow")],
)
def test_completion_offers_visible_names(line, expected, monkeypatch, capsys):
    monkeypatch.setattr("typer._click.utils._detect_program_name", lambda: "chronosctl")
    monkeypatch.setenv(COMPLETION_VARIABLE, "complete_bash")
    monkeypatch.setenv("COMP_WORDS", f"chronosctl {line}")
    monkeypatch.setenv("COMP_CWORD", str(len(line.split())))
    with pytest.raises(SystemExit):
        main()
    assert capsys.readouterr().out.strip() == expected
