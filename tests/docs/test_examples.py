"""Examples of the manual: commands that exist, documents and settings that are valid."""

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
from app.config.load import Config
from app.formats.document import parse
from app.node.event_stream import KINDS as EVENT_KINDS
from engine.model.jobs.document import parse_job
from engine.model.kinds import KINDS

ROOT = Path(__file__).parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
PROGRAMS = {"chronosctl": get_command(chronosctl), "chronos": get_command(chronos)}
FENCE = re.compile(r"^```(\w*)\n(.*?)^```", re.DOTALL | re.MULTILINE)
INLINE = re.compile(r"`((?:chronosctl|chronos) [^`]+)`")
MARKS = frozenset("();<>|&")
BEFORE = re.compile(r"[A-Z_]+=.*|[\d*/,-]+")
"""What may stand before a call in its line: variables, or when a crontab makes it."""


def named(page: Path) -> str:
    return str(page.relative_to(ROOT))


def calls(line: str) -> Iterator[list[str]]:
    """The words of each call of our programs."""
    reader = shlex.shlex(re.sub(r"<(\w+)>", r"\1", line), posix=True, punctuation_chars=True)
    reader.whitespace_split = True
    words: list[str] = []
    for word in [*reader, ";"]:
        if not MARKS.issuperset(word):
            words.append(word)
            continue
        while words and BEFORE.fullmatch(words[0]):
            words.pop(0)
        if len(words) > 1 and Path(words[0]).name in PROGRAMS and "..." not in " ".join(words):
            yield words
        words = []


def check(words: list[str]) -> None:
    """Raise a usage error where the program would."""
    name, *rest = words
    command, context = PROGRAMS[Path(name).name], None
    while True:
        try:
            context = command.make_context(name, rest, parent=context)
        except typer.Exit:  # an option such as --version has done its work
            return
        if not hasattr(command, "resolve_command"):
            return
        name, command, rest = command.resolve_command(
            context, [*context._protected_args, *context.args]
        )


@pytest.mark.parametrize("page", PAGES, ids=named)
def test_commands_are_called_as_they_can_be(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    blocks = "\n".join(body for language, body in FENCE.findall(text) if language in ("", "bash"))
    for line in blocks.replace("\\\n", " ").splitlines():
        if re.search(r"\bchronos(ctl)? ", line):
            for words in calls(line):
                check(words)
    for mentioned in INLINE.findall(FENCE.sub("", text)):
        for words in calls(" ".join(mentioned.split())):
            with suppress(MissingParameter, NoArgsIsHelpError):
                check(words)


def helps(command: Any) -> Iterator[str]:
    """All that `--help` says of a command and those below it."""
    yield command.help or ""
    yield from (str(getattr(one, "help", "") or "") for one in command.params)
    if hasattr(command, "list_commands"):
        context = typer.Context(command)
        for name in command.list_commands(context):
            yield from helps(command.get_command(context, name))


def test_help_has_no_words_that_the_terminal_shows_as_pictures() -> None:
    said = [text for program in PROGRAMS.values() for text in helps(program)]
    assert len(said) > 500
    assert [
        text
        for text in said
        if Text.from_markup(text, emoji=True).plain != Text.from_markup(text, emoji=False).plain
    ] == []


def documents(page: Path) -> Iterator[dict[str, Any]]:
    for language, body in FENCE.findall(page.read_text(encoding="utf-8")):
        if language != "yaml" or "..." in body:
            continue
        kind = re.match(r"# chronosctl (\w+) apply", body)
        for document in parse(body, named(page)):
            if isinstance(document, dict):
                yield {"kind": kind[1], **document} if kind else document


@pytest.mark.parametrize("page", PAGES, ids=named)
def test_documents_and_settings_are_valid(page: Path, tmp_path: Path) -> None:
    secret = tmp_path / "secret"
    secret.write_text("sixteen characters or more")
    for document in documents(page):
        if document.get("kind") in KINDS:
            KINDS[document["kind"]].read(document)
        elif document.keys() <= Config.model_fields.keys():
            text = re.sub(r"/run/secrets/\w+", str(secret), yaml.safe_dump(document))
            Config(**yaml.safe_load(text))
        elif "schedule" in document and document.keys() & {"webhook", "dispatch"}:
            parse_job(document)


def test_the_first_page_leads_to_all_others() -> None:
    first = PAGES[0].read_text(encoding="utf-8")
    others = [named(page) for page in PAGES[1:] if page.parent.name != "adr"]
    assert [page for page in others if f"]({page})" not in first] == []


def test_all_kinds_of_events_are_explained() -> None:
    text = (ROOT / "docs" / "reference" / "rest.md").read_text(encoding="utf-8")
    assert [kind for kind in EVENT_KINDS if f"`{kind}`" not in text] == []
