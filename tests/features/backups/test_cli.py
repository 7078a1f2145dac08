"""Tests for `chronosctl cluster backup`."""

from __future__ import annotations

import pytest
from typer.testing import CliRunner

from app.cli.main import app
from app.client.api import ApiClient


def test_status_list_shows_the_whole_error(monkeypatch: pytest.MonkeyPatch) -> None:
    error = "chronos-2 may not write to /mnt/backups/chronos: add it to cluster.backup_folders"
    backups = [{"backup": "night", "state": "failing", "error": error}]
    monkeypatch.setattr(ApiClient, "request", lambda *_: {"backups": backups})
    assert error in CliRunner().invoke(app, ["cluster", "backup", "status"]).stdout
