"""The import wizard's steps for a file of finished runs: columns, preview and result."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.columns import IGNORED, METRIC, Plan, make_plan
from app.client.errors import ApiError, Unreachable
from app.client.history_import import Account, import_lines, job_mapping_of, label_of, plan_import
from app.client.past_runs import Reading, own_words, to_document, zone_note, zone_of
from app.client.sheets import Sheet, form_of
from app.console.panel import panel, parts
from app.console.session import Console, show_error
from app.console.table import Cell, by_column, static_table
from app.console.widgets.format import exact_time, plain
from app.console.widgets.layout import section
from app.console.widgets.upload import encoding_choice, show_file_problems
from app.formats.spelled import Order, Sign
from engine.core.errors import InvalidDocument

if TYPE_CHECKING:
    from streamlit.runtime.uploaded_file_manager import UploadedFile

PREVIEW_ROWS: Final = 8
REFUSALS_SHOWN: Final = 200
WORDS_SHOWN: Final = 20
FIELDS: Final = {
    "job_name": "Job",
    "scheduled_time": "Scheduled time",
    "due_time": "Due time, if later",
    "started_at": "Started",
    "completed_at": "Ended",
    "scheduled_date": "Scheduled date, if separate",
    "started_date": "Start date, if separate",
    "completed_date": "End date, if separate",
    "duration": "Duration",
    "duration_s": "Duration, s",
    "duration_ms": "Duration, ms",
    "duration_us": "Duration, µs",
    "duration_min": "Duration, min",
    "duration_h": "Duration, h",
    "duration_unit": "Duration unit, if separate",
    "timezone": "Time zone, if separate",
    "status": "Status",
    "exit_code": "Exit code",
    "status_code": "HTTP status",
    "error": "Error",
    "attempts": "Attempts",
    "trigger": "Trigger",
    "namespace": "Namespace",
    "job_group": "Job group",
    "job_id": "Job ID",
    "run_id": "Run ID",
    METRIC: "Metric",
    "cpu_ms": "CPU time, ms",
    "cpu_s": "CPU time, s",
    "peak_memory_bytes": "Peak memory, bytes",
    "peak_memory_kb": "Peak memory, KiB",
    "peak_memory_mb": "Peak memory, MiB",
}
"""The labels of the fields that a column can map to, in the order users expect them."""
MATCHES: Final = {
    "name": "by name",
    "origin": "by the job's origin",
    "mapping": "by your mapping",
    "unknown": "no job found",
    "ambiguous": "several jobs found",
}
NOT_READ: Final = "not read"
DATES: Final[dict[Order, str]] = {
    "": "detect from the file",
    "dmy": "3 April, the day first",
    "mdy": "4 March, the month first",
}
SIGNS: Final[dict[Sign, str]] = {
    "": "detect from the file",
    ".": "1.5, with a point",
    ",": "1,5, with a comma",
}


RESULT: Final = "import_result"


@dataclass(frozen=True, slots=True)
class ImportSelection:
    """An uploaded history file and the user's settings for reading it."""

    identity: str
    label: str
    sheet: Sheet
    plan: Plan
    reading: Reading


def import_history(console: Console, file: UploadedFile, options_place: Any) -> None:
    """Show the options in `options_place`, followed by the preview and the import buttons."""
    identity = str(file.file_id)
    try:
        with options_place, section("Options", key="import_options"):
            reading, label, encoding = _options(console, file.name, identity)
        sheet = Sheet(file, form_of(file.name, file), encoding)
        plan, reading = plan_import(sheet, _mapping(sheet, identity), reading)
    except InvalidDocument as error:
        show_file_problems(error, " under Value formats")
        return
    for note in filter(None, [*plan.notes, zone_note(sheet.sample(), plan, reading)]):
        st.caption(f":material/info: {plain(note)}")
    chosen = ImportSelection(identity, label.strip(), sheet, plan, reading)
    _preview(console, chosen)
    _import_buttons(console, chosen)
    _result(console, chosen)


