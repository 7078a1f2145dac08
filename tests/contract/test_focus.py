"""The cost export, checked with the official FOCUS 1.2 validator."""

from __future__ import annotations

import csv
from decimal import Decimal
from pathlib import Path

import pytest

from analytics.cost.focus import COLUMNS, focus_rows
from analytics.cost.ledger import ledger
from analytics.cost.money import DOLLAR
from analytics.cost.periods import day_spans, period_of
from analytics.cost.prices import Rate
from app.features.costs.price_books import cloud_services
from engine.model.kinds.rate import RateSpec
from tests.kit.focus import violated_rules
from tests.kit.paid_runs import PaidRuns, Run

pytestmark = pytest.mark.external

ZONE = "Europe/Berlin"
RATES = [
    Rate("cloud", RateSpec(service="aws/fargate", egress=0.3, late_hour=1.1, discount=12.5)),
    Rate("own", RateSpec(jobs=("b",), machine_hour=0.1, call=0.01)),
]


def test_the_public_validator_accepts_an_export(tmp_path: Path) -> None:
    october = period_of("2026-10", ZONE, 0)
    noon = october.since + 12 * 3_600_000_000
    past = PaidRuns(
        [
            Run("a", noon, tags={"team": '=cmd|"x",y'}, late_ms=900),
            Run("a", noon, (10.0, 20.0, 30.0), 5.0, version=2),
            Run("b", noon, (1e6,)),
        ]
    )
    rows, total = [], 0
    for _, begin, end in day_spans(ZONE, october.since, october.since + 3 * 86_400_000_000):
        day = ledger(past, begin, end, ZONE, RATES, cloud_services())
        rows += focus_rows(day, october, "Chronos", cloud_services())
        total += day.total
    assert sum(Decimal(row["BilledCost"]) for row in rows) * DOLLAR == total
    file = tmp_path / "costs.csv"
    with file.open("w", newline="") as out:
        writer = csv.DictWriter(out, COLUMNS, restval="")
        writer.writeheader()
        writer.writerows(rows)
    assert violated_rules(file) == set()
