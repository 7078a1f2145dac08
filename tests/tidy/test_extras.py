"""Each program starts with what its extra installs, and with no more."""

from __future__ import annotations

import ast
import os
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.core.extras import LIBRARIES, install_advice

ROOT = Path(__file__).parents[2]
OURS = ("analytics", "app", "chronos_cron", "engine", "pages")
IMPORTED_AS = {
    "argon2-cffi": "argon2",
    "azure-identity": "azure",
    "google-auth": "google",
    "grpcio": "grpc",
    "grpcio-reflection": "grpc_reflection",
    "markdown-it-py": "markdown_it",
    "nats-py": "nats",
    "opentelemetry-proto": "opentelemetry",
    "paho-mqtt": "paho",
    "protobuf": "google",
    "pyjwt": "jwt",
    "pyyaml": "yaml",
    "scikit-learn": "sklearn",
}
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
PROGRAMS = {
    "": (
        "app/cli/main.py",
        "app/cli/serve.py",
        "app/features/*/__init__.py",
        "app/features/*/*cli.py",
        "app/features/workers/agent/*.py",
    ),
    "node": (
        "app/node/process.py",
        "app/features/*/*api.py",
        "app/features/*/wiring.py",
        "app/features/*/*[!g]_worker.py",
        "engine/**/*.py",
    ),
    "search": ("app/features/search/embedding_worker.py",),
    "console": ("app/streamlit_app.py", "app/console_script.py", "pages/**/*.py"),
}


PLACE = ROOT / "engine/dispatch/protocols"
SOURCES = ROOT / "engine/dispatch/sources"
PROTOCOLS = {
    path.stem: path if path.is_file() else path / "__init__.py" for path in PLACE.glob("[a-z]*")
}
"""Each is imported when a job first needs it."""


def libraries(extra: str) -> set[str]:
    """What an installation with one extra can import."""
    extras = PROJECT["optional-dependencies"]
    wanted = PROJECT["dependencies"] + (extras[extra] if extra else [])
    names = [re.split(r"[<>=\[]", one)[0] for one in wanted]
    on_node = libraries("node") if "chronos-cron[node]" in wanted else set()
    return on_node | {IMPORTED_AS.get(name, name).replace("-", "_") for name in names}


def imports(path: Path) -> Iterator[str]:
    """What a module imports when it is imported itself."""
    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        if isinstance(node, ast.Import):
            yield from (one.name for one in node.names)
        elif isinstance(node, ast.ImportFrom):
            above = path.relative_to(ROOT).parts[: -node.level] if node.level else ()
            module = ".".join(filter(None, (*above, node.module)))
            yield module
            yield from (f"{module}.{one.name}" for one in node.names)


def needed(program: tuple[str, ...]) -> set[str]:
    """The libraries that are imported when a program starts."""
    found: set[str] = set()
    waiting = [path for pattern in program for path in ROOT.glob(pattern)]
    if len(waiting) > 1:
        waiting = [path for path in waiting if not {PLACE, SOURCES} & {*path.parents}]
    seen = set(waiting)
    while waiting:
        for name in imports(waiting.pop()):
            first = name.partition(".")[0]
            if first not in OURS:
                found.add(first)
                continue
            place = ROOT / name.replace(".", "/")
            module = place / "__init__.py" if place.is_dir() else place.with_suffix(".py")
            if module.exists() and module not in seen:
                seen.add(module)
                waiting.append(module)
    return found - set(sys.stdlib_module_names)


@pytest.mark.parametrize("extra", PROGRAMS)
def test_a_program_starts_with_what_its_extra_installs(extra: str) -> None:
    assert needed(PROGRAMS[extra]) - libraries(extra) == set()


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_protocol_needs_no_more_than_its_extra_installs(protocol: str) -> None:
    program = (str(PROTOCOLS[protocol].relative_to(ROOT)),)
    extra = protocol if protocol in LIBRARIES else "node"
    assert needed(program) - libraries("node") - libraries(extra) == set()


def test_the_extras_are_known_by_which_people_are_told_what_to_install() -> None:
    extras = set(PROJECT["optional-dependencies"]) - {"all"}
    assert set(LIBRARIES) == extras
    for extra in extras:
        assert set(LIBRARIES[extra]) <= libraries(extra)
        known = {name for names in LIBRARIES.values() for name in names}
        assert libraries(extra) - libraries("") - {"chronos_cron"} <= known


def test_the_image_has_every_extra_but_analytics_and_the_programs_of_git_sync():
    text = (ROOT / "data/deploy/container/Containerfile").read_text()
    extras = set(re.findall(r'ARG EXTRAS="(.*)"', text)[0].split())
    assert extras == PROJECT["optional-dependencies"].keys() - {"all", "node", "analytics"}
    packages = re.findall(r"apt-get install (.*)", text)[-1].split()
    assert {"git", "openssh-client"} <= set(packages)


def test_the_install_advice_suits_the_installation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "prefix", str(ROOT / ".venv"))
    assert install_advice("kafka") == "start Chronos with make run EXTRAS=kafka"
    monkeypatch.setattr(sys, "prefix", "/opt/chronos")
    assert install_advice("kafka") == "run pip install 'chronos-cron[kafka]'"


@pytest.mark.skipif(shutil.which("make") is None, reason="make is not installed")
def test_make_run_installs_extras_once_and_no_development_tools(tmp_path: Path) -> None:
    def sync_command(*arguments: str) -> str:
        """Return how make would sync `.venv`, and record that it did."""
        command = ["make", "--dry-run", "--file", ROOT / "Makefile", *arguments]
        plan = subprocess.check_output(command, cwd=tmp_path, env={"PATH": os.environ["PATH"]})
        for stamp in re.findall(r"^touch (.*)", plan.decode(), re.MULTILINE):
            (tmp_path / stamp).touch()
        return "".join(re.findall(r"uv sync.*", plan.decode()))

    (tmp_path / ".venv").mkdir()
    (tmp_path / "uv.lock").touch()
    (tmp_path / "pyproject.toml").touch()
    first = sync_command("run")
    assert {"--no-dev", "--inexact", "console", "analytics", "reports"} <= set(first.split())
    assert set(re.findall(r"--extra (\S+)", first)) <= set(LIBRARIES)
    assert "--extra kafka" in sync_command("run", "EXTRAS=kafka")
    assert sync_command("cluster") == ""
    assert "--extra kafka" in sync_command("run", "EXTRAS=sql")
    assert sync_command("test") == "uv sync --frozen --inexact --compile-bytecode"
    assert sync_command("run", "EXTRAS=grpc") == ""
