"""Client methods for plugins."""

from __future__ import annotations

import time
from http import HTTPStatus
from typing import Final

from app.client.errors import ApiError

from .transport import Json, Transport

COMPILED_S: Final = 180.0
PACE_S: Final = 1.0


class PluginCalls(Transport):
    def plugin_states(self) -> Json:
        return self._get("/api/v1/plugins/-/status")

    def send_plugin_module(self, data: bytes) -> Json:
        """Upload a plugin module, and wait until it is compiled."""
        deadline = time.monotonic() + COMPILED_S
        while True:  # compiling a large module takes longer than one request may
            try:
                return self._data(self._call("POST", "/api/v1/plugins/-/modules", document=data))
            except ApiError as error:
                if error.status != HTTPStatus.SERVICE_UNAVAILABLE or time.monotonic() > deadline:
                    raise
            time.sleep(PACE_S)
