"""Browser test of the grid of jobs by days."""

import pytest
from playwright.sync_api import expect

from tests.kit.browser import current_accessibility_violations
from tests.kit.cluster import job
from tests.kit.console import idle, navigate

pytestmark = pytest.mark.browser


def test_days_of_a_chain_are_run_and_repaired(node, console, page):
    def button(name):
        return page.get_by_role("button", name=name, exact=True)

    def cell(name, day, text=""):
        return page.get_by_role("gridcell", name=f"default/{name} on 2025-03-{day}: {text}")

    options = {"schedule": "0 2 * * *", "retry_policy": {"max_attempts": 1}}
    extract = job("extract", f"{node.url}/echo?status=503", **options)
    load = job("load", f"{node.url}/echo", dependencies=["extract"], **options)
    for document in (extract, load):
        node.request("POST", "/api/v1/jobs", json=document)
    grid_url = f"{console}/work?since=2025-03-01&until=2025-03-21"
    navigate(page, grid_url)
    cell("extract", 10).drag_to(cell("load", 12))
    expect(page.get_by_text("6 cells selected")).to_be_visible()
    for key in ("Escape", "ArrowUp", "Space"):
        page.keyboard.press(key)
    button("Repair").click()
    expect(page.get_by_text("2 items of 2 jobs")).to_be_visible()
    button("Start repair").click()
    expect(cell("extract", 12, "1 failed")).to_be_visible()
    button("Select all outstanding").click()
    idle(page)
    assert not current_accessibility_violations(page)

    fixed = extract | {"webhook": load["webhook"]}
    node.request("PUT", "/api/v1/jobs/default/extract", json=fixed)
    cell("extract", 12).dblclick()
    expect(page.get_by_text("Show suggested fixes")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="Repair").click()
    button("Start repair").click()
    expect(page.get_by_text("by a later run at")).to_be_visible()
    expect(page.get_by_text("Show suggested fixes")).to_be_hidden()

    navigate(page, grid_url)
    cell("extract", 12, "1 repaired").click()
    button("Repair").click()
    page.get_by_text("Also succeeded").click()
    expect(button("Run anyway")).to_be_enabled()
