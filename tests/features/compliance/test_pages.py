"""Tests that the Compliance page shows control statuses and records attestations."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts


def test_a_failed_control_shows_its_remediation_and_can_be_attested(
    pages: Any, recorder: Any
) -> None:
    at = pages.open("compliance.compliance")
    assert "close: failed" in texts(at)
    assert "unknown, needs manual evidence" in texts(at)
    assert "**Remediation:** Restore a backup" in texts(at)
    at.text_area[0].set_value("10,000 rows were there")
    press(at, "Attest")
    ((args, _),) = recorder.called("save_resource")
    assert args[0] == "attestations"
    assert args[1]["evidence"] == "10,000 rows were there"
