"""The background task that renews a node's generated certificate."""

import asyncio
from typing import Final

from app.config.certificates import generated_ca, renew_certificate
from app.node.context import NodeContext

CHECK_INTERVAL_S: Final = 60


class Renewal:
    """Renews the generated certificate at start and periodically. The API server reloads it."""

    def __init__(self, node: NodeContext):
        self._config = node.config

    async def run(self) -> None:
        while True:
            if generated_ca(self._config):
                await asyncio.to_thread(renew_certificate, self._config)
            await asyncio.sleep(CHECK_INTERVAL_S)