def _options(console: Console, file_name: str, identity: str) -> tuple[Reading, str, str]:
    """Ask for the import settings that the file itself does not specify."""
    default_namespace = console.default_namespace_for("execution:create")
    with st.container(horizontal=True, vertical_alignment="bottom"):
        label = st.text_input(
            "Label",
            label_of(file_name),
            key=f"import_label_{identity}",
            help=(
                "The name of this import. Rows that were already imported under the same "
                "label are skipped."
            ),
            width=170,
        )
        job = st.text_input(
            "Job for all rows",
            key="import_job",
            bind="query-params",
            placeholder="from the file",
            width=170,
        )
        namespace = st.text_input(
            "Namespace",
            key="import_namespace",
            bind="query-params",
            placeholder="from the file",
            help="Match only the jobs in this namespace, also if the file names another.",
            width=170,
        )
        zone = st.text_input(
            "Time zone",
            console.job_zone,
            key="import_timezone",
            bind="query-params",
            help="The time zone of times in the file that have none.",
            width=170,
        )
    with st.expander("Job mapping", icon=":material/link:"):
        job_mapping = st.text_area(
            "Jobs for names in the file",
            key=f"import_jobs_{identity}",
            placeholder="Nightly build=default/nightly",
            help="One NAME=JOB on each line. A dry run lists the names that have no job.",
        )
    with st.expander("Value formats", icon=":material/spellcheck:"):
        row = [*st.columns(2), *st.columns(2)]
        with row[3]:
            encoding = encoding_choice(f"import_encoding_{identity}")
        dates = row[0].selectbox(
            "Meaning of 03/04/2026",
            list(DATES),
            format_func=DATES.__getitem__,
            key=f"import_dates_{identity}",
        )
        decimal = row[1].selectbox(
            "Decimal separator",
            list(SIGNS),
            format_func=SIGNS.__getitem__,
            key=f"import_decimal_{identity}",
        )
        status_words = row[2].text_input(
            "Status mapping",
            key=f"import_words_{identity}",
            placeholder="YELLOW=success, RED=failed",
            help=(
                "Map unrecognized status words to run statuses, as comma-separated "
                "WORD=status pairs."
            ),
        )
    reading = Reading(
        zone=zone_of(zone.strip() or console.job_zone),
        job=job,
        namespace=namespace or ("" if default_namespace == "default" else default_namespace),
        only_namespace=namespace,
        job_mapping=job_mapping_of(filter(str.strip, job_mapping.splitlines())),
        dates=dates,
        decimal=decimal,
        words=own_words(filter(str.strip, status_words.split(","))),
    )
    return reading, label, encoding


def _mapping(sheet: Sheet, identity: str) -> dict[str, str]:
    """Show the guessed field for each column, and return the mapping as the user set it."""
    try:
        guessed = make_plan(sheet.columns, {}, job="any", sample=sheet.sample()).columns
    except InvalidDocument:
        guessed = {}  # the column names are not enough; the user must map them
    fields = [NOT_READ, *FIELDS]
    by_column = {column: target.partition(":")[0] for target, column in guessed.items()}
    first = next(sheet.lines(), None)
    mapping = {}
    with section("Columns", "the field that each column is imported as", key="import_columns"):
        layout_columns = st.columns(4)
        for number, column in enumerate(sheet.columns):
            chosen = layout_columns[number % len(layout_columns)].selectbox(
                plain(column) or "(no name)",
                fields,
                index=fields.index(by_column.get(column, NOT_READ)),
                format_func=lambda target: FIELDS.get(target, "Not imported"),
                key=f"import_map_{identity}_{column}",
                help=_example(first.values.get(column) if first else None),
            )
            mapping[column] = IGNORED if chosen == NOT_READ else chosen
    return mapping


def _example(value: Any) -> str:
    return f"First row: {plain(str(value)[:80]) or 'empty'}"


def _preview(console: Console, chosen: ImportSelection) -> None:
    rows: list[dict[str, Cell]] = []
    for line in islice(chosen.sheet.lines(), PREVIEW_ROWS):
        error_detail, document = line.fault, dict[str, Any]()
        if error_detail is None:
            try:
                document = to_document(line.values, chosen.plan, chosen.reading)
            except InvalidDocument as error:
                error_detail = error.problems[0]
        rows.append(
            {
                "line": line.number,
                "problem": str(replace(error_detail, hint=_console_hint(error_detail.hint)))
                if error_detail
                else "",
                "job": document.get("job_name") or document.get("job_id") or "",
                "scheduled": _format_time(
                    document.get("due_time") or document.get("scheduled_time"), console.zone
                ),
                "started": _format_time(document.get("started_at"), console.zone),
                "ended": _format_time(document.get("completed_at"), console.zone),
                "status": document.get("status", ""),
                "error": document.get("error", ""),
                **{
                    f"metric {name}": str(document.get("metrics", {}).get(name, ""))
                    for name in chosen.plan.metrics
                },
            }
        )
    values = {title: [row[title] for row in rows] for title in (rows[0] if rows else ())}
    if not any(values.get("problem", ())):
        values.pop("problem", None)
    caption = f"the first rows as they will be imported · times in {console.zone}"
    with section("Preview", caption, key="import_preview"):
        static_table(values, key="import_rows", noun="row", wrapped=("problem",))


