"""The manual's example commands, documents and settings are valid."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
import typer
import yaml
from rich.text import Text
from typer._click.exceptions import MissingParameter, NoArgsIsHelpError
from typer.main import get_command

from app.cli.main import app as chronosctl
from app.cli.serve import app as chronos
from app.config.load import config_model
from app.formats.document import parse
from app.node.event_stream import KINDS as EVENT_KINDS
from engine.model.jobs.document import parse_job
from engine.model.kinds import KINDS
from tests.kit.owners import was_deleted

ROOT = Path(__file__).parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
PROGRAMS = {"chronosctl": get_command(chronosctl), "chronos": get_command(chronos)}
FENCE = re.compile(r"^```(\w*)\n(.*?)^```", re.DOTALL | re.MULTILINE)
INLINE = re.compile(r"`((?:chronosctl|chronos) [^`]+)`")
KIND_OF = {"autoscaler": "scaler", "on-call": "rota"}
"""The resource kinds whose commands have another name."""
SHELL_OPERATORS = frozenset("();<>|&")
COMMAND_PREFIX = re.compile(r"[A-Z_]+=.*|[\d*/,-]+")
"""What may precede a command on its line: variable assignments or crontab fields."""


def named(page: Path) -> str:
    return str(page.relative_to(ROOT))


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
    if was_deleted(" ".join(words)):
        return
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


@pytest.mark.convention
@pytest.mark.parametrize("page", PAGES, ids=named)
def test_example_commands_parse(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    blocks = "\n".join(body for language, body in FENCE.findall(text) if language in ("", "bash"))
    for line in blocks.replace("\\\n", " ").splitlines():
        if re.search(r"\bchronos(ctl)? ", line):
            for arguments in calls(line):
                check(arguments)
    for mentioned in INLINE.findall(FENCE.sub("", text)):
        for arguments in calls(" ".join(mentioned.split())):
            with suppress(MissingParameter, NoArgsIsHelpError):
                check(arguments)


def help_texts(command: Any) -> Iterator[str]:
    """Yield all help texts of a command and its subcommands."""
    yield command.help or ""
    yield from (str(getattr(parameter, "help", "") or "") for parameter in command.params)
    if hasattr(command, "list_commands"):
        context = typer.Context(command)
        for name in command.list_commands(context):
            yield from help_texts(command.get_command(context, name))


def test_help_contains_no_accidental_emoji_codes() -> None:
    texts = [text for program in PROGRAMS.values() for text in help_texts(program)]
    assert len(texts) > 500
    assert [
        text
        for text in texts
        if Text.from_markup(text, emoji=True).plain != Text.from_markup(text, emoji=False).plain
    ] == []


def documents(page: Path) -> Iterator[dict[str, Any]]:
    for language, body in FENCE.findall(page.read_text(encoding="utf-8")):
        if language != "yaml" or "..." in body:
            continue
        kind = re.match(r"# chronosctl (?:\w+ )?([\w-]+) apply", body)
        for document in parse(body, named(page)):
            if isinstance(document, dict):
                yield {"kind": KIND_OF.get(kind[1], kind[1]), **document} if kind else document


@pytest.mark.parametrize("page", PAGES, ids=named)
def test_documents_and_settings_are_valid(page: Path, tmp_path: Path) -> None:
    secret = tmp_path / "secret"
    secret.write_text("sixteen characters or more")
    for document in documents(page):
        if document.get("kind") in KINDS:
            KINDS[document["kind"]].read(document)
        elif document.keys() <= config_model().model_fields.keys():
            text = re.sub(r"/run/secrets/\w+", str(secret), yaml.safe_dump(document))
            config_model()(**yaml.safe_load(text))
        elif "schedule" in document and document.keys() & {"webhook", "dispatch"}:
            parse_job(document)


def test_the_index_links_to_every_page() -> None:
    index = ROOT / "docs" / "index.md"
    text = index.read_text(encoding="utf-8")
    pages = [page for page in PAGES[1:] if page != index and page.parent.name != "adr"]
    assert [page for page in pages if f"]({page.relative_to(index.parent)})" not in text] == []


def test_every_event_kind_is_documented() -> None:
    text = (ROOT / "docs" / "reference" / "rest.md").read_text(encoding="utf-8")
    assert [kind for kind in EVENT_KINDS if f"`{kind}`" not in text] == []
