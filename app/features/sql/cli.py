"""The `chronosctl sql` and `chronosctl query` commands, for SQL on the run history."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.documents import read_documents
from app.cli.files import read_text, text_or_file
from app.cli.home import home_namespace
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, cell, show, table_of, write
from app.cli.parameter_marks import names_resource
from app.cli.resources import delete_all
from app.cli.session import NOT_REACHABLE, connected, print_notice, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError, IncompleteResult
from app.features.sql.calls import EXPLAIN_COLUMNS, MEDIA, download_report, download_result
from app.features.sql.report_limits import REPORT_ROWS_MAX
from app.formats.document import write_yaml
from app.formats.text import STDIN
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.core.files import open_atomically
from engine.core.ids import new_query_id
from engine.model.jobs.job import Document
from engine.model.saved_query import distinct_names

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Manage saved SQL queries, and list or cancel running ones.", no_args_is_help=True
)

COLUMNS: Final = ("name", "version", "title", "owner", "description")
INTERRUPTED: Final = 130

Name = Annotated[
    str, typer.Argument(help="The saved query, as name or namespace/name.", callback=names_resource)
]
Param = Annotated[
    list[str] | None,
    typer.Option(
        "--param",
        help=(
            "Value for the parameter $name, as name=value or name:type=value, such as day:date=..."
        ),
    ),
]
Limit = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=100_000,
        help="Maximum number of rows. By default, 1,000 are shown, and a file has all of them.",
    ),
]
File = Annotated[
    Path | None,
    typer.Option(
        "--file",
        "-f",
        help="Write the rows to a .csv, .arrow or .parquet file, or a report with a chart to a "
        ".pdf, .xlsx or .html file.",
    ),
]
Chart = Annotated[
    list[str] | None,
    typer.Option(
        "--chart",
        help="A setting of the report's chart: kind=bar, grouped_bar, line, area, point, "
        "histogram or none; x=, y=, color= or panels= with a column name; or aggregate=count, "
        "total, mean, median, p95, min or max.",
    ),
]
Title = Annotated[str | None, typer.Option("--title", help="Title of the report.")]
Explain = Annotated[
    bool, typer.Option("--explain", help="Show the query plan without running the query.")
]
Analyze = Annotated[
    bool, typer.Option("--analyze", help="Run the query and show where the time was spent.")
]


def sql(
    context: typer.Context,
    statement: Annotated[
        str,
        typer.Argument(
            help="The query to run. Use @FILE to read it from a file, or - for standard input."
        ),
    ],
    limit: Limit = None,
    param: Param = None,
    explain: Explain = False,
    analyze: Analyze = False,
    file: File = None,
    chart: Chart = None,
    title: Title = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Query the run history with read-only SQL. Ctrl+C cancels the query on the node."""
    options: types.QueryRun = _run_options(limit, explain, analyze)
    with connected(context) as client:
        text = read_text(STDIN) if statement == "-" else text_or_file(statement)
        options["parameters"] = parameters_of(param)
        report = _report_options(file, chart, title)
        if file is not None:
            _write_file(client, text, options, file, report)
            return
        show_sql_result(
            _cancellable(client, lambda key: client.sql.run({**options, "sql": text, "id": key})),
            output,
        )


@app.command("list")
@list_command()
def list_queries(
    listing: Listing,
    q: Annotated[
        str | None, typer.Option("-q", help="Only saved queries that match these words.")
    ] = None,
    namespace: InNamespace = None,
) -> None:
    """List saved queries, with user-defined queries before the built-in ones."""
    page = listing.client.request("GET", "/api/v1/queries", {"q": q, "namespace": namespace})
    listing.show(page, "queries", COLUMNS)


@app.command("show")
def show_query(context: typer.Context, name: Name, output: OutputOption = Output.YAML) -> None:
    """Show a saved query in a form that you can edit and save again."""
    with connected(context) as client:
        data = client.queries.read(name)
    show(data, output, write_yaml(data).splitlines())


@app.command()
def save(
    context: typer.Context,
    file: Annotated[
        Path,
        typer.Option("-f", "--file", help="YAML file with the query. Use - for standard input."),
    ],
) -> None:
    """Create or update a saved query.

    Include `version` in the file to avoid overwriting someone else's edit.
    """
    with connected(context) as client:
        for document in read_documents(file, "query", "name:, sql:"):
            data = _save(client, document)
            write(f"{data['name']} saved, version {data['version']}")


