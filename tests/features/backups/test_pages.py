"""Tests for the form that creates a backup."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.kit.features.backups import recovery_key_in
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import buttons, field, press, unescaped_texts
from tests.kit.served import ServedNode


@pytest.mark.slow
def test_the_form_offers_an_allowed_folder_or_names_the_setting(
    pages: Pages, served: ServedNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    at = press(pages.open("backups.backups"), "New backup")
    assert "cluster.backup_folders=/mnt/backups" in unescaped_texts(at)
    assert "Create" not in buttons(at)

    settings = vars(served.api_node.context.config.cluster)
    monkeypatch.setitem(settings, "backup_folders", (tmp_path,))
    monkeypatch.setitem(settings, "data_dir", tmp_path / "node")
    assert field(at.run(), "Folder ∗").value == f"{tmp_path}/backup"
    field(at, "Folder ∗").set_value(f"{tmp_path}-other")
    assert f"must be in {tmp_path}" in unescaped_texts(press(at, "Create"))
    field(at, "Folder ∗").set_value(f"{tmp_path}/night").run()
    assert "on the same disk" in at.warning[0].value
    key = recovery_key_in(unescaped_texts(press(at, "Create")))
    assert key not in unescaped_texts(press(at, "Hide key"))
    backup = pages.client.backups.read("backup")
    assert (backup["place"], backup["daily_at"]) == (f"{tmp_path}/night", "02:00")

    pages.client.backups.create({"name": "hourly", "place": "/mnt/hourly"})
    shown = unescaped_texts(pages.open("backups.backups"))
    assert "daily at 02:00 (UTC)" in shown
    assert buttons(pages.open("backups.backups")).count("Create recovery key") == 1
    for folder in (f"{tmp_path}/night", "/mnt/hourly"):
        assert f"chronos restore {folder} --data-dir" in shown
