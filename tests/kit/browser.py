"""Accessibility checks and input helpers for the console in Chromium."""

from __future__ import annotations

from typing import Any

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Page

from tests.kit.console import THEMES, idle

AXE: dict[str, Any] = {
    "runOnly": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"],
    "resultTypes": ["violations"],
}
COLORS: dict[str, Any] = {
    "runOnly": {"type": "rule", "values": ["color-contrast"]},
    "resultTypes": ["violations"],
}
"""Checks color contrast only, since nothing else differs between themes."""


def accessibility_violations(page: Page, *, sidebar: bool = True) -> list[tuple[str, str, object]]:
    """Return the WCAG A and AA violations in both themes as (theme, rule, element).

    A page is dimmed while it refreshes, so any violations are checked a second time.
    """
    violations: list[tuple[str, str, object]] = []
    # Changing the theme redraws the page, so start with the current theme.
    is_dark = page.evaluate("matchMedia('(prefers-color-scheme: dark)').matches")
    for theme, rules in zip(THEMES[::-1] if is_dark else THEMES, (AXE, COLORS), strict=True):
        page.emulate_media(color_scheme=theme)
        idle(page)
        violations += [
            (theme, *violation)
            for violation in current_accessibility_violations(page, rules, sidebar=sidebar)
            and current_accessibility_violations(page, rules, sidebar=sidebar)
        ]
    return violations


def current_accessibility_violations(
    page: Page, rules: dict[str, Any] = AXE, *, sidebar: bool = True
) -> list[tuple[str, object]]:
    """Return the WCAG A and AA violations, of any impact, in the current theme."""
    page.wait_for_function("!document.querySelector('[data-stale=true]')")
    if not page.evaluate("'axe' in window"):
        page.evaluate(Axe().axe_script)
    # Playwright is slow to transfer objects, and axe also describes everything that passed.
    run = "async ([exclude, rules]) => (await axe.run({exclude}, rules)).violations"
    excluded = [] if sidebar else ["[data-testid=stSidebar]"]
    return [
        (violation["id"], node["target"])
        for violation in page.evaluate(run, [excluded, rules])
        for node in violation["nodes"]
    ]


def fill(page: Page, label: str, text: str) -> None:
    box = page.get_by_label(label, exact=True)
    box.fill(text)
    box.press("Tab")
    idle(page)
