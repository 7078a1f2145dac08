"""Secret stores with read credentials for tests, using real servers where possible.

HashiCorp Vault is real. AWS and Google are third-party emulators that check signatures and paths.
Azure and Kubernetes are mocks based on their API references (`tests/kit/servers/clouds.py`).
"""

from __future__ import annotations

import json
import threading
from abc import ABC, abstractmethod
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import boto3
import httpx

from engine.model.credentials.vault import VaultAccess
from tests.kit.cluster import free_ports, wait_for
from tests.kit.servers.clouds import CLIENT, SECRET, Clouds
from tests.kit.servers.moto import running_moto
from tests.kit.servers.vault import VaultServer


class Peer(ABC):
    """A secret store. `path` is the secret that `put` writes."""

    path = "db"

    def __init__(self, port: int):
        self.port = port

    @abstractmethod
    def access(self, url: str) -> VaultAccess:
        """Return credentials with read access."""

    @abstractmethod
    def put(self, value: str) -> None:
        """Write `{"user": "ann", "password": value}`."""

    def expire(self) -> None:  # noqa: B027  # not supported by every store
        """Expire all login sessions."""


class KeyValue(Peer):
    """Vault KV version 2, with AppRole authentication."""

    path = "secret/team/db"

    def __init__(self, server: VaultServer, clouds: Clouds):
        super().__init__(server.port)
        self.server = server
        self.clouds = clouds
        server.ask("POST", "sys/mounts/plain", type="kv", options={"version": "1"}, fails=True)
        may = '{capabilities=["read"]}'
        paths = ("secret/data/team/*", "plain/*", "redis/creds/*")
        rules = "".join(f'path "{path}" {may}\n' for path in paths)
        server.ask("PUT", "sys/policies/acl/jobs", policy=rules)
        server.ask("POST", "sys/auth/approle", type="approle", fails=True)
        server.ask("POST", "auth/approle/role/jobs", token_policies="jobs", token_ttl="1h")

    def access(self, url: str) -> VaultAccess:
        role = self.server.ask("GET", "auth/approle/role/jobs/role-id").json()["data"]["role_id"]
        credentials = self.server.ask("POST", "auth/approle/role/jobs/secret-id").json()["data"]
        return VaultAccess("vault", url, "approle", role, credentials["secret_id"])

    def put(self, value: str) -> None:
        path = self.path.replace("secret/", "secret/data/")
        self.server.ask("POST", path, data={"user": "ann", "password": value})

    def expire(self) -> None:
        accessors = self.server.ask("LIST", "auth/token/accessors").json()["data"]["keys"]
        for accessor in accessors:
            lookup = self.server.ask("POST", "auth/token/lookup-accessor", accessor=accessor)
            if "root" not in lookup.json()["data"]["policies"]:
                self.server.ask("POST", "auth/token/revoke-accessor", accessor=accessor)


class KeyValueV1(KeyValue):
    """Vault KV version 1, with Kubernetes service account authentication."""

    path = "plain/db"

    def access(self, url: str) -> VaultAccess:
        ask = self.server.ask
        ask("POST", "sys/auth/kubernetes", type="kubernetes", fails=True)
        settings: dict[str, Any] = {
            "kubernetes_host": self.clouds.url,
            "disable_local_ca_jwt": True,
        }
        ask("POST", "auth/kubernetes/config", token_reviewer_jwt="t", **settings)
        names: dict[str, Any] = {
            "bound_service_account_names": "*",
            "bound_service_account_namespaces": "*",
        }
        ask("POST", "auth/kubernetes/role/jobs", token_policies="jobs", **names)
        return VaultAccess("vault", url, "kubernetes", "jobs", self.clouds.service_account())

    def put(self, value: str) -> None:
        self.server.ask("POST", self.path, user="ann", password=value)


class Token(KeyValue):
    """Vault KV version 2, with token authentication."""

    def access(self, url: str) -> VaultAccess:
        response = self.server.ask("POST", "auth/token/create", policies=["jobs"], ttl="1h")
        return VaultAccess("vault", url, password=response.json()["auth"]["client_token"])


