"""Vaults: external secret stores whose secrets jobs can refer to."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Final, Literal, Self
from urllib.parse import urlsplit

import msgspec
from pydantic import Field, SecretStr, field_validator, model_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.core.errors import Problem
from engine.core.extensions import extension_names
from engine.model.credentials.hosts import host_port_of, read_host
from engine.model.credentials.references import REFERENCE, looks_like_reference
from engine.model.credentials.vault import ALL_NAMESPACES, NODE_AUTH, Vault, VaultAccess
from engine.model.jobs.job import Document
from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import Pem
from engine.model.validation.checked import Duration, reference_schema

Auth = Literal["token", "approle", "kubernetes", "node"]
REQUIRED_PROVIDER_FIELDS: Final[dict[str, tuple[str, ...]]] = {
    "vault": ("url", "password"),
    "aws": ("region", "username", "password"),
    "google": ("project",),
    "azure": ("url",),
    "kubernetes": ("password",),
}
"""The fields that each vault provider requires."""
if TYPE_CHECKING:
    Provider = str
else:
    Provider = Literal[(*REQUIRED_PROVIDER_FIELDS, *extension_names("chronos.vaults"))]
REFRESH_US_MIN: Final = 10_000_000
"""The minimum refresh interval. A shorter one could expire during a single burst of jobs."""
_URLS: Final = {
    "aws": "https://secretsmanager.{region}.amazonaws.com",
    "google": "https://secretmanager.googleapis.com",
    "kubernetes": "https://kubernetes.default.svc",
}


@kind("vault", plural="vaults", is_global=True)
class VaultSpec(Spec):
    """An external secret store. Jobs refer to its secrets as `${secret:VAULT/PATH#FIELD}`."""

    former_defaults: ClassVar[Mapping[str, Any]] = {"namespaces": [ALL_NAMESPACES]}

    provider: Provider
    """The type of secret store. vault: HashiCorp Vault or OpenBao. aws: Secrets Manager. google:
    Secret Manager. azure: Key Vault. kubernetes: Kubernetes Secrets."""
    url: Annotated[str, Field(max_length=2_000)] = ""
    """The vault's URL, such as https://vault.example.com:8200 or https://NAME.vault.azure.net. The
    other providers have a default."""
    auth: Auth = "token"
    """The authentication method. approle (vault): username is the role ID and password the secret
    ID. kubernetes (vault, aws): username is the role, or its ARN for aws, and password is a service
    account token. node (aws, google, azure): the node's own cloud identity; username may be the ARN
    of a role to assume (aws) or a client ID (azure)."""
    username: Annotated[str, Field(max_length=500)] = ""
    """The login identity: a role (vault), an access key ID (aws) or a client ID (azure)."""
    password: SecretStr = SecretStr("")
    """The login credential: a token (vault, kubernetes), a secret access key (aws), a client secret
    (azure) or a service account JSON key (google). ${file:/path} or ${env:NAME} reads it on the
    sending node. Write-only."""
    session_token: SecretStr = SecretStr("")
    """The session token of a temporary access key (aws). Write-only."""
    mount: Annotated[str, Field(max_length=500, pattern=r"^[\w./-]*$")] = ""
    """The mount path of the authentication method (vault), if it differs from the method's name."""
    vault_namespace: Annotated[str, Field(max_length=500, pattern=r"^[\w./-]*$")] = ""
    """The namespace within HashiCorp Vault or OpenBao, such as admin."""
    region: Annotated[str, Field(max_length=60, pattern=r"^[a-z0-9-]*$")] = ""
    """The AWS region of the secret store, such as eu-west-1."""
    project: Annotated[str, Field(max_length=100, pattern=r"^[\w.:-]*$")] = ""
    """The Google Cloud project that contains the secrets."""
    ca: Pem = ""
    """Additional trusted certificate authorities, as PEM."""
    namespaces: Annotated[
        tuple[str, ...],
        Field(
            max_length=limits.LIST_ITEMS.maximum, json_schema_extra=reference_schema("namespace")
        ),
    ] = ("default",)
    """The namespaces whose jobs may use the vault's secrets, or * for all."""
    hosts: Annotated[tuple[str, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The hosts to which the vault's secrets may be sent, in the same format as for a secret. If
    empty, any host."""
    refresh: Duration = "5m"
    """How long a value is cached before it is fetched from the vault again."""
    keep: Duration = "1h"
    """How much longer a cached value is used while the vault is not responding."""
    description: Annotated[str, Field(max_length=2_000)] = ""
    """A description of the vault."""

    @field_validator("url")
    @classmethod
    def _is_an_address(cls, url: str) -> str:
        if not url:
            return url
        if host_port_of(url) is None:
            raise ValueError("is not a valid address; write https://host:port")
        parts = urlsplit(url)
        if "@" in parts.netloc or parts.query or parts.fragment:
            raise ValueError(
                "has more than an address; remove any query or fragment, and put credentials "
                "in password"
            )
        return url.rstrip("/")

    @field_validator("namespaces")
    @classmethod
    def _has_namespaces(cls, namespaces: tuple[str, ...]) -> tuple[str, ...]:
        if not namespaces:
            raise ValueError('is empty; list the namespaces that may use the vault, or "*" for all')
        return namespaces

    @field_validator("hosts")
    @classmethod
    def _are_hosts(cls, hosts: tuple[str, ...]) -> tuple[str, ...]:
        for text in hosts:
            read_host(text)
        return hosts

    @field_validator("refresh")
    @classmethod
    def _check_refresh(cls, text: str) -> str:
        if not text or parse_duration(text) < REFRESH_US_MIN:
            raise ValueError("must be at least 10 seconds, such as 5m")
        return text

    def new_problems(self) -> list[Problem]:
        """Return a problem if a credential has a reference that would be sent as literal text."""
        if looks_like_reference(self.session_token.get_secret_value()):
            return [Problem("session_token", "contains a reference", "write the value itself")]
        password = self.password.get_secret_value()
        reference = REFERENCE.fullmatch(password)
        if (reference and reference[4]) or not looks_like_reference(password):
            return []
        reason = "contains a reference that is not a valid reference to a node's variable or file"
        return [Problem("password", reason, "write ${env:NAME}, ${file:/PATH} or the value itself")]

    @model_validator(mode="after")
    def _can_log_in(self) -> Self:
        needed = REQUIRED_PROVIDER_FIELDS.get(self.provider, ())
        if self.session_token and (self.provider, self.auth) != ("aws", "token"):
            raise ValueError("session_token needs the provider aws and an access key")
        if self.auth == NODE_AUTH:
            if self.provider not in ("aws", "google", "azure"):
                raise ValueError("auth node needs the provider aws, google or azure")
            if self.password or (self.username and self.provider == "google"):
                field = "password" if self.password else "username"
                raise ValueError(f"{field} is not used with auth node; remove it")
            needed = tuple(field for field in needed if field not in ("username", "password"))
        if self.provider == "vault" and self.auth != "token":
            needed = (*needed, "username")
        for field in needed:
            value = getattr(self, field)
            if not (value.get_secret_value() if isinstance(value, SecretStr) else value):
                raise ValueError(f"{self.provider} needs {field}")
        return self


def vault_of(name: str, body: Document, password: str, session_token: str = "") -> Vault:
    """Build a `Vault` from a stored resource, which was validated when it was saved."""
    return _vault_of(name, msgspec.json.encode(body), password, session_token)


@lru_cache(maxsize=256)
def _vault_of(name: str, body: bytes, password: str, session_token: str) -> Vault:
    """Build and cache a `Vault`, since every attempt that uses one of its secrets needs it."""
    fields: dict[str, Any] = {
        field: tuple(value) if isinstance(value, list) else value
        for field, value in {**VaultSpec.former_defaults, **msgspec.json.decode(body)}.items()
    }
    spec = VaultSpec.model_construct(None, **fields)
    access = VaultAccess(
        provider=spec.provider,
        url=spec.url or _URLS.get(spec.provider, "").format(region=spec.region),
        auth=spec.auth,
        username=spec.username,
        password=password,
        mount=spec.mount,
        vault_namespace=spec.vault_namespace,
        region=spec.region,
        project=spec.project,
        ca=spec.ca,
        session_token=session_token,
    )
    refresh_us, keep_us = parse_duration(spec.refresh), parse_duration(spec.keep or "0")
    namespaces = () if ALL_NAMESPACES in spec.namespaces else spec.namespaces
    return Vault(name, access, namespaces, spec.hosts, refresh_us, keep_us)
