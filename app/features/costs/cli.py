"""The `chronosctl insight cost` commands, which show what runs cost and why that changed."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal
from zoneinfo import ZoneInfo

import typer

from analytics.charts.units import dollars
from app.cli.files import encoding, opened
from app.cli.listing import Listing, list_command
from app.cli.options import OutputFile
from app.cli.output import Output, OutputOption, columns_of, rows, show, table_of, write
from app.cli.session import connected
from app.cli.times import format_time
from app.formats.cloud_bills import read_bill
from app.formats.spelled import Spelling
from engine.core.english import counted
from engine.timing.zones import find_zone

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Show what runs cost, and why the cost changed.", no_args_is_help=True)

PERIOD: Final = (
    "The current day, week, month, quarter or year, or a specific period such as 2026-11 or 2026."
)
Period = Annotated[str, typer.Option("--period", "-p", help=PERIOD)]
Zone = Annotated[str, typer.Option("--timezone", help="Time zone in which days start and end.")]


@app.command("show")
def show_cost(
    context: typer.Context,
    period: Period = "month",
    timezone: Zone = "UTC",
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the total cost of a period and its breakdown."""
    with connected(context) as client:
        summary = client.cost.summary(period=period, timezone=timezone)
    trend, runs = summary["trend"], counted(summary["execution_count"], "run")
    lines = [
        (
            f"{summary['period']}: {dollars(summary['total_cost'])} for {runs}, "
            f"{dollars(trend['change'], signed=True)} compared with the same part of "
            f"{trend['previous_period']}"
        ),
        *columns_of(_breakdown_rows(summary["breakdown"])),
    ]
    if summary["unpriced_jobs"]:
        lines.append(
            f"{counted(summary['unpriced_jobs'], 'job')} without a price, because no rate "
            "applies; see: chronosctl explain rate"
        )
    show(summary, output, lines)


@app.command("why")
def why(
    context: typer.Context,
    period: Period = "month",
    timezone: Zone = "UTC",
    output: OutputOption = Output.TABLE,
) -> None:
    """Explain why a period cost more or less than the same part of the previous period."""
    with connected(context) as client:
        result = client.cost.reasons(period=period, timezone=timezone)
    first = (
        f"{result['period']} costs {dollars(result['total_cost'])}; the same part of "
        f"{result['previous_period']} cost {dollars(result['previous_cost'])}"
    )
    table = [
        [dollars(reason["change"], signed=True), job_label(reason), reason["summary"]]
        for reason in result["reasons"]
    ]
    if result["others"]["count"]:
        others = result["others"]
        table.append([dollars(others["change"], signed=True), f"{others['count']:,} others", ""])
    show(result, output, [first, *table_of([["CHANGE", "JOB", "WHY"], *table])])


@app.command("by")
def by_group(
    context: typer.Context,
    group: Annotated[
        str,
        typer.Argument(help="What to group by: job, team, namespace, target, rate or tag:KEY."),
    ],
    period: Period = "month",
    timezone: Zone = "UTC",
    output: OutputOption = Output.TABLE,
) -> None:
    """Break down a period's total cost by group of jobs."""
    with connected(context) as client:
        report = client.cost.chargeback(group_by=group, period=period, timezone=timezone)
    table = [
        [
            dollars(entry["cost"]),
            f"{entry['percentage']:.1f} %",
            f"{entry['execution_count']:,}",
            entry["name"],
        ]
        for entry in report["entries"]
    ]
    total = [dollars(report["total_cost"]), "", "", "together"]
    show(report, output, table_of([["COST", "SHARE", "RUNS", group.upper()], *table, total]))


