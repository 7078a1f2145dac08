"""The stable API for Python packages that extend Chronos.

Import from this module only: the modules that define these names may move in any release. The
manual page `docs/integrations/extensions.md` describes the names.

Each name is imported when it is first used. A feature's declaration and commands therefore load no
server or console library, and work where only `chronosctl` is installed.
"""

from __future__ import annotations

import ast
import sys
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import ROOT

if TYPE_CHECKING:  # `_origins` reads these imports at run time
    from analytics.models.detector import (
        Detector,
        DetectorResult,
        Signal,
        detectors,
        result_with_band,
    )
    from analytics.models.runs import Runs
    from analytics.reports.registry import ReportKind
    from analytics.reports.registry import kinds as report_kinds
    from app.api.deps import actor_of, confirm_read, node_of, services_of
    from app.api.problems import answer as success_response
    from app.api.problems import fetched as cacheable_response
    from app.api.problems import invalid, not_found
    from app.api.routing import ApiRouter, needs
    from app.cli.output import Output, OutputOption, rows, show
    from app.cli.session import connected
    from app.client.api import ApiClient
    from app.client.errors import ApiError, Unreachable
    from app.config.section import Section
    from app.console.page import Page
    from app.console.session import Console
    from app.feature import (
        Command,
        Feature,
        Heading,
        Routes,
        Service,
        Settings,
        any_resource,
        is_set,
    )
    from app.features.chatops.registry import ChatContext
    from app.features.chatops.registry import Command as ChatCommand
    from app.features.chatops.registry import command as chat_command
    from app.features.imports.exporters.exporter import Exporter, exporters
    from app.features.imports.importers.importer import (
        Importer,
        ImportOptions,
        SourceJob,
        importers,
    )
    from app.features.notifications.sending import NotificationContent
    from app.node.context import NodeContext
    from engine.core.alarms import Alarm
    from engine.dispatch.carrier import Carrier
    from engine.dispatch.dispatcher import Dispatcher, dispatchers
    from engine.dispatch.dispatcher import Request as DispatchRequest
    from engine.dispatch.looped import AsyncDispatcher
    from engine.dispatch.replies import NotSent, Reply
    from engine.dispatch.replies import Refusal as DispatchRefusal
    from engine.dispatch.source import BatchSizer, Source, SourceConfig, SourceMessage, sources
    from engine.dispatch.vaults.calls import SecretUnavailable
    from engine.dispatch.vaults.provider import FetchedSecret, secret_from_text
    from engine.dispatch.vaults.provider import Provider as SecretProvider
    from engine.dispatch.vaults.provider import providers as secret_providers
    from engine.guard.namespace_set import NamespaceSet
    from engine.model.connection import Connection
    from engine.model.kinds import Spec, kind
    from engine.model.targets import Options as ProtocolOptions
    from engine.model.targets import protocol
    from engine.model.targets.server import Message as MessageOptions
    from engine.model.targets.server import Server as ServerOptions
    from engine.model.targets.server import hosts_of

__all__ = [
    "Alarm",
    "ApiClient",
    "ApiError",
    "ApiRouter",
    "AsyncDispatcher",
    "BatchSizer",
    "Carrier",
    "ChatCommand",
    "ChatContext",
    "Command",
    "Connection",
    "Console",
    "Detector",
    "DetectorResult",
    "DispatchRefusal",
    "DispatchRequest",
    "Dispatcher",
    "Exporter",
    "Feature",
    "FetchedSecret",
    "Heading",
    "ImportOptions",
    "Importer",
    "MessageOptions",
    "NamespaceSet",
    "NodeContext",
    "NotSent",
    "NotificationContent",
    "Output",
    "OutputOption",
    "Page",
    "ProtocolOptions",
    "Reply",
    "ReportKind",
    "Routes",
    "Runs",
    "SecretProvider",
    "SecretUnavailable",
    "Section",
    "ServerOptions",
    "Service",
    "Settings",
    "Signal",
    "Source",
    "SourceConfig",
    "SourceJob",
    "SourceMessage",
    "Spec",
    "Unreachable",
    "actor_of",
    "any_resource",
    "cacheable_response",
    "call_api",
    "chat_command",
    "confirm_read",
    "connected",
    "detectors",
    "dispatchers",
    "exporters",
    "hosts_of",
    "importers",
    "invalid",
    "is_set",
    "kind",
    "needs",
    "node_of",
    "not_found",
    "protocol",
    "report_kinds",
    "result_with_band",
    "rows",
    "secret_from_text",
    "secret_providers",
    "services_of",
    "show",
    "sources",
    "success_response",
]


def call_api(
    client: ApiClient,
    method: str,
    path: str,
    *,
    params: dict[str, Any] | None = None,
    json: Any = None,
) -> Any:
    """Request a path such as `/api/v1/notes/-/count`, and return the response's `data`.

    Raises:
        ApiError: the node rejected the request.
        Unreachable: no node responded.
    """
    return client.request(method, path, params, document=json)


@cache
def _origins() -> dict[str, tuple[str, str]]:
    """Return the module and the attribute of each name that is imported for type checkers."""
    source = ast.parse(Path(__file__).read_bytes())
    imports = next(statement for statement in source.body if isinstance(statement, ast.If))
    return {
        alias.asname or alias.name: (str(statement.module), alias.name)
        for statement in imports.body
        if isinstance(statement, ast.ImportFrom)
        for alias in statement.names
    }


if not TYPE_CHECKING:  # type checkers would otherwise accept any name

    def __getattr__(name: str) -> Any:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        if str(ROOT) not in sys.path:  # not started by Chronos, as in a package's own tests
            sys.path.insert(0, str(ROOT))
        module, attribute = _origins()[name]
        return getattr(import_module(module), attribute)

    def __dir__() -> list[str]:
        return __all__
