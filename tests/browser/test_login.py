"""People log in by an identity provider, whose groups say what they may do."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Page, expect

from tests.browser.test_console import idle
from tests.kit.provider import node_with_provider
from tests.kit.served import Served

# The provider's libraries warn each other, in threads of its own.
pytestmark = [pytest.mark.browser, pytest.mark.filterwarnings("ignore")]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    """In the place of the one that asks nobody who they are."""
    with node_with_provider(tmp_path_factory.mktemp("sso")) as served:
        yield served


def log_in(page: Page, who: str) -> None:
    page.get_by_role("link", name="Log in with localhost").click()
    page.get_by_role("button", name=who, exact=True).click()  # the provider asks


def test_a_group_of_the_provider_gives_people_their_role(console: str, private_page: Page) -> None:
    page = private_page
    page.route("https://**", lambda route: route.abort())  # the provider's page is styled from afar
    secrets = f"{console}/secrets"
    page.goto(secrets)
    log_in(page, "ann")
    page.wait_for_url(secrets)
    expect(page.get_by_role("heading", name="Secrets")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="ann").click()
    page.get_by_role("button", name="Log out", exact=True).click()
    log_in(page, "bob")
    page.wait_for_url(secrets)
    expect(page.get_by_text("Secrets needs secret:read, which bob lacks")).to_be_visible()
