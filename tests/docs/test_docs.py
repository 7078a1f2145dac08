"""Checks of the documentation: links, decision records and reference tables."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from typer.main import get_command

from app.cli import main, serve
from app.config.load import config_model, setting_paths
from tests.generators import reference
from tests.generators.command_tables import visible_parameters

ROOT = Path(__file__).parents[2]
FOLDERS = ("analytics", "app", "data", "docs", "engine", "pages", "tests")
LINK = re.compile(r"\]\(([^)\s]+)\)|(?:src|href)=\"([^\"]+)\"")
FENCE = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
SECTIONS = ("## Context", "## Decision", "## Consequences")

pytestmark = pytest.mark.convention


def _pages() -> list[Path]:
    pages = list(ROOT.glob("*.md"))
    for folder in FOLDERS:
        pages += (ROOT / folder).rglob("*.md")
    outside = ROOT / "data" / "var"
    project_pages = (page for page in pages if "node_modules" not in page.parts)
    return sorted(page for page in project_pages if outside not in page.parents)


def _relative_links(page: Path) -> list[str]:
    text = FENCE.sub("", page.read_text(encoding="utf-8"))
    links = [first or second for first, second in LINK.findall(text)]
    return [link for link in links if "://" not in link and not link.startswith(("#", "mailto:"))]


def _decisions() -> list[Path]:
    return sorted((ROOT / "docs" / "adr").glob("[0-9]*.md"))


@pytest.mark.parametrize("page", _pages(), ids=lambda page: str(page.relative_to(ROOT)))
def test_every_relative_link_leads_to_a_file(page: Path) -> None:
    targets = {link: page.parent / link.split("#")[0] for link in _relative_links(page)}
    assert [link for link, target in targets.items() if not target.exists()] == []


def _anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for a page's headings."""
    text = FENCE.sub("", page.read_text(encoding="utf-8"))
    headings = re.findall(r"^#+ (.+)$", text, re.MULTILINE)
    return {
        re.sub(r"[^\w\- ]", "", heading).strip().lower().replace(" ", "-") for heading in headings
    }


@pytest.mark.parametrize("page", _pages(), ids=lambda page: str(page.relative_to(ROOT)))
def test_every_link_to_a_heading_resolves(page: Path) -> None:
    text = FENCE.sub("", page.read_text(encoding="utf-8"))
    links = [link for link in re.findall(r"\]\(([^)\s]*#[^)\s]+)\)", text) if "://" not in link]
    parts = [(link, *link.split("#")) for link in links]
    assert [
        link for link, file, to in parts if to not in _anchors(page.parent / file if file else page)
    ] == []


@pytest.mark.parametrize("page", _decisions(), ids=lambda page: page.stem)
def test_every_decision_has_its_sections(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    assert [section for section in SECTIONS if f"\n{section}\n" not in text] == []


def test_the_index_lists_every_decision_under_its_title() -> None:
    index = (ROOT / "docs" / "adr" / "README.md").read_text(encoding="utf-8")
    for page in _decisions()[1:]:  # the first is the template
        heading = page.read_text(encoding="utf-8").partition("\n")[0]
        number, _, title = heading.removeprefix("# ").partition(". ")
        assert f"[ADR {number}: {title}]({page.name})" in index


def test_decision_numbers_are_unique() -> None:
    numbers = [page.name[:4] for page in _decisions()]
    assert len(numbers) == len(set(numbers))


@pytest.mark.parametrize("name", reference.TABLES)
def test_generated_tables_are_up_to_date(name: str) -> None:
    _, make = reference.TABLES[name]
    assert reference.written(name) == make(), "run: make generate"


def test_every_visible_option_and_argument_has_help() -> None:
    parameters = [
        *visible_parameters("chronos", get_command(serve.app)),
        *visible_parameters("chronosctl", get_command(main.app)),
    ]
    assert [
        f"{path} {parameter.name}" for path, parameter in parameters if not parameter.help
    ] == []


def test_the_reference_lists_every_setting() -> None:
    text = (ROOT / "docs" / "reference" / "configuration.md").read_text(encoding="utf-8")
    rows = [line.split("|")[1:] for line in text.splitlines() if line.startswith("| `")]
    documented = set()
    for names, _, meaning, *_ in rows:
        first, *siblings = re.findall(r"`([\w.]+)`", names)
        section = first.rpartition(".")[0]
        documented |= {first} | {f"{section}.{name}" for name in siblings}
        documented |= {f"{first}.{name}" for name in re.findall(r"`(\w+)`", meaning)}
    assert {".".join(path) for path in setting_paths(config_model())} <= documented
