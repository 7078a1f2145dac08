"""`chronosctl` imports only what a command needs, and its shortcuts do not change its output."""

import json
import subprocess
import sys
from typing import Annotated

import pytest
import typer
from typer._coercion import build_runtime_param
from typer.testing import CliRunner

from app.cli.main import SUMMARIES_FILE
from app.cli.output import Output
from app.client import run_summary
from engine.model.jobs.target_fields import METHODS
from engine.model.targets.shell_command import Line
from tests.budgets.counts import PROBE
from tests.generators.command_tables import client_summaries
from tests.kit.cluster import ROOT

NEVER_NEEDED = {"click", "engine.model", "h2", "markdown_it", "msgspec", "pydantic", "pygments"}
JOB = '{"name": "a", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9"}}'


def imported_modules(folder, *arguments):
    report = folder / "report.json"
    command = [sys.executable, "-m", PROBE, report, "chronosctl", *arguments]
    subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    return set(json.loads(report.read_text())["modules"])


def test_help_imports_no_command(tmp_path):
    modules = imported_modules(tmp_path, "--help")
    assert modules & {*NEVER_NEEDED, "httpx", "yaml"} == set()
    assert [name for name in modules if name.startswith("app.features.") and "cli" in name] == []


@pytest.mark.slow
def test_everyday_commands_import_no_slow_library(served, run, tmp_path):
    assert run("job", "create", "-f", "-", stdin=JOB).exit_code == 0
    for command in (
        "job get default/a",
        "job run default/a -o json",
        "run list --limit 5",
        "cluster status",
    ):
        modules = imported_modules(tmp_path, "--url", served.url, *command.split())
        assert modules & {*NEVER_NEEDED, "rich"} == set(), command
        assert ("yaml" in modules) == command.startswith("job get")


def test_the_summaries_in_the_help_are_up_to_date():
    stored, current = json.loads(SUMMARIES_FILE.read_bytes()), client_summaries()
    assert {name: stored.get(name) for name in current} == current, "run: make generate"


def test_run_summaries_use_the_methods_of_the_job_model():
    assert (run_summary._HTTP_METHODS, run_summary._COMMAND_METHOD) == (METHODS, Line.METHOD)


def show_values(
    text: str = "",
    count: Annotated[int, typer.Option(min=1, max=10)] = 5,
    output: Output = Output.TABLE,
    tag: list[str] | None = None,
    upper: Annotated[str | None, typer.Option(parser=str.upper)] = None,
):
    typer.echo(ascii((text, count, output, tag, upper)))


@pytest.mark.parametrize("option", ["--text", "--count", "--output", "--tag", "--upper"])
def test_values_are_converted_as_typer_converts_them(option, monkeypatch):
    def results():
        sample = typer.Typer(add_completion=False, rich_markup_mode=None)
        sample.command()(show_values)
        values = ("", "0", "1", "007", "10", "11", "-1", " 2", "²", "json", "JSON", "ü", "\udcff")
        invoked = (CliRunner().invoke(sample, [option, value]) for value in values)
        return [(result.exit_code, result.output) for result in invoked]

    with_shortcuts = results()
    monkeypatch.setattr(typer.core, "build_runtime_param", build_runtime_param)
    assert results() == with_shortcuts
