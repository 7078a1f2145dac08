"""The console's table: rows are selected by ID, sorted and paged on the server, and link to pages.

Its script is built from the `source` directory next to this file.
"""

from app.console.table.actions import (
    Action,
    Item,
    Result,
    confirm_each,
    name_items,
    send_each,
)
from app.console.table.cells import Cell, Link, badge, bars, button, lines, switch, text, when
from app.console.table.paging import Column, PageRequest, Rows
from app.console.table.static import by_column, static_table, value_table
from app.console.table.view import chosen_id, report_result, show_actions, start_action, table

__all__ = [
    "Action",
    "Cell",
    "Column",
    "Item",
    "Link",
    "PageRequest",
    "Result",
    "Rows",
    "badge",
    "bars",
    "button",
    "by_column",
    "chosen_id",
    "confirm_each",
    "lines",
    "name_items",
    "report_result",
    "send_each",
    "show_actions",
    "start_action",
    "static_table",
    "switch",
    "table",
    "text",
    "value_table",
    "when",
]
