"""The `chronosctl compliance` command, which evaluates compliance controls."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import REFUSED, connected
from app.client.compliance import status_label, totals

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
        raise typer.BadParameter("name a framework, such as soc2", param_hint="--file")
    with connected(context) as client:
        results = [client.framework(framework)] if framework else client.frameworks()
        if file is not None:
            file.write_bytes(client.compliance_report(framework, file.suffix.lstrip(".").lower()))
            write(f"Wrote {file}: {totals(results[0])}")
        elif framework:
            show(results[0], output, _lines(results[0]))
        else:
            columns = ("framework", "title", "passed", "failed", "unknown")
            show(results, output, rows(results, columns))
    if check and any(result["failed"] for result in results):
        raise typer.Exit(REFUSED)
    if check and any(result["unknown"] > result.get("manual", 0) for result in results):
        raise typer.Exit(INCONCLUSIVE)


def _lines(result: dict[str, Any]) -> Iterator[str]:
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
