"""Tests that the output, exit code and reports of `chronosctl access compliance` agree."""

from __future__ import annotations

import csv
import json
import re
from pathlib import Path

import openpyxl
import pypdf
import pytest

from app.features.compliance.checks import CHECKS
from engine.core.clock import to_datetime
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run


@pytest.mark.slow
def test_every_format_shows_the_same_statuses(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    today = str(to_datetime(served_api_node.clock.now_us()).date())
    body = {"deed": "access_review", "done_on": today, "evidence": "W" * 2_000}
    draft = Draft(kind="attestation", namespace="", name="longer-than-a-page", body=body)
    served_api_node.store.apply(ApplyResources(save=(draft,)))
    result = json.loads(run("access", "compliance", "pci_dss", "-o", "json").stdout)
    statuses = [(control["control_id"], control["status"]) for control in result["controls"]]
    assert {status for _, status in statuses} == {"passed", "failed", "unknown"}
    totals = "{passed} passed, {failed} failed, {unknown} unknown ({manual} needing".format(
        **result
    )

    assert result.pop("controls")
    assert result in json.loads(run("access", "compliance", "-o", "json").stdout)
    table = run("access", "compliance", "pci_dss").stdout
    assert re.findall(r"^([\d.]+) +(\w+)", table, re.MULTILINE)[: len(statuses)] == statuses
    assert totals in table
    assert "7.2.4: unknown, needs manual evidence" in table

    files = {suffix: tmp_path / f"report.{suffix}" for suffix in ("pdf", "xlsx", "csv")}
    for file in files.values():
        written = run("access", "compliance", "pci_dss", "--check", "-f", str(file))
        assert (written.exit_code, totals in written.stdout) == (1, True), written.output
    text = "".join(page.extract_text() for page in pypdf.PdfReader(files["pdf"]).pages)
    cells = re.findall(r"^(\d+\.\d+\.\d+)\s.*?\b(passed|failed|unknown)\b", text, re.M | re.S)
    assert cells == statuses
    assert text.count("Needs manual evidence") == result["manual"]
    sheet = openpyxl.load_workbook(files["xlsx"]).worksheets[-1]
    assert [(row[0], row[2]) for row in sheet.values][-len(statuses) :] == statuses
    rows = csv.DictReader(files["csv"].read_text(encoding="utf-8-sig").splitlines())
    assert [(row["control_id"], row["status"]) for row in rows] == statuses


@pytest.mark.parametrize(("outcome", "code"), [("manual", 0), ("unknown", 4), ("failed", 1)])
def test_the_exit_code_follows_the_worst_status(
    run: Run, monkeypatch: pytest.MonkeyPatch, outcome: str, code: int
) -> None:
    for name, check in CHECKS.items():
        method = outcome if name == "login" else "passed"
        fixed = check._replace(function=lambda _, found, m=method, **__: getattr(found, m)("x"))
        monkeypatch.setitem(CHECKS, name, fixed)
    assert run("access", "compliance", "soc2", "--check").exit_code == code
    assert run("access", "compliance", "--check").exit_code == code
    assert run("access", "compliance", "soc2").exit_code == 0
