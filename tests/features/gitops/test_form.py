"""Tests of the form for a new Git repository."""

from __future__ import annotations

from pathlib import Path

import pytest
from streamlit.testing.v1 import AppTest

from tests.kit.fixtures.pages import Pages
from tests.kit.git_server import TOKEN, USER, git_server
from tests.kit.page_node import field, press, unescaped_texts
from tests.kit.repositories import job
from tests.kit.sizes import sampled
from tests.kit.tables import table_of

URL = "Repository URL ∗"


def form_with(pages: Pages, url: str) -> AppTest:
    return field(pages.open("gitops.repositories", new="repository"), URL).set_value(url).run()


@pytest.mark.parametrize(
    "path", sampled(["/srv/jobs.git", "file:///srv/jobs.git", "../jobs"], quick=1)
)
def test_a_local_path_is_named_as_the_cause(module_pages: Pages, path: str) -> None:
    at = press(form_with(module_pages, path), "Save and sync")
    assert "is a local path" in unescaped_texts(at)
    assert field(at, URL).value == path


@pytest.mark.external
def test_a_private_repository_is_tested_before_it_is_saved(pages: Pages, tmp_path: Path) -> None:
    with git_server(tmp_path / "forge") as forge:
        forge.commit({"a.yaml": job("a", enabled="false")})
        at = press(form_with(pages, f"{forge.url}/jobs.git"), "Test connection")
        assert "Cannot read the repository" in unescaped_texts(at)

        press(at, "New connection")
        assert field(at, "URL ∗").value == forge.url
        field(at, "Username").set_value(USER).run()
        field(at, "Password").set_value(TOKEN).run()
        press(press(at, "Create"), "Test connection")
        assert not at.error
        assert table_of(at, "form_plan")["Resource"] == ["job/default/a"]
        assert not [*pages.client.repositories.list(), *pages.client.jobs.list()]

        press(at, "Save and sync")
        saved = pages.client.repositories.read("jobs")
        assert (saved["url"], saved["connection"]) == ("/jobs.git", "default/127-0-0-1")
