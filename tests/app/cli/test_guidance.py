"""Examples, hints, completion of names and the choice of a server in `chronosctl`."""

import json
import os
import shlex
import subprocess
import sys
from types import SimpleNamespace

import pytest
import typer
from typer.main import get_command
from typer.testing import CliRunner

from app.cli import logins
from app.cli.guidance import GUIDANCE
from app.cli.main import COMPLETION_VARIABLE, app, main
from app.cli.session import allow_interrupt, store_client_options
from app.config.environment import DEFAULT_NODE_URL
from tests.kit.cluster import ROOT, free_ports

LINES = [
    *(f"{name} {rest}" for name, examples in GUIDANCE["examples"].items() for rest in examples),
    *GUIDANCE["common"],
    *(line for line in GUIDANCE["guesses"].values() if not line.startswith("-")),
]


def output_of(line):
    return " ".join(CliRunner().invoke(app, line).output.replace("│", "").split())


def job(served, name, **fields):
    return json.dumps(
        {"name": name, "schedule": "@yearly", "webhook": {"url": served.url}} | fields
    )


@pytest.mark.parametrize("line", LINES)
def test_every_example_parses(line):
    command, words = get_command(app), shlex.split(line.partition(" > ")[0])
    while hasattr(command, "list_commands"):
        command = command.get_command(None, words.pop(0))
    assert command.make_context("example", words).args == []


@pytest.mark.parametrize("name", GUIDANCE["examples"])
def test_the_help_shows_examples(name):
    output = output_of(f"{name} --help")
    assert f"Examples: chronosctl {name}" in output
    assert "<bool>" not in output


def test_the_help_starts_with_the_common_commands():
    start = output_of("--help").partition("--api-key")[0]
    assert sum(usage in start for usage in GUIDANCE["common"]) == 12


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        *((typed, f"'chronosctl {meant}'") for typed, meant in GUIDANCE["guesses"].items()),
        ("jbo list", "'chronosctl job'"),
        ("job puase", "'chronosctl job pause'"),
        ("list", "'chronosctl job list'"),
        ("job list -o wide", "use -o yaml"),
        ("run list --watch", "event tail --follow"),
        ("job run a --follow", "Start the run"),
        ("job show --help", "Show a job"),
        ("describe --help", "Show a job or resource"),
        ("alert channel get --help", "Show one resource"),
    ],
)
def test_a_guess_leads_to_the_right_command(line, hint):
    assert hint in output_of(line)


def test_names_and_kinds_are_completed(served, run, monkeypatch, capsys):
    semaphore = "{kind: semaphore, name: db, permits: 1}"
    for document in (job(served, "backup"), job(served, "load", namespace="etl"), semaphore):
        result = run("apply", "-f", "-", stdin=document)
        assert result.exit_code == 0, result.output
    monkeypatch.setattr("typer._click.utils._detect_program_name", lambda: "chronosctl")
    monkeypatch.setenv(COMPLETION_VARIABLE, "complete_bash")
    monkeypatch.setenv("CHRONOS_URL", served.url)
    for line, expected in {
        "job run ": "backup etl/load",
        "job run default/": "default/backup",
        "job enable backup e": "etl/load",
        "job why -n etl ": "load",
        "run logs b": "backup",
        "run list --job etl/": "etl/load",
        "get sem": "semaphore",
        "get semaphores ": "db",
        "edit job b": "backup",
        f"--url http://127.0.0.1:{free_ports(1)[0]} job run ": "",
    }.items():
        monkeypatch.setenv("COMP_WORDS", f"chronosctl {line}")
        monkeypatch.setenv("COMP_CWORD", str(len(line.split(" "))))
        with pytest.raises(SystemExit):
            main()
        assert "".join(capsys.readouterr()).split() == expected.split(), line


@pytest.mark.parametrize("is_terminal", [True, False])
def test_only_a_terminal_gets_time_to_interrupt(monkeypatch, capsys, is_terminal):
    waits = []
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)
    monkeypatch.setattr("app.cli.session.time", SimpleNamespace(sleep=waits.append))
    allow_interrupt("this deletes 3 runs")
    assert bool(waits) == ("this deletes 3 runs" in capsys.readouterr().err) == is_terminal


def test_the_last_login_redirects_no_command_even_at_a_terminal(tmp_path, monkeypatch):
    def chosen(url=None, key=None):
        context = typer.Context(get_command(app))
        store_client_options(context, url, key, confirmed=False)
        return context.obj[0]

    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.delenv("CHRONOS_URL", raising=False)
    for url in ("https://a", "https://b", "https://a"):
        logins.save_session(url, {"token": url})
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setattr(os, "getpgrp", os.getpid)
    assert (chosen(), logins.last_login_url()) == (DEFAULT_NODE_URL, "https://a")
    logins.save_default_url("https://default")
    assert chosen() == "https://default"
    monkeypatch.setenv("CHRONOS_URL", "https://variable")
    assert (chosen(), chosen("https://flag")) == ("https://variable", "https://flag")


@pytest.mark.slow
def test_accented_letters_are_printed_in_an_ascii_locale(served, run):
    run("apply", "-f", "-", stdin=job(served, "a"))
    result = subprocess.run(
        [sys.executable, "-m", "app.cli.main", "--url", served.url, "job", "diff", "-f", "-"],
        input=job(served, "a", description="café").encode(),
        env=os.environ | {"LC_ALL": "C", "PYTHONUTF8": "0"},
        cwd=ROOT,
        capture_output=True,
        check=False,
    )
    assert "café" in result.stdout.decode()
