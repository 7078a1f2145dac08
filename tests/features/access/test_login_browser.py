"""Tests for single sign-on, with roles mapped from the identity provider's groups."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Page, expect

from tests.kit.console import idle
from tests.kit.provider import node_with_provider
from tests.kit.served import ServedNode

# The provider's libraries emit warnings from its background threads.
pytestmark = [pytest.mark.browser, pytest.mark.filterwarnings("ignore")]


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    """A node with an identity provider, replacing the default node without authentication."""
    with node_with_provider(tmp_path_factory.mktemp("sso")) as served:
        yield served


def log_in(page: Page, user: str) -> None:
    page.get_by_role("link", name="Log in with localhost").click()
    page.get_by_role("button", name=f"Authorize as {user}").click()  # on the provider's page


def test_provider_group_grants_a_role(console: str, private_page: Page) -> None:
    page = private_page
    page.route("https://**", lambda route: route.abort())  # its page uses remote styles
    secrets = f"{console}/secrets"
    page.goto(secrets)
    log_in(page, "ann")
    page.wait_for_url(secrets)
    expect(page.get_by_role("heading", name="Secrets")).to_be_visible()
    idle(page)
    page.get_by_role("button", name="ann").click()
    expect(page.get_by_text("password of a local account")).to_be_visible()
    expect(page.get_by_role("button", name="Change password")).to_have_count(0)
    page.get_by_role("button", name="Log out", exact=True).click()
    log_in(page, "bob")
    page.wait_for_url(secrets)
    expect(page.get_by_text("Secrets needs secret:read, which bob lacks")).to_be_visible()
