"""The `chronosctl access compliance` command, which evaluates compliance controls."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import REFUSED, connected
from app.features.compliance.client import download_report, status_label, totals

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

INCONCLUSIVE: Final = 4


def compliance(
    context: typer.Context,
    framework: Annotated[
        str,
        typer.Argument(help="Compliance framework to evaluate, such as soc2. Defaults to all."),
    ] = "",
    file: Annotated[
        Path | None,
        typer.Option(
            "--file", "-f", help="Write a report to this file: .html, .pdf, .xlsx or .csv."
        ),
    ] = None,
    check: Annotated[
        bool,
        typer.Option(
            "--check", help="Exit with 1 if a control fails, or 4 if one cannot be evaluated."
        ),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Evaluate the controls of a compliance framework."""
    if file is not None and not framework:
        raise typer.BadParameter(
            "specify the compliance framework to report on, such as soc2", param_hint="--file"
        )
    with connected(context) as client:
        if framework:
            report = client.compliance.read_framework(framework)
            results: list[types.FrameworkSummary] = [report]
            if file is None:
                show(report, output, _lines(report))
            else:
                file.write_bytes(
                    download_report(client, framework, file.suffix.lstrip(".").lower())
                )
                write(f"Wrote {file}: {totals(report)}")
        else:
            results = client.compliance.list_frameworks()["frameworks"]
            columns = ("framework", "title", "passed", "failed", "unknown")
            show(results, output, rows(results, columns))
    if check and any(result["failed"] for result in results):
        raise typer.Exit(REFUSED)
    if check and any(result["unknown"] > result.get("manual", 0) for result in results):
        raise typer.Exit(INCONCLUSIVE)


def _lines(result: types.FrameworkReport) -> Iterator[str]:
    """Yield a table of control statuses, then the evidence of each that did not pass."""
    controls = result["controls"]
    yield from rows(controls, ("control_id", "status", "control_name", "evidence"))
    for control in controls:
        if control["status"] != "passed":
            yield ""
            yield f"{control['control_id']}: {status_label(control)}"
            yield f"  {' '.join(control['evidence'].split())}"
            if control["remediation"]:
                yield f"  Remediation: {control['remediation']}"
    yield ""
    yield totals(result)
