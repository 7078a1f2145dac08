"""Vault provider for Google Cloud Secret Manager."""

from __future__ import annotations

from engine.dispatch.credentials.grants import GOOGLE_SCOPE
from engine.dispatch.vaults.bearer import BearerToken
from engine.dispatch.vaults.calls import StoreResponse
from engine.dispatch.vaults.provider import (
    FetchedSecret,
    Provider,
    ProviderContext,
    providers,
    secret_error,
    secret_from_base64,
)
from engine.model.connection import Connection
from engine.model.credentials.vault import VaultAccess


@providers.register("google")
class SecretManager(Provider):
    """Reads secrets from Google Secret Manager. A path is `name` or `name/versions/3`."""

    def __init__(self, access: VaultAccess, tools: ProviderContext):
        super().__init__(access, tools)
        self._bearer = BearerToken(access, tools)

    async def read(self, path: str) -> FetchedSecret:
        """Return the latest version of a Google secret, unless the path names a version."""
        version = path if "/versions/" in path else f"{path}/versions/latest"
        response = await self._get(f"secrets/{version}:access")
        if not response.is_good:
            raise secret_error(response, path)
        data = response.body.get("payload", {}).get("data", "")
        return secret_from_base64(data, path)

    async def check(self) -> None:
        """Check the Google login. Being forbidden to list secrets still shows that it is valid."""
        response = await self._get("secrets?pageSize=1")
        if not response.is_good and response.status != 403:
            raise secret_error(response, f"the project {self.access.project}")

    async def _get(self, path: str) -> StoreResponse:
        url = f"{self.access.url}/v1/projects/{self.access.project}/{path}"
        password = self.tools.password()
        server = Connection(self.access.url, password=password, auth="google", scope=GOOGLE_SCOPE)
        response = await self.tools.calls.call(
            "GET", url, headers=await self._bearer.headers(server)
        )
        if response.status == 401:
            self._bearer.forget()
            headers = await self._bearer.headers(server)
            response = await self.tools.calls.call("GET", url, headers=headers)
        return response
