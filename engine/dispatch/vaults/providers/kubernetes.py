"""Secrets of a Kubernetes cluster."""

from __future__ import annotations

from base64 import b64decode

from engine.dispatch.vaults.calls import Answer, NoSecret
from engine.dispatch.vaults.provider import Found, Provider, object_of, providers, refusal


@providers.register("kubernetes")
class KubernetesSecrets(Provider):
    """A `Provider`; a path is `namespace/name`."""

    async def read(self, path: str) -> Found:
        """As in `Provider`."""
        namespace, _, name = path.partition("/")
        if not name or "/" in name:
            raise NoSecret(f"{path} is no secret of Kubernetes: write NAMESPACE/NAME")
        answer = await self._get(f"api/v1/namespaces/{namespace}/secrets/{name}")
        if not answer.is_good:
            raise refusal(answer, path)
        data = answer.body.get("data") or {}
        # A binary field is rejected only when a job refers to it: see `value_of`.
        fields = {
            key: b64decode(encoded).decode(errors="surrogateescape")
            for key, encoded in data.items()
        }
        return Found(object_of(fields), fields)

    async def check(self) -> None:
        """As in `Provider`: who shows a token that is none is refused everywhere."""
        answer = await self._get("version")
        if not answer.is_good:
            raise refusal(answer, "the login")

    async def _get(self, path: str) -> Answer:
        # Read anew each time: a mounted token is changed every hour.
        headers = {"Authorization": f"Bearer {self.tools.password()}"}
        return await self.tools.calls.call("GET", f"{self.access.url}/{path}", headers=headers)
