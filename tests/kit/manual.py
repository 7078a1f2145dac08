"""Checks and runs the commands of the manual and of the systemd units."""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import typer
from typer.main import get_command

from app.cli.main import app as chronosctl
from app.cli.serve import app as chronos
from tests.docs.walkthrough import Walkthrough
from tests.kit.certificates import Authority
from tests.kit.cluster import PATIENCE_S, Cluster, Node, free_ports, wait_for
from tests.kit.servers.moto import running_moto

PROGRAMS = {"chronosctl": get_command(chronosctl), "chronos": get_command(chronos)}
KIND_OF = {"autoscaler": "scaler", "on-call": "rota"}
"""The resource kinds whose commands have another name."""
SHELL_OPERATORS = frozenset("();<>|&")
COMMAND_PREFIX = re.compile(r"[A-Z_]+=.*|[\d*/,-]+")
"""What may precede a command on its line: variable assignments or crontab fields."""


def calls(line: str) -> Iterator[list[str]]:
    """Yield the arguments of each `chronos` or `chronosctl` command in a line."""
    reader = shlex.shlex(re.sub(r"<(\w+)>", r"\1", line), posix=True, punctuation_chars=True)
    reader.whitespace_split = True
    arguments: list[str] = []
    for token in [*reader, ";"]:
        if not SHELL_OPERATORS.issuperset(token):
            arguments.append(token)
            continue
        while arguments and COMMAND_PREFIX.fullmatch(arguments[0]):
            arguments.pop(0)
        if (
            len(arguments) > 1
            and Path(arguments[0]).name in PROGRAMS
            and "..." not in " ".join(arguments)
        ):
            yield arguments
        arguments = []


def check(words: list[str]) -> None:
    """Parse a command line, raising the usage error that the program would raise."""
    name, *rest = words
    command, context = PROGRAMS[Path(name).name], None
    while True:
        try:
            context = command.make_context(name, rest, parent=context)
        except typer.Exit:  # an eager option such as --version
            return
        if not hasattr(command, "resolve_command"):
            return
        name, command, rest = command.resolve_command(
            context, [*context._protected_args, *context.args]
        )


ROOT = Path(__file__).parents[2]


def directives(unit):
    text = (ROOT / "data/deploy/systemd" / unit).read_text().replace("\\\n", " ")
    return dict(re.findall(r"^(\w+)=(.*)$", text, re.MULTILINE))


def postrotate_commands():
    return re.findall(r"postrotate\s+(.*)", (ROOT / "docs/monitoring/logging.md").read_text())


DOCS = ROOT / "docs"
INSTALLED = Path(sys.executable).parent
NODE_ADDRESSES = ("127.0.0.1:8080", "10.0.0.1:8080", "chronos:8080")
S3_ADDRESS = "https://s3.eu-central-1.amazonaws.com"


@contextmanager
def running_node(folder: Path, settings: dict[str, Any], proxy: str) -> Iterator[Node]:
    cluster = Cluster(folder, 1)
    [node] = cluster.nodes
    folder.mkdir(exist_ok=True)
    config = folder / "config.json"
    http = {"proxy": proxy, "no_proxy": "localhost"}
    settings = {"analytics": {"enabled": False}} | settings
    settings["dispatcher"] = {"http": http} | settings.get("dispatcher", {})
    config.write_text(json.dumps(settings).replace("$PWD", str(folder)))
    node.flags = ("--config", str(config))
    node.start()
    try:
        wait_for(node.healthy)
        yield node
    finally:
        node.stop()


def follow_page(page: Path, walkthrough: Walkthrough, tmp_path: Path, programs: Path) -> None:
    # Nothing listens at this proxy, so no request to an address in the manual leaves the machine.
    proxy = f"http://127.0.0.1:{free_ports(1)[0]}"
    transcript = tmp_path / "transcript"
    with ExitStack() as stack:
        node = stack.enter_context(running_node(tmp_path, walkthrough.settings, proxy))
        addresses = dict.fromkeys(NODE_ADDRESSES, node.http)
        for region in walkthrough.clusters:
            other = stack.enter_context(running_node(tmp_path / region, {}, proxy))
            addresses[f"https://chronos.{region}.example.com"] = other.url
        if "$S3" in walkthrough.setup:
            addresses[S3_ADDRESS] = f"http://127.0.0.1:{stack.enter_context(running_moto())}"
        (tmp_path / "script").write_text(walkthrough.script(page, addresses))
        authority = Authority(tmp_path)
        environment = {
            "PATH": os.pathsep.join([str(programs), str(INSTALLED), os.environ["PATH"]]),
            "HOME": str(tmp_path),
            "LANG": "C.UTF-8",
            "COLUMNS": "200",
            "ALL_PROXY": proxy,
            "NO_PROXY": "127.0.0.1",
            "CHRONOS_URL": node.url,
            "S3": addresses.get(S3_ADDRESS, ""),
            "CERTIFICATE": str(authority.file),
            "TEST_DATA": str(DOCS.parent / "tests" / "data"),
        }
        output = stack.enter_context(transcript.open("a"))
        command = ["timeout", str(PATIENCE_S), "bash", "script"]
        result = subprocess.run(
            command,
            cwd=tmp_path,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            check=False,
        )
    text = transcript.read_text(encoding="utf-8")
    assert result.returncode == 0, text[-2000:]
    assert [expected for expected in walkthrough.prints if expected not in text] == []
