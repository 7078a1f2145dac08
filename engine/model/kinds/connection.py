"""Connections: servers that jobs reach, so that an address or a password changes in one place."""

from __future__ import annotations

import re
from typing import Annotated, Final, Literal, Self, TypeAlias

from pydantic import AfterValidator, Field, SecretStr, field_validator, model_validator

from engine.core.errors import Problem
from engine.model.checked import Base64, names
from engine.model.connection import connection_of
from engine.model.host_keys import read_host_keys
from engine.model.kinds import NAME, Spec, kind
from engine.model.redaction import HIDDEN, redacted_url
from engine.model.references import REFERENCE, looks_like_reference
from engine.model.resource import CONNECTION

PEM_MAX: Final = 64 * 1024
DESCRIPTORS_MAX: Final = 512 * 1024
_PEM: Final = re.compile(r"\s*(-----BEGIN [A-Z ]+-----[A-Za-z0-9+/=\s]+-----END [A-Z ]+-----\s*)+")


def _is_pem(text: str) -> str:
    if text and not _PEM.fullmatch(text):
        raise ValueError("is not PEM; it begins with -----BEGIN")
    return text


def _are_host_keys(text: str) -> str:
    read_host_keys(text)
    return text


_KEY: Final = "it begins with -----BEGIN, or a vault has it: ${secret:VAULT/PATH#FIELD}"
Auth: TypeAlias = Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"]
_NEEDS: Final = {
    "header": ("username",),
    "oauth2": ("username", "token_url"),
    "aws": ("username",),
}
"""What each way to log in cannot do without, besides the password."""

Pem = Annotated[str, Field(max_length=PEM_MAX), AfterValidator(_is_pem)]


def _is_connection(text: str) -> str:
    if text and not all(NAME.fullmatch(part) for part in text.split("/", 1)):
        raise ValueError(f"{text[:40]!r} is no connection; write NAMESPACE/NAME")
    return text if not text or "/" in text else f"default/{text}"


ConnectionName = Annotated[
    str, AfterValidator(_is_connection), Field(json_schema_extra=names(CONNECTION))
]
"""A connection that something of the whole cluster names, as `namespace/name`."""


@kind("connection", plural="connections")
class ConnectionSpec(Spec):
    """A server that jobs reach, and how to log in there: they name it as `connection`."""

    url: Annotated[
        str,
        Field(
            max_length=2_000,
            description="Such as nats://host:4222 or amqps://host/vhost; some protocols take "
            "several hosts, with commas between them.",
        ),
    ]
    auth: Annotated[
        Auth,
        Field(
            description="How to log in. bearer: the password is a token. header: it is sent in the "
            "header that username names. oauth2: client credentials. aws: requests are signed "
            "(SigV4). google, azure: as a service account or an application. All but password are "
            "for HTTP."
        ),
    ] = "password"
    username: Annotated[
        str,
        Field(
            max_length=500,
            description="Or the client id (oauth2, azure), the access key id (aws), the name of a "
            "header.",
        ),
    ] = ""
    password: Annotated[
        SecretStr,
        Field(
            description="Or a token, the client secret (oauth2, azure), the secret access key "
            "(aws), the JSON key of a service account (google), the passphrase of an SSH key. "
            "Written, and never shown."
        ),
    ] = SecretStr("")
    token_url: Annotated[
        str,
        Field(
            max_length=2_000, pattern=r"^(https?://\S+)?$", description="Where oauth2 gets tokens."
        ),
    ] = ""
    tenant: Annotated[
        str, Field(max_length=200, pattern=r"^[\w.-]*$", description="The directory (azure).")
    ] = ""
    scope: Annotated[
        str,
        Field(
            max_length=2_000,
            description="What a token is for (oauth2, google, azure). For aws region and service, "
            "such as eu-west-1/sqs, where the host does not say them.",
        ),
    ] = ""
    audience: Annotated[
        str,
        Field(
            max_length=2_000,
            description="Whom a token is for, where the server wants to know (oauth2, google).",
        ),
    ] = ""
    ca: Annotated[Pem, Field(description="Authorities that are trusted besides, as PEM.")] = ""
    certificate: Annotated[Pem, Field(description="What the client shows, as PEM.")] = ""
    private_key: Annotated[
        SecretStr,
        Field(
            description="Of the certificate, as PEM; or by which to log in over SSH, as ssh-keygen "
            "writes it. Written, and never shown.",
            json_schema_extra={"maxLength": PEM_MAX},
        ),
    ] = SecretStr("")
    host_keys: Annotated[
        str,
        AfterValidator(_are_host_keys),
        Field(
            max_length=PEM_MAX,
            description="By which an SSH server is known: fingerprints such as SHA256:..., or "
            "lines as in known_hosts, also with @cert-authority.",
            json_schema_extra={"x-typed": True},
        ),
    ] = ""
    descriptors: Annotated[
        Base64,
        Field(
            max_length=DESCRIPTORS_MAX,
            description="Of a gRPC server without reflection: the file that protoc "
            "--include_imports --descriptor_set_out writes; in documents as base64.",
        ),
    ] = ""
    description: Annotated[str, Field(max_length=2_000, description="What is there.")] = ""

    @field_validator("url")
    @classmethod
    def _has_no_credentials(cls, url: str) -> str:
        server = connection_of(url)
        if server.username or server.password or redacted_url(url) != url:
            raise ValueError("holds credentials; write them under username and password")
        if server.url.startswith("http") and re.search("[?#]", url):
            raise ValueError("has a query; write it in the job, after the path")
        return url

    @field_validator("private_key")
    @classmethod
    def _is_a_key(cls, key: SecretStr) -> SecretStr:
        text = key.get_secret_value()
        vaulted = REFERENCE.fullmatch(text.strip())
        is_named = vaulted is not None and vaulted[3] is not None
        if text not in ("", HIDDEN) and "PRIVATE KEY-----" not in text and not is_named:
            raise ValueError(f"is no private key; {_KEY}")
        return key

    def new_problems(self) -> list[Problem]:
        """As in `Spec`: credentials with a reference that would be sent as text."""
        credentials = {"username": self.username, "password": self.password.get_secret_value()}
        reason = "has a reference that is not a valid reference to a vault"
        hint = "write ${secret:VAULT/PATH#FIELD}, or the value itself"
        return [
            Problem(field, reason, hint)
            for field, text in credentials.items()
            if looks_like_reference(REFERENCE.sub(lambda match: "" if match[3] else match[0], text))
        ]

    @model_validator(mode="after")
    def _can_log_in(self) -> Self:
        if self.auth != "password" and not connection_of(self.url).scheme.startswith("http"):
            raise ValueError(f"auth {self.auth} is for HTTP; others take username and password")
        for field in _NEEDS.get(self.auth, ()):
            if not getattr(self, field):
                raise ValueError(f"auth {self.auth} needs {field}")
        if connection_of(self.url).scheme == "ssh" and not self.username:
            raise ValueError("ssh:// needs username")
        return self
