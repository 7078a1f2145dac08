"""Makes a current node look like one of the first release to its callers."""

from __future__ import annotations

import json
import re
from typing import Any, Final

from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from tests.kit.releases import recorded

_PART: Final = re.compile(r"\\{\w+\\}")


class FirstReleaseMiddleware:
    """Middleware that exposes only the operations and fields of the released API."""

    def __init__(self, app: ASGIApp):
        self.app = app
        document = recorded("0.1.0-chronos", "openapi")
        self.schemas = document["components"]["schemas"]
        paths = sorted(document["paths"].items(), key=lambda item: -len(item[0]))
        self.paths = [
            (re.compile(_PART.sub(".+", re.escape(path))), methods) for path, methods in paths
        ]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Reject unknown operations, and remove unknown fields from other responses."""
        matches = [methods for path, methods in self.paths if path.fullmatch(scope["path"])]
        method = scope["method"].lower()
        operation = next((methods[method] for methods in matches if method in methods), None)
        if operation is None:
            error = {"code": "METHOD_NOT_ALLOWED" if matches else "NOT_FOUND", "message": "no"}
            envelope = {"success": False, "data": None, "error": error}
            await JSONResponse(envelope, 405 if matches else 404)(scope, receive, send)
            return
        start: Message = {}
        body = bytearray()

        async def keep(message: Message) -> None:
            if message["type"] == "http.response.start":
                start.update(message)
            else:
                body.extend(message.get("body", b""))

        await self.app(scope, receive, keep)
        response = operation["responses"].get(str(start["status"]), {})
        schema = response.get("content", {}).get("application/json", {}).get("schema", {})
        filtered = self._known(json.loads(body), schema)
        await JSONResponse(filtered, start["status"])(scope, receive, send)

    def _known(self, value: Any, schema: dict[str, Any]) -> Any:
        if "$ref" in schema:
            schema = self.schemas[schema["$ref"].rpartition("/")[2]]
        for part in schema.get("anyOf", ()):
            if part.get("type") != "null" and value is not None:
                return self._known(value, part)
        fields = schema.get("properties")
        if isinstance(value, dict) and fields:
            return {
                name: self._known(value[name], fields[name]) for name in value if name in fields
            }
        if isinstance(value, list):
            return [self._known(item, schema.get("items", {})) for item in value]
        return value
