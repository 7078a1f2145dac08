"""Google Cloud Secret Manager."""

from __future__ import annotations

from engine.dispatch.grants import GOOGLE_SCOPE
from engine.dispatch.vaults.bearer import Bearer
from engine.dispatch.vaults.calls import Answer
from engine.dispatch.vaults.provider import (
    Found,
    Provider,
    Tools,
    found_in_base64,
    providers,
    refusal,
)
from engine.model.connection import Connection
from engine.model.vault import Access


@providers.register("google")
class SecretManager(Provider):
    """A `Provider`; a path is the name of a secret, perhaps with `/versions/3`."""

    def __init__(self, access: Access, tools: Tools):
        super().__init__(access, tools)
        self._bearer = Bearer(tools)

    async def read(self, path: str) -> Found:
        """As in `Provider`: the latest version, unless the path names another."""
        version = path if "/versions/" in path else f"{path}/versions/latest"
        answer = await self._get(f"secrets/{version}:access")
        if not answer.is_good:
            raise refusal(answer, path)
        data = answer.body.get("payload", {}).get("data", "")
        return found_in_base64(data, path)

    async def check(self) -> None:
        """As in `Provider`; who may not list is known all the same."""
        answer = await self._get("secrets?pageSize=1")
        if not answer.is_good and answer.status != 403:
            raise refusal(answer, f"the project {self.access.project}")

    async def _get(self, what: str) -> Answer:
        url = f"{self.access.url}/v1/projects/{self.access.project}/{what}"
        password = self.tools.password()
        server = Connection(self.access.url, password=password, auth="google", scope=GOOGLE_SCOPE)
        answer = await self.tools.calls.call("GET", url, headers=await self._bearer.headers(server))
        if answer.status == 401:
            self._bearer.forget()
            headers = await self._bearer.headers(server)
            answer = await self.tools.calls.call("GET", url, headers=headers)
        return answer
