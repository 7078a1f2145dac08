"""The manual's example commands, documents and settings are valid."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
import typer
import yaml
from rich.text import Text
from typer._click.exceptions import MissingParameter, NoArgsIsHelpError

from app.config.load import config_model
from app.formats.document import parse
from app.node.event_stream import KINDS as EVENT_KINDS
from engine.model.jobs.document import parse_job
from engine.model.kinds import KINDS
from tests.kit.manual import KIND_OF, PROGRAMS, calls, check

ROOT = Path(__file__).parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
FENCE = re.compile(r"^```(\w*)\n(.*?)^```", re.DOTALL | re.MULTILINE)
INLINE = re.compile(r"`((?:chronosctl|chronos) [^`]+)`")


def named(page: Path) -> str:
    return str(page.relative_to(ROOT))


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
