"""Exports costs in FOCUS 1.2, the open billing format used by clouds and FinOps tools."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final

import orjson

from analytics.cost.ledger import Ledger
from analytics.cost.money import DOLLAR, exact_decimal
from analytics.cost.periods import Period
from analytics.cost.prices import Service
from engine.core.clock import SECOND_US, to_datetime
from engine.core.ids import Instant

CHARGES: Final = {
    "compute": "Work of",
    "invocations": "Calls of",
    "egress": "Data sent out by",
    "retries": "Retries of",
    "waiting": "Waiting of",
}
PROVIDERS: Final = {
    "aws": "AWS",
    "gcp": "Google Cloud",
    "azure": "Microsoft",
}
CUSTOM_PROVIDER: Final = "Own rates"
COLUMNS: Final = (
    *("AvailabilityZone", "BilledCost", "BillingAccountId", "BillingAccountName"),
    *("BillingAccountType", "BillingCurrency", "BillingPeriodEnd", "BillingPeriodStart"),
    *("ChargeCategory", "ChargeClass", "ChargeDescription", "ChargeFrequency"),
    *("ChargePeriodEnd", "ChargePeriodStart", "CommitmentDiscountCategory"),
    *("CommitmentDiscountId", "CommitmentDiscountName", "CommitmentDiscountStatus"),
    *("CommitmentDiscountType", "ConsumedQuantity", "ConsumedUnit", "ContractedCost"),
    *("ContractedUnitPrice", "EffectiveCost", "InvoiceId", "InvoiceIssuerName", "ListCost"),
    *("ListUnitPrice", "PricingCategory", "PricingQuantity", "PricingUnit", "ProviderName"),
    *("PublisherName", "RegionId", "RegionName", "ResourceId", "ResourceName", "ResourceType"),
    *("ServiceCategory", "ServiceName", "ServiceSubcategory", "SkuId", "SkuPriceId"),
    *("SubAccountId", "SubAccountName", "SubAccountType", "Tags"),
)
"""The columns required by FOCUS 1.2, plus those of 1.0 that older readers require, sorted."""


def focus_rows(
    day: Ledger, period: Period, cluster: str, services: Mapping[str, Sequence[Service]]
) -> Iterator[dict[str, Any]]:
    """Yield one day's FOCUS rows: each job's charges and the cost of idle machines.

    Args:
        day: the ledger for that day.
        period: the billing period that contains the day.
        cluster: the name to use as the billing account.
        services: the cloud services from the price books.
    """
    common = {
        "BillingAccountId": cluster,
        "BillingAccountName": cluster,
        "BillingAccountType": "Cluster",
        "BillingCurrency": "USD",
        "BillingPeriodStart": _format_time(period.since),
        "BillingPeriodEnd": _format_time(period.until),
        "ChargePeriodStart": _format_time(day.since),
        "ChargePeriodEnd": _format_time(day.until + SECOND_US - 1),  # round up to a whole second
        "ChargeCategory": "Usage",
        "ChargeFrequency": "Usage-Based",
        "ServiceCategory": "Compute",
        "PricingCategory": "Standard",
    }
    for key in sorted(day.jobs):
        ran, rate, sums = day.ran[key], day.prices[key].rate, day.jobs[key]
        name = f"{ran.namespace}/{ran.name}"
        about = common | {
            **_service_columns(rate.name, rate.spec.service, services),
            "ResourceId": ran.job_id,
            "ResourceName": name,
            "ResourceType": "Job",
            "SubAccountId": ran.namespace,
            "SubAccountName": ran.namespace,
            "SubAccountType": "Namespace",
            "Tags": orjson.dumps(dict(ran.tags)).decode(),
        }
        for part, description in CHARGES.items():
            if amount := getattr(sums, part):
                listed = 1 - exact_decimal(rate.spec.discount if rate.spec.service else 0) / 100
                yield about | _charge_columns(
                    amount, f"{description} {name}", f"{rate.name}/{part}", listed
                )
    for name, amount in sorted(day.idle.items()):
        if amount:
            about = common | _service_columns(name, "", services) | {"Tags": "{}"}
            yield about | _charge_columns(
                amount, f"Machines of {name} without work", f"{name}/idle"
            )


def _service_columns(
    rate: str, service: str, services: Mapping[str, Sequence[Service]]
) -> dict[str, str]:
    versions = services.get(service)
    provider = PROVIDERS.get(service.partition("/")[0], CUSTOM_PROVIDER)
    return {
        "ProviderName": provider,
        "PublisherName": provider,
        "InvoiceIssuerName": provider,
        "ServiceSubcategory": "Serverless Compute" if versions else "Other (Compute)",
        "ServiceName": versions[0].title if versions else rate,
    }


def _charge_columns(
    amount: int, description: str, sku: str, listed: Decimal = Decimal(1)
) -> dict[str, str]:
    """Return the FOCUS cost columns for one charge.

    A day's usage counts as one unit, so that price times quantity equals the cost exactly.
    """
    cost = _format_decimal(Decimal(amount) / DOLLAR)
    before = _format_decimal(Decimal(amount) / DOLLAR / listed) if listed else cost
    return {
        "BilledCost": cost,
        "EffectiveCost": cost,
        "ContractedCost": cost,
        "ContractedUnitPrice": cost,
        "ListCost": before,
        "ListUnitPrice": before,
        "PricingQuantity": "1.0",
        "PricingUnit": "Days",
        "ConsumedQuantity": "1.0",
        "ConsumedUnit": "Days",
        "ChargeDescription": description,
        "SkuId": sku,
        "SkuPriceId": sku,
    }


def _format_decimal(number: Decimal) -> str:
    """Format a decimal number without an exponent.

    >>> _format_decimal(Decimal("1E-7")), _format_decimal(Decimal("2.500"))
    ('0.0000001', '2.5')
    """
    text = f"{number:.15f}".rstrip("0")
    return text + "0" if text.endswith(".") else text


def _format_time(instant: Instant) -> str:
    return to_datetime(instant // SECOND_US * SECOND_US).strftime("%Y-%m-%dT%H:%M:%SZ")