class Aws(Peer):
    """An AWS Secrets Manager emulator that checks signatures and permissions."""

    def __init__(self, port: int):
        super().__init__(port)
        iam = self._client("iam", "x", "x")
        name = "jobs"
        iam.create_user(UserName=name)
        policy = {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*"}
        document = json.dumps({"Version": "2012-10-17", "Statement": [policy]})
        iam.put_user_policy(UserName=name, PolicyName="jobs", PolicyDocument=document)
        key = iam.create_access_key(UserName=name)["AccessKey"]
        trust = json.dumps({"Version": "2012-10-17", "Statement": []})
        role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]
        iam.put_role_policy(RoleName=name, PolicyName="jobs", PolicyDocument=document)
        self.role = role["Arn"]
        self.key = key["AccessKeyId"], key["SecretAccessKey"]
        self.secrets = self._client("secretsmanager", *self.key)

    def _client(self, service: str, key: str, secret: str) -> Any:
        return boto3.client(
            service,
            "eu-west-1",
            endpoint_url=f"http://127.0.0.1:{self.port}",
            aws_access_key_id=key,
            aws_secret_access_key=secret,
        )

    def trust(self, calls: int) -> None:
        """Allow `calls` unauthenticated calls, then require signatures."""
        url = f"http://127.0.0.1:{self.port}/moto-api/reset-auth"
        httpx.post(url, content=str(calls).encode()).raise_for_status()

    def access(self, url: str) -> VaultAccess:
        self.trust(0)
        return VaultAccess(
            "aws", url, username=self.key[0], password=self.key[1], region="eu-west-1"
        )

    def put(self, value: str) -> None:
        text = json.dumps({"user": "ann", "password": value})
        names = [secret["Name"] for secret in self.secrets.list_secrets()["SecretList"]]
        if self.path in names:
            self.secrets.put_secret_value(SecretId=self.path, SecretString=text)
        else:
            self.secrets.create_secret(Name=self.path, SecretString=text)


class AwsRole(Aws):
    """AWS access through a pod's role. The emulator grants it to anyone and checks no keys."""

    def __init__(self, aws: Aws, clouds: Clouds):
        self.port, self.role, self.secrets, self.clouds = aws.port, aws.role, aws.secrets, clouds

    def access(self, url: str) -> VaultAccess:
        self.trust(1_000_000)
        token = self.clouds.service_account()
        return VaultAccess("aws", url, "kubernetes", self.role, token, region="eu-west-1")


class Google(Peer):
    """A Google Secret Manager emulator. Only the login is authenticated, not the store."""

    def __init__(self, port: int, clouds: Clouds):
        super().__init__(port)
        self.clouds = clouds
        self.url = f"http://127.0.0.1:{port}/v1/projects/p1/secrets"

    def access(self, url: str) -> VaultAccess:
        return VaultAccess("google", url, password=self.clouds.account(), project="p1")

    def put(self, value: str) -> None:
        settings: dict[str, Any] = {"replication": {"automatic": {}}}
        httpx.post(self.url, params={"secretId": self.path}, json=settings)
        text = json.dumps({"user": "ann", "password": value}).encode()
        body = {"payload": {"data": b64encode(text).decode()}}
        httpx.post(f"{self.url}/{self.path}:addVersion", json=body).raise_for_status()


class Azure(Peer):
    def __init__(self, clouds: Clouds):
        super().__init__(clouds.port)
        self.clouds = clouds

    def access(self, url: str) -> VaultAccess:
        return VaultAccess("azure", url, username=CLIENT, password=SECRET)

    def put(self, value: str) -> None:
        self.clouds.secrets[self.path] = {"user": "ann", "password": value}

    def expire(self) -> None:
        self.clouds.expire()


class Kubernetes(Azure):
    path = "default/db"

    def access(self, url: str) -> VaultAccess:
        self.token = self.clouds.token()
        return VaultAccess("kubernetes", url, password="${file:/run/token}")

    def expire(self) -> None:
        """Expire all tokens and rotate the mounted one."""
        self.clouds.expire()
        self.token = self.clouds.token()


@contextmanager
def vaults(folder: Path) -> Iterator[dict[str, Peer]]:
    """Start all secret stores and yield them by name. Names start with the provider."""
    from drongo.server import run

    clouds, server = Clouds(), VaultServer(folder).start()
    (port,) = free_ports(1)
    threading.Thread(target=run, args=("127.0.0.1", port), daemon=True).start()
    wait_for(lambda: _is_reachable(f"http://127.0.0.1:{port}/drongo/health"))
    try:
        with running_moto() as aws_port:
            yield {
                "vault-kv2-approle": KeyValue(server, clouds),
                "vault-kv1-kubernetes": KeyValueV1(server, clouds),
                "vault-kv2-token": Token(server, clouds),
                "aws": (aws := Aws(aws_port)),
                "aws-role": AwsRole(aws, clouds),
                "google": Google(port, clouds),
                "azure": Azure(clouds),
                "kubernetes": Kubernetes(clouds),
            }
    finally:
        server.stop()
        clouds.stop()


def _is_reachable(url: str) -> bool:
    try:
        return httpx.get(url).is_success
    except httpx.HTTPError:
        return False
