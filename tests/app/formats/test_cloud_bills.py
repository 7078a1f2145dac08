"""Tests for reading cloud bills, both as exported and as saved again by users."""

from __future__ import annotations

import gzip
import io
from datetime import UTC, datetime
from decimal import Decimal

import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet
import pytest

from app.formats.cloud_bills import read_bill
from engine.core.errors import InvalidDocument

FOCUS = """\
ChargeCategory,ChargePeriodStart,ChargePeriodEnd,BillingCurrency,BilledCost,EffectiveCost,ServiceName
Usage,2026-11-01T00:00:00Z,2026-11-02T00:00:00Z,USD,9,1.25,AWS Lambda
Usage,2026-11-02T00:00:00Z,2026-11-03T00:00:00Z,USD,0,0.5,AWS Lambda
Usage,2026-10-01T00:00:00Z,2026-12-01T00:00:00Z,USD,7,7,Amazon S3
Tax,2026-11-01T00:00:00Z,2026-12-01T00:00:00Z,USD,3,3,AWS Lambda
"""
CUR = """\
lineItem/LineItemType,lineItem/UsageStartDate,lineItem/UsageEndDate,lineItem/CurrencyCode,\
lineItem/UnblendedCost,reservation/EffectiveCost,savingsPlan/SavingsPlanEffectiveCost,product/ServiceName
Usage,2026-11-01T00:00:00Z,2026-11-02T00:00:00Z,USD,1.0,0,0,AWS Lambda
SavingsPlanCoveredUsage,2026-11-02T00:00:00Z,2026-11-03T00:00:00Z,USD,5,0,0.5,AWS Lambda
SavingsPlanNegation,2026-11-02T00:00:00Z,2026-11-03T00:00:00Z,USD,-5,0,0,AWS Lambda
DiscountedUsage,2026-11-02T00:00:00Z,2026-11-03T00:00:00Z,USD,0,0.25,0,AWS Lambda
"""


def parquet(text: str) -> bytes:
    """Convert CSV to AWS's newer Parquet export: lower-case names, times without a zone."""
    table = pa.csv.read_csv(io.BytesIO(text.encode()))
    names = {
        "lineItem/": "line_item_",
        "LineItemType": "line_item_type",
        "UsageStartDate": "usage_start_date",
        "UsageEndDate": "usage_end_date",
        "CurrencyCode": "currency_code",
        "UnblendedCost": "unblended_cost",
        "reservation/EffectiveCost": "reservation_effective_cost",
        "savingsPlan/SavingsPlanEffectiveCost": "savings_plan_savings_plan_effective_cost",
        "product/ServiceName": "product_service_name",
    }
    columns = table.column_names
    for old, new in names.items():
        columns = [column.replace(old, new) for column in columns]
    out = io.BytesIO()
    pa.parquet.write_table(table.rename_columns(columns), out)
    return out.getvalue()


@pytest.mark.parametrize(
    ("name", "data", "service"),
    [
        ("focus.csv", FOCUS.encode(), "ServiceName"),
        ("focus.csv", FOCUS.replace(",", ";").replace(".", ",").encode("utf-16"), "ServiceName"),
        ("focus.csv", b"Costs of November\n\n" + FOCUS.encode(), "service name"),
        (
            "focus.csv",
            FOCUS.replace(",USD", ", USD").replace(",AWS", ", AWS").encode(),
            "ServiceName",
        ),
        ("focus.csv", b"Costs of November\n" + FOCUS.upper().encode(), "SERVICENAME"),
        ("cur.csv.gz", gzip.compress(CUR.encode()), "product/ServiceName"),
        ("cur.snappy.parquet", parquet(CUR), "product_service_name"),
    ],
)
def test_usage_charges_of_a_service_are_summed(name: str, data: bytes, service: str) -> None:
    charge = read_bill(io.BytesIO(data), name, [f"{service}=aws *"])
    assert charge.billed == Decimal("1.75")
    days = (datetime(2026, 11, 1, tzinfo=UTC), datetime(2026, 11, 3, tzinfo=UTC))
    assert (charge.since, charge.until) == days


@pytest.mark.parametrize(
    ("text", "where", "words"),
    [
        ("name,cost\na,1\n", "", "does not have the columns of a cloud"),
        (FOCUS, "Service=AWS Lambda", "names no column"),
        (FOCUS, "AWS Lambda", "is not COLUMN=TEXT"),
        (FOCUS, "ServiceName=Lambda", "has no matching usage charges"),
        (FOCUS.replace("USD", "EUR"), "", "line 2 is in EUR"),
        (FOCUS.replace("1.25", "much"), "", "line 2 has no number in EffectiveCost"),
    ],
)
def test_invalid_bill_is_rejected_with_the_reason(text: str, where: str, words: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        read_bill(io.BytesIO(text.encode()), "bill.csv", [where] if where else [])
    (problem,) = refused.value.problems
    assert words in f"{problem.field} {problem.reason}"


def test_truncated_file_is_rejected() -> None:
    compressed = gzip.compress(CUR.encode())
    with pytest.raises(InvalidDocument, match="damaged"):
        read_bill(io.BytesIO(compressed[: len(compressed) // 2]), "cur.csv.gz")


@pytest.mark.parametrize(
    ("net_costs", "billed"),
    [(("0.9,,", ",,0.4", ",,", ",0.2,"), "1.5"), (("0,,", ",,", ",,", ",,"), "0.75")],
)
def test_net_costs_count_where_aws_has_filled_them(net_costs: tuple[str, ...], billed: str) -> None:
    header = (
        "lineItem/NetUnblendedCost,reservation/NetEffectiveCost,"
        "savingsPlan/NetSavingsPlanEffectiveCost"
    )
    text = "\n".join(map(",".join, zip(CUR.splitlines(), (header, *net_costs), strict=True)))
    assert read_bill(io.BytesIO(text.encode()), "cur.csv").billed == Decimal(billed)
