"""Uploads plugin modules from `chronosctl` and the console."""

from __future__ import annotations

import time
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

from app.client.api import ApiClient
from app.client.errors import ApiError
from app.sdk.chronos_client.course import data_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COMPILE_TIMEOUT_S: Final = 180.0
RETRY_INTERVAL_S: Final = 1.0


def upload_module(client: ApiClient, data: bytes) -> types.PluginModule:
    """Upload a plugin module to the nodes, and wait until it is compiled."""
    headers = {"Content-Type": "application/octet-stream"}
    path, deadline = "/api/v1/plugins/-/modules", time.monotonic() + COMPILE_TIMEOUT_S
    while True:  # compiling a large module takes longer than one request may
        try:
            response = client.send("POST", path, content=data, headers=headers)
        except ApiError as error:
            if error.status != HTTPStatus.SERVICE_UNAVAILABLE or time.monotonic() > deadline:
                raise
            time.sleep(RETRY_INTERVAL_S)
        else:
            module: types.PluginModule = data_of(response)
            return module
