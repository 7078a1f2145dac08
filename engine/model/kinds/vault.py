"""Vaults: stores of other makers whose secrets jobs may name, too."""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING, Annotated, Any, Final, Literal, Self, TypeAlias
from urllib.parse import urlsplit

import msgspec
from pydantic import Field, SecretStr, field_validator, model_validator

from engine.core.additions import names_in
from engine.core.durations import parse_duration
from engine.core.errors import Problem
from engine.model.checked import Duration, names
from engine.model.hosts import place_of, read_host
from engine.model.job import Document
from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import Pem
from engine.model.kinds.secret import HOSTS_MAX
from engine.model.references import REFERENCE, looks_like_reference
from engine.model.vault import Access, Vault

Auth: TypeAlias = Literal["token", "approle", "kubernetes"]
NEEDS: Final[dict[str, tuple[str, ...]]] = {
    "vault": ("url", "password"),
    "aws": ("region", "username", "password"),
    "google": ("project",),
    "azure": ("url",),
    "kubernetes": ("password",),
}
"""What each provider cannot do without."""
if TYPE_CHECKING:
    Provider: TypeAlias = str
else:
    Provider = Literal[(*NEEDS, *names_in("chronos.vaults"))]
REFRESH_US_MIN: Final = 10_000_000
"""Less would be over before a burst of jobs was sent."""
_URLS: Final = {
    "aws": "https://secretsmanager.{region}.amazonaws.com",
    "google": "https://secretmanager.googleapis.com",
    "kubernetes": "https://kubernetes.default.svc",
}


@kind("vault", plural="vaults", is_global=True)
class VaultSpec(Spec):
    """A store of secrets elsewhere: jobs name what it has as `${secret:VAULT/PATH#FIELD}`."""

    provider: Annotated[
        Provider,
        Field(
            description="vault: HashiCorp Vault or OpenBao. aws: Secrets Manager. google: Secret "
            "Manager. azure: Key Vault. kubernetes: its Secrets."
        ),
    ]
    url: Annotated[
        str,
        Field(
            max_length=2_000,
            description="Such as https://vault.example.com:8200 or https://NAME.vault.azure.net; "
            "the others have one of their own.",
        ),
    ] = ""
    auth: Annotated[
        Auth,
        Field(
            description="How to log in. approle (vault): username is the role id, password the "
            "secret id. kubernetes (vault, aws): username is the role, of aws its ARN, and "
            "password the token of a service account."
        ),
    ] = "token"
    username: Annotated[
        str,
        Field(
            max_length=500,
            description="Who logs in: a role (vault), an access key id (aws), a client id (azure).",
        ),
    ] = ""
    password: Annotated[
        SecretStr,
        Field(
            description="By what: a token (vault, kubernetes), a secret access key (aws), a client "
            "secret (azure), the JSON key of a service account (google). Or ${file:/path} or "
            "${env:NAME} of the node that sends. Never shown."
        ),
    ] = SecretStr("")
    mount: Annotated[
        str,
        Field(
            max_length=500,
            pattern=r"^[\w./-]*$",
            description="Where the way to log in is mounted (vault), if not under its own name.",
        ),
    ] = ""
    vault_namespace: Annotated[
        str,
        Field(
            max_length=500,
            pattern=r"^[\w./-]*$",
            description="Within HashiCorp Vault or OpenBao, such as admin.",
        ),
    ] = ""
    region: Annotated[
        str, Field(max_length=60, pattern=r"^[a-z0-9-]*$", description="Such as eu-west-1 (aws).")
    ] = ""
    project: Annotated[
        str, Field(max_length=100, pattern=r"^[\w.:-]*$", description="Whose secrets (google).")
    ] = ""
    ca: Annotated[Pem, Field(description="Authorities that are trusted besides, as PEM.")] = ""
    namespaces: Annotated[
        tuple[str, ...],
        Field(
            max_length=HOSTS_MAX,
            description="Whose jobs may name its secrets; all if none is named.",
            json_schema_extra=names("namespace"),
        ),
    ] = ()
    hosts: Annotated[
        tuple[str, ...],
        Field(
            max_length=HOSTS_MAX,
            description="Where its secrets may be sent, as of a secret; anywhere if none is named.",
        ),
    ] = ()
    refresh: Annotated[
        Duration, Field(description="It is asked again for what is older than this.")
    ] = "5m"
    keep: Annotated[
        Duration,
        Field(description="So much longer the last value serves while the store does not answer."),
    ] = "1h"
    description: Annotated[str, Field(max_length=2_000, description="What is there.")] = ""

    @field_validator("url")
    @classmethod
    def _is_an_address(cls, url: str) -> str:
        if not url:
            return url
        if place_of(url) is None:
            raise ValueError("is no address; write https://host:port")
        parts = urlsplit(url)
        if "@" in parts.netloc or parts.query or parts.fragment:
            raise ValueError("has more than an address; credentials stand under password")
        return url.rstrip("/")

    @field_validator("hosts")
    @classmethod
    def _are_hosts(cls, hosts: tuple[str, ...]) -> tuple[str, ...]:
        for text in hosts:
            read_host(text)
        return hosts

    @field_validator("refresh")
    @classmethod
    def _is_bearable(cls, text: str) -> str:
        if not text or parse_duration(text) < REFRESH_US_MIN:
            raise ValueError("is 10 seconds or more, such as 5m")
        return text

    def new_problems(self) -> list[Problem]:
        """As in `Spec`: a password with a reference that would be sent as text."""
        password = self.password.get_secret_value()
        reference = REFERENCE.fullmatch(password)
        if (reference and reference[4]) or not looks_like_reference(password):
            return []
        reason = "has a reference that is not a valid reference to a variable or file of the node"
        return [Problem("password", reason, "write ${env:NAME}, ${file:/PATH} or the value itself")]

    @model_validator(mode="after")
    def _can_log_in(self) -> Self:
        needed = NEEDS.get(self.provider, ())
        if self.provider == "vault" and self.auth != "token":
            needed = (*needed, "username")
        for field in needed:
            value = getattr(self, field)
            if not (value.get_secret_value() if isinstance(value, SecretStr) else value):
                raise ValueError(f"{self.provider} needs {field}")
        return self


def vault_of(name: str, body: Document, password: str) -> Vault:
    """A vault as the cluster keeps it, which was checked when it was written."""
    return _vault_of(name, msgspec.json.encode(body), password)


@lru_cache(maxsize=256)
def _vault_of(name: str, body: bytes, password: str) -> Vault:
    """Made once: each attempt that names one of its secrets asks for it."""
    said: dict[str, Any] = {
        field: tuple(one) if isinstance(one, list) else one
        for field, one in msgspec.json.decode(body).items()
    }
    spec = VaultSpec.model_construct(None, **said)
    access = Access(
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
    )
    refresh_us, keep_us = parse_duration(spec.refresh), parse_duration(spec.keep or "0")
    return Vault(name, access, spec.namespaces, spec.hosts, refresh_us, keep_us)
