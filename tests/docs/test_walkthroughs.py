"""Follows the tutorial and the how-to guides with a real node, command by command."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.docs.walkthrough import Walkthrough, steps
from tests.kit.manual import DOCS, follow_page

pytestmark = pytest.mark.analytics  # turned on per page, in its settings

PAGES = {
    str(page.relative_to(DOCS).with_suffix("")): page
    for page in sorted(DOCS.glob("*/*.md"))
    if page.parent.name not in ("adr", "reference") and any(step.command for step in steps(page))
}
WALKTHROUGHS = {
    name: Walkthrough(**fields)
    for name, fields in yaml.safe_load(
        Path(__file__).with_name("walkthroughs.yaml").read_text(encoding="utf-8")
    ).items()
}


def test_walkthroughs_refer_to_what_the_pages_say() -> None:
    unmatched = {name: each.unmatched(PAGES[name]) for name, each in WALKTHROUGHS.items()}
    assert {name: entries for name, entries in unmatched.items() if entries} == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [name for name in PAGES if "" not in WALKTHROUGHS.get(name, Walkthrough()).skip]
)
def test_commands_and_documents_of_a_page_work(
    name: str, tmp_path: Path, forked_programs: Path
) -> None:
    follow_page(PAGES[name], WALKTHROUGHS.get(name, Walkthrough()), tmp_path, forked_programs)