@app.command()
def run(
    context: typer.Context,
    name: Name,
    limit: Limit = None,
    param: Param = None,
    explain: Explain = False,
    analyze: Analyze = False,
    file: File = None,
    chart: Chart = None,
    title: Title = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run a saved query; Ctrl+C cancels it on the node."""
    options: types.QueryRun = _run_options(limit, explain, analyze)
    with connected(context) as client:
        options["parameters"] = parameters_of(param)
        report = _report_options(file, chart, title)
        if file is not None:
            query = client.queries.read(name)
            options["parameters"] = _saved_parameters(query, options["parameters"])
            saved_chart = {**(query["chart"] or {}), **report.get("chart", {})}
            report = {"title": query["title"] or name, **report, "chart": saved_chart}
            _write_file(client, query["sql"], options, file, report)
            return
        show_sql_result(
            _cancellable(client, lambda key: client.queries.run(name, {**options, "id": key})),
            output,
        )


@app.command()
def delete(
    context: typer.Context,
    names: Annotated[
        list[str],
        typer.Argument(
            metavar="NAME...",
            help="The saved queries, by name or as namespace/name.",
            callback=names_resource,
        ),
    ],
) -> None:
    """Delete saved queries."""
    delete_all(context, "queries", names)


@app.command("export-database")
def export_database(
    context: typer.Context,
    file: Annotated[Path, typer.Argument(help="File to write, such as history.duckdb.")],
) -> None:
    """Write all tables and views to a DuckDB file, with the rows that you may see."""
    from app.features.sql import database_file  # needs DuckDB

    with connected(context) as client:
        try:
            for table, count in database_file.export_database(client, file):
                print_notice(f"{table}: {counted(count, 'row')}")
        except IncompleteResult as error:
            refuse(f"{file} was not written, because {error}", NOT_REACHABLE)
    print_notice("to get the node's results, start each session with: SET TimeZone = 'UTC';")
    write(f"{file} written")


@app.command()
@list_command(name="id")
def running(listing: Listing) -> None:
    """List the SQL queries that are running on the node."""
    listing.show(listing.client.sql.list_running(), "queries", ("id", "started_at", "sql"))


@app.command()
def cancel(
    context: typer.Context,
    identity: Annotated[str, typer.Argument(help="ID of the running query.")],
) -> None:
    """Cancel a running SQL query."""
    with connected(context) as client:
        client.sql.cancel(identity)
    write(f"{identity} cancelled")


def parameters_of(pairs: list[str] | None) -> Document:
    """Parse `name=value` and `name:type=value` arguments into query parameters.

    >>> parameters_of(["n=3", "job:text=7"])
    {'n': 3, 'job': {'type': 'text', 'value': '7'}}
    """
    parameters: Document = {}
    for pair in pairs or ():
        key, mark, value = pair.partition("=")
        name, _, kind = key.partition(":")
        if not mark or not name:
            raise InvalidDocument(
                [Problem("--param", "must have the form name=value", "--param days=30")]
            )
        parameters[name] = {"type": kind, "value": value} if kind else _parse_value(value)
    return parameters


def _run_options(limit: int | None, explain: bool, analyze: bool) -> types.QueryRun:
    options: types.QueryRun = {"explain": explain, "analyze": analyze}
    if limit is not None:
        options["limit"] = limit
    return options


def _parse_value(text: str) -> Any:
    for read in (int, float):
        try:
            return read(text)
        except ValueError:
            continue
    return {"true": True, "false": False}.get(text, text)


def _cancellable[T](client: ApiClient, run_query: Callable[[str], T]) -> T:
    """Run a query so that Ctrl+C cancels it on the node, instead of only ending the wait."""
    key = new_query_id()
    try:
        return run_query(key)
    except KeyboardInterrupt:
        try:
            client.sql.cancel(key)
        except ApiError:
            refuse("interrupted; the query is no longer running", INTERRUPTED)
        refuse("cancelled", INTERRUPTED)


def _saved_parameters(query: types.Query, given: Document) -> Document:
    """Return the values of a saved query's parameters, with their declared types and defaults."""
    values = dict(given)
    for parameter in query["parameters"]:
        value = given.get(parameter["name"], parameter.get("default"))
        if value is not None and not isinstance(value, dict):
            values[parameter["name"]] = {"type": parameter["type"], "value": value}
    return values


def _report_options(file: Path | None, chart: list[str] | None, title: str | None) -> Document:
    """Return the fields of a report request that `--chart` and `--title` set."""
    report: Document = {"title": title} if title else {}
    if not all("=" in setting for setting in chart or ()):
        raise InvalidDocument(
            [Problem("--chart", "must have the form name=value", "--chart kind=line --chart x=day")]
        )
    if chart:
        report["chart"] = dict(setting.split("=", 1) for setting in chart)
    if report and (file is None or file.suffix.removeprefix(".") not in REPORT_ROWS_MAX):
        hint = "add --file with a name that ends in .pdf, .xlsx or .html"
        raise InvalidDocument([Problem(f"--{next(iter(report))}", "only applies to reports", hint)])
    return report


def _write_file(
    client: ApiClient, text: str, options: types.QueryRun, file: Path, report: Mapping[str, Any]
) -> None:
    form = file.suffix.removeprefix(".")
    if form not in (*MEDIA, *REPORT_ROWS_MAX) or options["explain"] or options["analyze"]:
        hint = (
            "use a file name that ends in .csv, .arrow, .parquet, .pdf, .xlsx or .html, without "
            "--explain and --analyze"
        )
        raise InvalidDocument(
            [Problem("--file", f"the result cannot be written to {file.name}", hint)]
        )

    limit = options.get("limit")

    def download(key: str) -> None:
        query: types.SqlRequest = {"sql": text, "parameters": options["parameters"], "id": key}
        if form in MEDIA and limit is None:
            _save_file(file, client.stream_query(query, MEDIA[form]))
            return
        if form in MEDIA:
            result = download_result(client, {**query, "limit": limit}, form)
        else:
            result = download_report(client, {**query, **report, "limit": limit, "format": form})
        _save_file(file, [result.data])
        if result.truncated and limit:
            _warn_truncated(limit)

    _cancellable(client, download)


def _save_file(file: Path, parts: Iterable[bytes]) -> None:
    """Write a file, which is only created or replaced once all of its parts have arrived."""
    target = file.resolve()
    try:
        with open_atomically(target, temporary=target.with_name(f"{target.name}.part")) as sink:
            size = sum(map(sink.write, parts))
    except IncompleteResult as error:
        refuse(f"{file} was not written, because {error}", NOT_REACHABLE)
    except OSError as error:
        reason = error.strerror or "cannot be written"
        raise InvalidDocument(
            [Problem(str(file), reason, "choose a file in an existing directory")]
        ) from None
    print_notice(f"{size:,} bytes in {file}")


def show_sql_result(data: types.SqlRows, output: Output) -> None:
    """Print the rows of a query result, or its plan."""
    if data["plan"] is not None:
        show(data["plan"], output, data["plan"]["text"].splitlines())
        return
    head = [column["name"] for column in data["columns"]]
    cells = ([*map(_result_cell, row)] for row in data["rows"])
    lines = table_of([head, *cells], optional=(), keeps_times=True)
    if head == EXPLAIN_COLUMNS:
        lines = [line for _, plan in data["rows"] for line in str(plan).splitlines()]
    names = distinct_names(head)
    records = [dict(zip(names, row, strict=True)) for row in data["rows"]]
    show(records, output, lines)
    if data["truncated"]:
        _warn_truncated(len(records))
    if notice := data.get("notice"):
        print_notice(notice)


def _result_cell(value: Any) -> str:
    """Format a value of a result. A sum of money keeps its cents, but not its rounding error."""
    return f"{value:.12g}" if isinstance(value, float) and abs(value) < 10**12 else cell(value)


def _warn_truncated(count: int) -> None:
    print_notice(f"there are more than {count} rows; raise --limit or narrow the query")


def _save(client: ApiClient, document: Document) -> types.Query:
    namespace = document.get("namespace") or home_namespace() or "default"
    query = cast("types.QueryRequest", document | {"namespace": namespace})  # the node validates it
    ref = f"{namespace}/{document.get('name') or '?'}"
    # A query with a version was stored once, so the node reports if it has been deleted.
    if document.get("version") or _exists(client, ref):
        return client.queries.update(ref, query)
    return client.queries.create(query)


def _exists(client: ApiClient, ref: str) -> bool:
    try:
        client.queries.read(ref)
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        return False
    return True
