"""The MCP server, which lists and calls tools and has the user confirm every change.

For clients of protocol version 2026-07-28, the confirmation prompt is returned as a result that
they complete. Earlier clients are sent an elicitation request. Clients that cannot prompt the user
receive a confirmation code for the plan, which a second call must include.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from functools import partial
from typing import Any, Final

from mcp import types
from mcp.server.context import ServerRequestContext
from mcp.server.lowlevel import Server
from mcp.types.version import is_version_at_least
from pydantic import BaseModel, ValidationError
from pydantic.json_schema import GenerateJsonSchema

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.policy_warnings import collect_warnings, format_warning
from app.features.mcp import tools
from app.features.mcp.answers import (
    NOTICE,
    Json,
    describe_tool_error,
    escape_hidden,
    truncate_result,
)
from app.features.mcp.codes import ConfirmationCodes
from app.features.mcp.tool import CONFIRM, TOOLS, Change, Outcome, Tool
from engine.core.errors import InvalidDocument
from engine.core.registry import import_all
from engine.core.version import VERSION

import_all(tools.__name__, tools.__path__)

INSTRUCTIONS: Final = f"""Chronos runs jobs on schedules. These tools read, plan and change them.
{NOTICE}
Nothing changes before the person says yes: they are asked, or you get a plan with a code. Then show
them the plan, and call again with the code only after they agreed to it in this conversation.
Times without an offset are in UTC. Name the zone when you speak of times."""
CONFIRM_FIELD: Final = "yes"
CONFIRM_FORM: Final[dict[str, Any]] = {
    "type": "object",
    "properties": {
        CONFIRM_FIELD: {"type": "boolean", "title": "Confirm", "default": False},
    },
    "required": [CONFIRM_FIELD],
}
"""Schema of the confirmation form. It needs a field, as some clients hang on empty forms."""
_DETAILS_CHARS_MAX: Final = 3_000
_CONFIRM_INSTRUCTIONS: Final = (
    "Nothing has changed yet. Show this plan to the user. Only if they agree, call "
    f"{{tool}} again with the same arguments and this code as `{CONFIRM}`."
)
_DECLINED: Final = (
    "Nothing was changed. Do not try again unless the user asks for it. If they saw no "
    "prompt, their client responds to prompts automatically: with `chronosctl mcp "
    "--by-code`, you ask them instead."
)
_STALE: Final = (
    "Nothing was done. The confirmation does not match this change: it has expired, the "
    f"arguments differ, or the object has changed since. Call without `{CONFIRM}` to get "
    "a new plan."
)
_FORM: Final = types.ClientCapabilities(
    elicitation=types.ElicitationCapability(form=types.FormElicitationCapability())
)
Context = ServerRequestContext[Any, Any]


class Assistant:
    """Handles the requests of an MCP client by calling the Chronos tools.

    Args:
        connect: creates a REST API client, given the API key from an HTTP request.
        read_only: whether to omit the tools that make changes.
        by_code: whether to distrust the client's own prompts to reach the user, and use codes
            instead.
    """

    def __init__(
        self,
        connect: Callable[[str | None], ApiClient],
        *,
        read_only: bool = False,
        by_code: bool = False,
    ):
        self._connect = connect
        self._by_code = by_code
        self._codes = ConfirmationCodes()
        self.tools = {
            name: tool for name, tool in sorted(TOOLS.items()) if not (read_only and tool.is_change)
        }

    def server(self) -> Server[Any]:
        """Return the MCP protocol server that dispatches to these tools."""
        return Server(
            "chronos",
            title="Chronos",
            version=VERSION,
            instructions=INSTRUCTIONS,
            on_list_tools=self._list,
            on_call_tool=self._call,
        )

    async def _list(
        self, context: Context, params: types.PaginatedRequestParams | None
    ) -> types.ListToolsResult:
        available = list(self.tools.values())
        with suppress(ApiError, Unreachable, ValueError):  # each tool call will report the error
            caller, _ = await self._run(context, lambda client: client.auth.whoami())
            available = [tool for tool in available if tool.is_for(caller["permissions"])]
        return types.ListToolsResult(tools=[describe_tool(tool) for tool in available])

    async def _call(
        self, context: Context, params: types.CallToolRequestParams
    ) -> types.CallToolResult | types.InputRequiredResult:
        if (tool := self.tools.get(params.name)) is None:
            return _error_result(f"There is no tool {params.name}: {', '.join(self.tools)}")
        try:
            parsed = tool.input_model.model_validate(params.arguments or {})
        except ValidationError as error:
            return _error_result("\n".join(map(_format_argument_error, error.errors())))
        arguments = {name: getattr(parsed, name) for name in tool.input_model.model_fields}
        code = arguments.pop(CONFIRM, "")
        call = partial(tool.call, **arguments)
        try:
            if tool.is_change:
                return await self._change(context, params, call, code)
            result, warnings = await self._run(context, call)
        except (ApiError, Unreachable, InvalidDocument, ValueError) as error:
            return _error_result(describe_tool_error(error))
        return _tool_result(result, warnings)

    async def _run(
        self, context: Context, call: Callable[[ApiClient], Any]
    ) -> tuple[Any, list[str]]:
        """Run an API call in a thread, returning its result and any policy warnings."""

        def run() -> tuple[Any, list[str]]:
            with closing(self._connect(_key(context))) as client, collect_warnings() as violations:
                result = call(client)
            return result, [format_warning(violation) for violation in violations]

        return await asyncio.to_thread(run)

    async def _change(
        self,
        context: Context,
        params: types.CallToolRequestParams,
        plan: Callable[[ApiClient], Change],
        code: str,
    ) -> types.CallToolResult | types.InputRequiredResult:
        """Plan a change, and apply it if the user has confirmed it. Otherwise, ask them."""
        change, warnings = await self._run(context, plan)

        def outcome(status: Any, **extra: Any) -> types.CallToolResult:
            return _tool_result(Outcome(status=status, change=change.summary, **extra), warnings)

        if change.carry_out is None:
            return outcome("unchanged")
        arguments = {k: v for k, v in (params.arguments or {}).items() if k != CONFIRM}
        made_for = (params.name, [arguments, _key(context)])
        fresh = self._codes.make(*made_for, change)
        if self._by_code or not _can_ask(context):
            if not code:
                after = _CONFIRM_INSTRUCTIONS.format(tool=params.name)
                return outcome("planned", details=change.details, next=after, confirm=fresh)
        else:
            question = _question(change, warnings)
            reply: object
            if not _prompts_via_result(context):
                code, reply = fresh, await context.session.elicit_form(question, CONFIRM_FORM)
            elif params.request_state:
                code, reply = (
                    params.request_state,
                    (params.input_responses or {}).get(CONFIRM_FIELD),
                )
            else:
                form = types.ElicitRequestFormParams(
                    message=question, requested_schema=CONFIRM_FORM
                )
                requests: types.InputRequests = {CONFIRM_FIELD: types.ElicitRequest(params=form)}
                return types.InputRequiredResult(input_requests=requests, request_state=fresh)
            if not _is_yes(reply):
                return outcome("declined", next=_DECLINED)
            if code == fresh:  # the object may have changed while the user was deciding
                change, warnings = await self._run(context, plan)
        carry_out = change.carry_out
        if carry_out is None or not self._codes.fits(code, *made_for, change):
            return _error_result(_STALE)
        key = f"mcp-{code}"
        result, new_warnings = await self._run(context, lambda client: carry_out(client, key))
        warnings += [warning for warning in new_warnings if warning not in warnings]
        return outcome("done", result=result)


class _Untitled(GenerateJsonSchema):
    """A schema generator that omits titles that only repeat field names, to save tokens."""

    def field_title_should_be_set(self, schema: Any) -> bool:
        return False


def describe_tool(tool: Tool) -> types.Tool:
    """Return the description of a tool that MCP clients see in the tool list."""
    return types.Tool(
        name=tool.name,
        title=tool.title,
        description=tool.description,
        input_schema=tool.input_model.model_json_schema(schema_generator=_Untitled),
        output_schema=_envelope(tool.output_model.model_json_schema(schema_generator=_Untitled)),
        annotations=types.ToolAnnotations(
            read_only_hint=not tool.is_change,
            destructive_hint=tool.destroys,
            idempotent_hint=not tool.is_change,
            open_world_hint=False,
        ),
    )


def _envelope(schema: Json) -> Json:
    """Wrap the schema of a tool's result in the schema of the common result envelope."""
    definitions = schema.pop("$defs", {})
    text = {"type": "string"}
    properties = {
        "notice": text,
        "answer": schema,
        "warnings": {"type": "array", "items": text},
        "cut": text,
    }
    envelope = {"type": "object", "properties": properties, "required": ["notice", "answer"]}
    return envelope | ({"$defs": definitions} if definitions else {})