def _format_time(text: str | None, zone: str) -> str:
    return exact_time(text, zone) if text else ""


def _import_buttons(console: Console, chosen: ImportSelection) -> None:
    with st.container(horizontal=True, vertical_alignment="center"):
        imports = st.button("Import", type="primary", icon=":material/upload:")
        tries = st.button("Dry run", icon=":material/rule:")
        st.caption(
            "An interrupted import can be restarted: rows that were already imported are skipped."
        )
    if imports or tries:
        st.session_state.pop(RESULT, None)
        account = _run(console, chosen, dry_run=tries)
        if account is not None:
            st.session_state[RESULT] = (chosen.identity, chosen.label, tries, account)


def _run(console: Console, chosen: ImportSelection, *, dry_run: bool) -> Account | None:
    """Import all rows with a progress bar. Return None if the node refused or was unreachable."""
    total = max(1, sum(1 for _ in chosen.sheet.lines()))
    bar = st.progress(0.0, f"0 of {total} rows")
    account = None
    try:
        for account in import_lines(
            console.client,
            chosen.label,
            chosen.sheet.lines(),
            chosen.plan,
            chosen.reading,
            dry_run=dry_run,
        ):
            bar.progress(min(1.0, account.lines / total), f"{account.lines} of {total} rows")
    except ApiError as error:
        show_error(error)
        return None
    except Unreachable as error:
        st.error(
            f"**The node is not responding.** {plain(error.reason)} The rows imported so "
            "far are saved; import the file again for the rest.",
            icon=":material/cloud_off:",
        )
        return None
    finally:
        bar.empty()
    return account


def _result(console: Console, chosen: ImportSelection) -> None:
    """Show the result of the last import or dry run of this file under this label."""
    identity, label, was_dry, account = st.session_state.get(RESULT, ("", "", False, None))
    # The stored result may be that of a file or label which the user has replaced since.
    if account is None or (identity, label) != (chosen.identity, chosen.label):
        return
    title = "Dry run: nothing was written" if was_dry else "Imported"
    with section(title, f"label {plain(label)} · {account.lines} rows", key="import_result"):
        counts = {
            "Would be imported" if was_dry else "Imported": account.imported,
            "Already imported": account.duplicates,
            "Rejected": account.refused,
        }
        tiles = (parts.tile(name, "", f"{count:,}", None, None) for name, count in counts.items())
        panel(parts.tiles(3, *tiles), key="import_counts")
        if status_words := account.told_words():
            descriptions = [
                f"{plain(entry['word'])} as {entry['status']} ({entry['rows']})"
                for entry in status_words
            ]
            st.caption(f"Read {', '.join(descriptions[:WORDS_SHOWN])}")
        for warning in account.warnings(label, dry_run=was_dry):
            st.warning(plain(warning), icon=":material/warning:")
        if account.refusals:
            _refusals(account)
        if account.jobs:
            _jobs(account)
        if not was_dry and account.imported:
            console.link("Runs", "executions")


def _console_hint(hint: str) -> str:
    """Rewrite a hint to point to this page's setting instead of a `chronosctl` option.

    >>> _console_hint("specify the decimal separator with --decimal . or ,")
    'specify the decimal separator under Value formats'
    >>> _console_hint("specify the time zone, for example with --timezone Europe/Paris")
    'specify the time zone'
    """
    advice, _, option = hint.partition(" with --")
    if option.startswith("timezone"):
        return advice.removesuffix(", for example")
    if option.startswith("map-job"):
        return f"{advice} under Job mapping"
    return f"{advice} under Value formats" if option else hint


def _jobs(account: Account) -> None:
    rows = [
        (job["source"], job["job"] or "", MATCHES[job["match"]], job["rows"])
        for job in account.job_report()
    ]
    titles = ["name in the file", "job", "match", "rows"]
    static_table(by_column(titles, rows), key="import_job_matches", noun="name")


def _refusals(account: Account) -> None:
    refusals = account.refusals[:REFUSALS_SHOWN]
    if len(account.refusals) > len(refusals):
        st.caption(f"Showing the first {len(refusals)} errors.")
    values: dict[str, Sequence[Cell]] = {
        "line": [refusal.line for refusal in refusals],
        "column": [refusal.field for refusal in refusals],
        "reason": [refusal.reason for refusal in refusals],
        "hint": [_console_hint(refusal.hint) for refusal in refusals],
    }
    static_table(values, key="import_refusals", noun="error", wrapped=("reason", "hint"))
