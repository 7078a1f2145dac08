"""Tests for the form that creates a backup."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import buttons, field, press, unescaped_texts
from tests.kit.served import ServedNode


def test_the_form_offers_an_allowed_folder_or_names_the_setting(
    pages: Pages, served: ServedNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    at = press(pages.open("backups.backups"), "New backup")
    assert "backup_folders: [/mnt/backups]" in unescaped_texts(at)
    assert "Create" not in buttons(at)

    monkeypatch.setitem(vars(served.door.context.config.cluster), "backup_folders", (tmp_path,))
    assert field(at.run(), "Folder ∗").value == f"{tmp_path}/backup"
    field(at, "Folder ∗").set_value(f"{tmp_path}-other")
    assert f"must be in {tmp_path}" in unescaped_texts(press(at, "Create"))
    field(at, "Folder ∗").set_value(f"{tmp_path}/night").run()
    assert f"chronos restore {tmp_path}/night --data-dir" in unescaped_texts(at)
    press(at, "Create")
    assert pages.client.backups.read("backup")["place"] == f"{tmp_path}/night"