def _tool_result(result: BaseModel, warnings: list[str]) -> types.CallToolResult:
    payload, cut = truncate_result(result.model_dump(exclude_defaults=True))
    envelope = {"notice": NOTICE, "answer": payload}
    envelope |= {"warnings": [escape_hidden(warning) for warning in warnings]} if warnings else {}
    envelope |= {"cut": cut} if cut else {}
    text = types.TextContent(type="text", text=json.dumps(envelope, ensure_ascii=False))
    return types.CallToolResult(content=[text], structured_content=envelope)


def _error_result(text: str) -> types.CallToolResult:
    content = types.TextContent(type="text", text=text)
    return types.CallToolResult(content=[content], is_error=True)


def _format_argument_error(error: Mapping[str, Any]) -> str:
    """Format a validation error for a tool argument."""
    return f"{'.'.join(map(str, error['loc']))}: {error['msg']}"


def _key(context: Context) -> str | None:
    """Return the bearer token of the current HTTP request, if any."""
    header = context.request.headers.get("authorization", "") if context.request else ""
    scheme, _, key = header.partition(" ")
    return key.strip() if scheme.lower() == "bearer" else None


def _prompts_via_result(context: Context) -> bool:
    """Return whether the client takes prompts as tool results instead of as requests."""
    return is_version_at_least(context.protocol_version, "2026-07-28")


def _can_ask(context: Context) -> bool:
    """Return whether the client can show a confirmation prompt to the user."""
    session = context.session
    reaches = session.can_send_request or _prompts_via_result(context)
    return reaches and session.check_client_capability(_FORM)


def _question(change: Change, warnings: list[str]) -> str:
    """Return the text of the prompt that asks the user to confirm a change."""
    details = change.details
    if len(details) > _DETAILS_CHARS_MAX:
        details = (
            f"{details[:_DETAILS_CHARS_MAX]}\n"
            f"… ({len(details) - _DETAILS_CHARS_MAX:,} more characters)"
        )
    return escape_hidden(
        "\n\n".join(part for part in (f"{change.summary}?", details, *warnings) if part)
    )


def _is_yes(reply: object) -> bool:
    return (
        isinstance(reply, types.ElicitResult)
        and reply.action == "accept"
        and (reply.content or {}).get(CONFIRM_FIELD) is True
    )