@app.command("budgets")
def budgets(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Show each budget's spending, and the day on which it will be exceeded."""
    with connected(context) as client:
        states = client.cost.list_budget_states()["budgets"]
    columns = ("name", "state", "amount", "current_spend", "forecast_spend", "exceeded_on")
    show(states, output, rows(states, columns))


def _savings_table(savings: list[Any]) -> list[str]:
    if not savings:
        return ["(no saving was confirmed by a backtest on later runs)"]
    table = [
        [dollars(saving["saves"]), job_label(saving), saving["summary"], saving["tested"]]
        for saving in savings
    ]
    return table_of([["SAVES", "JOB", "HOW", "TEST"], *table])


@app.command("savings")
@list_command(name="{namespace}/{job_name}", namespace_field="namespace")
def savings(listing: Listing) -> None:
    """List recommendations and how much they would have saved in the last 28 days."""
    listing.show(listing.client.cost.list_savings(), "savings", _savings_table)


@app.command("run")
def run(
    context: typer.Context,
    execution: Annotated[str, typer.Argument(help="ID of a finished run.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the cost of one run and its breakdown."""
    with connected(context) as client:
        result = client.cost.execution(execution)
    total = "no price applies" if result["total_cost"] is None else dollars(result["total_cost"])
    parts = _breakdown_rows(result["breakdown"])
    show(result, output, columns_of([["total", total], *parts]))


@app.command("export")
def export(
    context: typer.Context,
    period: Period = "month",
    timezone: Zone = "UTC",
    file: OutputFile = None,
) -> None:
    """Export a period's costs as a CSV file in FOCUS 1.2 format, for FinOps tools."""
    with connected(context) as client:
        params = {"period": period, "timezone": timezone}
        content = client.send("GET", "/api/v1/cost/export", params).content
    if file is None:
        sys.stdout.write(content.decode())
    else:
        file.write_bytes(content)


@app.command("calibrate")
def calibrate(
    context: typer.Context,
    rate: Annotated[
        str, typer.Argument(help="Name of the price (`rate`) whose runs the bill covers.")
    ],
    file: Annotated[
        Path, typer.Argument(help="The bill, in FOCUS format or as an AWS Cost and Usage Report.")
    ],
    where: Annotated[
        list[str] | None,
        typer.Option(
            metavar="COLUMN=TEXT",
            help="Use only the bill's rows that match. Can be repeated, and * is a wildcard.",
        ),
    ] = None,
    timezone: Annotated[str, typer.Option(help="Time zone for times that specify none.")] = "UTC",
    dates: Annotated[
        Literal["dmy", "mdy"] | None,
        typer.Option(
            help="Whether the day (dmy) or the month (mdy) comes first in dates such as 03/04/2026."
        ),
    ] = None,
    decimal: Annotated[
        Literal[".", ","] | None, typer.Option(help="Decimal separator used in the bill.")
    ] = None,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")] = False,
) -> None:
    """Compare a cloud bill with the computed costs, and adjust the price's discount to match."""
    with connected(context) as client:
        spelling = Spelling(ZoneInfo(find_zone(timezone).name), dates or "", decimal or "")
        with opened(file) as stream:
            charge = read_bill(stream, file.name, where or (), encoding(), spelling)
        calibration = client.cost.calibrate_rate(
            rate=rate,
            billed=float(charge.billed),
            since=charge.since.isoformat(),
            until=charge.until.isoformat(),
        )
        days = f"{format_time(charge.since)} to {format_time(charge.until)}"
        write(f"{days}: {calibration['summary']}.")
        discount = calibration["suggested_discount"]
        if discount is None:
            return
        if not yes:
            typer.confirm(
                f"Change the discount from {calibration['discount']} to {discount}?", abort=True
            )
        client.rates.patch(rate, {"discount": discount})
        write(f"{rate} has a discount of {discount} percent")


@app.command("prices")
@list_command()
def prices(listing: Listing) -> None:
    """List the cloud services whose published prices a `rate` can use."""
    listing.show(listing.client.cost.list_prices(), "services", ("name", "title", "since"))


def _breakdown_rows(breakdown: Mapping[str, Any]) -> list[list[str]]:
    return [[name, dollars(cost)] for name, cost in breakdown.items() if cost]


def job_label(reason: types.CostReason | types.Saving) -> str:
    """Return the display name of the job in a cost entry."""
    namespace = reason["namespace"]
    return f"{namespace}/{reason['job_name']}" if namespace else reason["job_name"]
