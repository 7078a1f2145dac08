"""The options, paging and output that all list commands share."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import wraps
from itertools import count
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.output import Output, rows, show, write
from app.cli.session import connected, print_notice

if TYPE_CHECKING:
    from app.client.api import ApiClient

PAGE_SIZE: Final = 1_000
"""The most items that a node returns in one response."""
Table = Sequence[str] | Callable[[list[Any]], Iterable[str]]
"""The columns of a table, or a function that formats the items as lines."""
Command = Callable[..., None]


class ListFormat(StrEnum):
    """The output formats of a list."""

    TABLE = "table"
    JSON = "json"
    YAML = "yaml"
    ARRAY = "array"
    NAME = "name"


Limit = Annotated[
    int, typer.Option("--limit", min=0, help="Maximum number of items to list. Use 0 for all.")
]
ListOutput = Annotated[ListFormat, typer.Option("-o", "--output", help="Output format.")]
InNamespace = Annotated[
    str | None, typer.Option("--namespace", "-n", help="Only items in this namespace.")
]


@dataclass
class Listing:
    """The request of a list command: how many items to show, and in which format.

    Attributes:
        client: the client to fetch the items with.
        output: the value of `-o`.
        limit: the most items to show, or 0 for all.
        name: the field that identifies an item, or a format such as `{namespace}/{job_name}`.
            By default, it is the `name`, with the `namespace` if the item has one.
        keeps: a filter that the node cannot apply.
    """

    client: ApiClient
    output: ListFormat
    limit: int = 0
    name: str = ""
    keeps: Callable[[Any], bool] | None = None

    @property
    def page_size(self) -> int:
        """The `limit` to send to the node."""
        return PAGE_SIZE if self.keeps else min(self.limit or PAGE_SIZE, PAGE_SIZE)

    def show(self, source: Any, key: str, table: Table, *, as_object: bool = False) -> None:
        """Print the items of a list, and a notice if there are more.

        Args:
            source: a list of items, a response, the SDK's `Pages`, or an iterator of responses.
            key: the field of a response that holds the items.
            table: how to print the items as a table.
            as_object: whether JSON and YAML show the response instead of only its items.
        """
        if isinstance(source, list):
            source = {key: source, "total": len(source)}
        items: list[Any] = []
        for page in _pages(source):
            items += filter(self.keeps, page[key]) if self.keeps else page[key]
            if 0 < self.limit <= len(items):
                break
        shown = items[: self.limit or None]
        response = {**page, key: shown}
        if len(shown) < len(items):
            response.pop("next_cursor", None)  # it would skip the rest of the page
        self._print(response if as_object else shown, shown, table)
        total = len(items) if self.keeps else page.get("total", 0) - page.get("skipped", 0)
        total = max(total, len(items))
        # A full page that does not say what follows it may be cut too.
        may_be_cut = len(page[key]) == self.page_size and "total" not in page
        if total > len(shown) or page.get("next_cursor") or page.get("more") or may_be_cut:
            is_limited = len(shown) == self.limit
            hint = "for all, add --limit 0" if is_limited else "for the others, add a filter"
            of_total = f" of {total:,}" if total > len(shown) else ""
            print_notice(f"showing only the first {len(shown):,}{of_total}; {hint}")

    def _print(self, data: object, items: list[Any], table: Table) -> None:
        if self.output is ListFormat.NAME:
            for item in items:
                write(self._name_of(item))
        elif self.output is ListFormat.ARRAY:
            show(items, Output.JSON, ())
        else:
            show(data, Output(self.output), table(items) if callable(table) else rows(items, table))

    def _name_of(self, item: Mapping[str, Any]) -> str:
        if self.name:
            return self.name.format_map(item) if "{" in self.name else str(item[self.name])
        return "/".join(filter(None, (item.get("namespace"), item["name"])))


def _pages(source: Any) -> Iterable[Any]:
    if isinstance(source, Mapping):
        return [source]
    pages: Iterable[Any] = source.pages() if hasattr(source, "pages") else source
    return pages


def pages_by_offset(fetch: Callable[..., Any], size: int, start: int = 0) -> Iterator[Any]:
    """Yield the responses of a list that has no cursor. `fetch` takes `limit` and `offset`."""
    for offset in count(start, size):
        page = fetch(limit=size, offset=offset)
        yield page | {"skipped": start} if start else page
        if offset + size >= page["total"]:
            return


def list_command(
    *, limit: int = 0, name: str = "", namespace_field: str = ""
) -> Callable[[Command], Command]:
    """Make a list command of a function whose first parameter is a `Listing`.

    The command has `--limit` and `-o` in addition to the function's other parameters.

    Args:
        limit: the default of `--limit`.
        name: what `-o name` prints, as in `Listing`.
        namespace_field: adds `-n` to a list that the node cannot filter by namespace. This field
            of an item has its namespace or `namespace/name`.
    """

    def decorate(function: Command) -> Command:
        @wraps(function)
        def command(context: typer.Context, limit: int, output: ListFormat, **values: Any) -> None:
            with connected(context) as client:
                listing = Listing(client, output, limit, name)
                if namespace_field and (wanted := values.pop("namespace")):
                    listing.keeps = lambda item: str(item[namespace_field]).split("/")[0] == wanted
                function(listing, **values)

        _, *own = inspect.signature(function, eval_str=True).parameters.values()
        added: list[Any] = [("namespace", InNamespace, None)] if namespace_field else []
        added += [("limit", Limit, limit), ("output", ListOutput, ListFormat.TABLE)]
        kind = inspect.Parameter.POSITIONAL_OR_KEYWORD
        parameters = [
            inspect.Parameter("context", kind, annotation=typer.Context),
            *own,
            *(
                inspect.Parameter(key, kind, default=value, annotation=hint)
                for key, hint, value in added
            ),
        ]
        # Typer reads a command's parameters from its signature and its annotations.
        vars(command)["__signature__"] = inspect.Signature(parameters)
        command.__annotations__ = {parameter.name: parameter.annotation for parameter in parameters}
        return command

    return decorate
