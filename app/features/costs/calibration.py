"""Compares costs computed from a configured price with a real bill, and suggests a discount."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING, Final

from analytics.charts.units import dollars
from analytics.cost.ledger import total_of
from analytics.cost.money import DOLLAR, exact_decimal, in_dollars, rounding_unit
from app.features.costs.breakdown import CURRENCY, CostSource, costs_between
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.kinds.rate import DISCOUNT_MIN, OWN_PRICES

if TYPE_CHECKING:
    from app.features.costs.schemas import Calibration

TOLERANCE_PERCENT: Final = 0.5
"""A bill within this percentage of the computed cost counts as matching it."""


def calibrate_price(
    source: CostSource, name: str, billed: float, since: Instant, until: Instant
) -> Calibration:
    """Compare a billed amount with the computed cost of the runs that use a price.

    Args:
        source: the source of all runs and prices.
        name: the name of the price (a `rate` resource).
        billed: the billed amount, in dollars.
        since: the start of the billing period.
        until: the end of the billing period.

    Raises:
        InvalidDocument: no run in the period uses this price.
    """
    costs = costs_between(source, since, until, "UTC")
    runs = total_of(sums for key, sums in costs.jobs.items() if costs.prices[key].rate.name == name)
    computed = runs.total - runs.waiting  # cloud providers do not bill for waiting time
    if computed <= 0:
        reason = f"no run in that period has a cost under the rate {name}"
        raise InvalidDocument(
            [
                Problem(
                    "rate",
                    reason,
                    "run chronosctl insight cost by rate to see which rates were used",
                )
            ]
        )
    spec = next(rate.spec for rate in source.rates if rate.name == name)
    ratio = exact_decimal(billed) * DOLLAR / computed
    suggested_discount = round(float(100 - ratio * (100 - exact_decimal(spec.discount))), 2)
    is_listed = bool(spec.service) and all(getattr(spec, field) is None for field in OWN_PRICES)
    is_even = abs(ratio - 1) * 100 < TOLERANCE_PERCENT
    fits = is_listed and not is_even and DISCOUNT_MIN <= suggested_discount < 100
    (cost,) = in_dollars([computed], rounding_unit(computed))
    summary = f"{dollars(billed)} was billed, and Chronos computed {dollars(cost)}"
    return {
        "rate": name,
        "start_date": rfc3339(since),
        "end_date": rfc3339(until),
        "currency": CURRENCY,
        "billed_cost": billed,
        "computed_cost": cost,
        "execution_count": runs.runs,
        "discount": spec.discount,
        "suggested_discount": suggested_discount if fits else None,
        "summary": f"{summary}, {_describe_difference(ratio)}",
    }


def _describe_difference(ratio: Decimal) -> str:
    """Describe how much the computed cost differs from the bill.

    >>> _describe_difference(Decimal("0.8"))
    '20 % too high'
    >>> _describe_difference(Decimal("1.25"))
    '25 % too low'
    >>> _describe_difference(Decimal("1.001"))
    'which matches'
    """
    percent = (ratio - 1) * 100
    if abs(percent) < TOLERANCE_PERCENT:
        return "which matches"
    return f"{abs(percent):.0f} % too {'low' if percent > 0 else 'high'}"
