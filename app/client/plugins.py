"""Client methods for plugins."""

from __future__ import annotations

import time
from typing import Final

import httpx

from app.client.errors import ApiError
from app.client.transport import Json, Transport

COMPILED_S: Final = 180.0
PACE_S: Final = 1.0


class PluginCalls(Transport):
    """API calls that upload plugin modules and report the status of plugins."""

    def plugin_states(self) -> Json:
        """Return each plugin's status and overhead: `{plugins, total, lacking, installed}`."""
        return self._get("/api/v1/plugins/-/status")

    def send_plugin_module(self, data: bytes) -> Json:
        """Upload a plugin module to the nodes, and return `{module, size, hooks}`."""
        headers = {"Content-Type": "application/octet-stream"}
        path, until = "/api/v1/plugins/-/modules", time.monotonic() + COMPILED_S
        while True:  # compiling a large module takes longer than one request may
            try:
                return self._data(self._call("POST", path, content=data, headers=headers))
            except ApiError as error:
                if error.status != httpx.codes.SERVICE_UNAVAILABLE or time.monotonic() > until:
                    raise
            time.sleep(PACE_S)
