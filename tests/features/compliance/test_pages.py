"""Tests that the Compliance page shows control statuses and records attestations."""

from __future__ import annotations

import pytest

from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press, texts


@pytest.mark.slow
def test_a_failed_control_shows_its_remediation_and_can_be_attested(pages: Pages) -> None:
    at = pages.open("compliance.compliance")
    at.button_group(key="framework").set_value("pci_dss").run()
    assert "· failed" in texts(at)
    assert "Remediation: " in texts(at)
    at.text_area[0].set_value("10,000 rows were there")
    assert "unknown, needs manual evidence" in texts(press(at, "Record evidence"))
    (attestation,) = pages.client.attestations.list()
    assert attestation["evidence"] == "10,000 rows were there"
