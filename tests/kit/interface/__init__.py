"""Describes the public interface of the code as JSON, one document for each part.

Keys are public names and wire names, never internal locations. When code moves, update the imports
in this package and leave the recordings in `tests/data/released` as they are.
`tests/kit/compatibility.py` explains how two descriptions are compared.
"""

from tests.kit.interface import cli, definitions, http, legacy_client, log, python

PARTS = {
    "openapi": http.openapi,
    "routes": http.undocumented_routes,
    "metrics": http.metrics,
    "pages": http.console_urls,
    "commands": cli.commands,
    "settings": cli.settings,
    "tools": cli.mcp_tools,
    "tables": definitions.sql_tables,
    "sql_functions": definitions.sql_functions,
    "kinds": definitions.resource_kinds,
    "functions": python.internal_client,
    "client": legacy_client.signatures,
    "client_calls": legacy_client.calls,
    "sdk": python.sdk,
    "extensions": python.extension_imports,
    "entry_points": python.entry_point_groups,
    "log": log.wire_formats,
}
