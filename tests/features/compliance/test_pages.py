"""Tests that the Compliance page shows control statuses and records attestations."""

from __future__ import annotations

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import Pages


def test_a_failed_control_shows_its_remediation_and_can_be_attested(real_pages: Pages) -> None:
    at = real_pages.open("compliance.compliance")
    at.button_group(key="framework").set_value("pci_dss").run()
    assert "close: failed" in texts(at)
    assert "**Remediation:** " in texts(at)
    at.text_area[0].set_value("10,000 rows were there")
    assert "unknown, needs manual evidence" in texts(press(at, "Attest"))
    (attestation,) = real_pages.client.api.attestations.list()
    assert attestation["evidence"] == "10,000 rows were there"
