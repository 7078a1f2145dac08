"""SQL tables and functions, and resource kinds."""

from engine.history.sandbox.validation import TABLE_FUNCTIONS
from engine.history.storage.views import PUBLISHED
from engine.model.kinds import KINDS
from tests.kit.compatibility import ACCEPTS


def sql_tables():
    return {
        name: {column.name: column.type for column in table.columns}
        for name, table in PUBLISHED.items()
    }


def sql_functions():
    """The table functions that the sandbox allows. All other functions are DuckDB's own."""
    return {name: {} for name in sorted(TABLE_FUNCTIONS)}


def resource_kinds():
    return {
        name: {
            "plural": kind.plural,
            "global": kind.is_global,
            "identity": kind.identity,
            ACCEPTS: kind.spec.model_json_schema(),
        }
        for name, kind in KINDS.items()
    }
