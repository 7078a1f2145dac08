"""Connections: server addresses and credentials that are defined once and shared by jobs."""

from __future__ import annotations

import re
from typing import Annotated, Final, Literal, Self

from pydantic import (
    AfterValidator,
    Field,
    SecretStr,
    ValidationInfo,
    field_validator,
    model_validator,
)

from engine.core import limits
from engine.core.errors import Problem
from engine.model.connection import connection_of
from engine.model.credentials.host_keys import read_host_keys
from engine.model.credentials.redaction import HIDDEN, redacted_url
from engine.model.credentials.references import REFERENCE, looks_like_reference
from engine.model.kinds import NAME, Spec, kind
from engine.model.resource import CONNECTION
from engine.model.validation.checked import Base64, reference_schema

_PEM: Final = re.compile(r"\s*(-----BEGIN [A-Z ]+-----[A-Za-z0-9+/=\s]+-----END [A-Z ]+-----\s*)+")


def _is_pem(text: str) -> str:
    if text and not _PEM.fullmatch(text):
        raise ValueError("is not PEM; it must begin with -----BEGIN")
    return text


def _are_host_keys(text: str) -> str:
    read_host_keys(text)
    return text


_PRIVATE_KEY_HINT: Final = (
    "it must begin with -----BEGIN, or refer to a vault: ${secret:VAULT/PATH#FIELD}"
)
Auth = Literal["password", "bearer", "header", "oauth2", "aws", "google", "azure"]
_REQUIRED_AUTH_FIELDS: Final = {
    "header": ("username",),
    "oauth2": ("username", "token_url"),
    "aws": ("username",),
}
"""The fields that each authentication method requires in addition to the password."""
_REPLACED_BY_NODE_IDENTITY: Final = {
    "aws": ("username", "password", "session_token"),
    "google": ("username", "password", "token_url"),
    "azure": ("password", "token_url"),
}

Pem = Annotated[str, Field(max_length=limits.CERTIFICATE.maximum), AfterValidator(_is_pem)]


def check_reference(text: str, about: ValidationInfo) -> str:
    """Validate a field that is empty, or names a resource as NAME or NAMESPACE/NAME."""
    if text and not all(NAME.fullmatch(part) for part in text.split("/", 1)):
        reason = f"{text[:40]!r} is not a valid {about.field_name} name"
        raise ValueError(f"{reason}; write NAME, or NAMESPACE/NAME")
    return text


def check_no_credentials(url: str) -> str:
    """Reject a URL with credentials, which belong in a connection."""
    if redacted_url(url) != url:
        raise ValueError("contains credentials; put them in a connection instead")
    return url


def _is_connection(text: str) -> str:
    if text and not all(NAME.fullmatch(part) for part in text.split("/", 1)):
        raise ValueError(f"{text[:40]!r} is not a valid connection name; write NAMESPACE/NAME")
    return text if not text or "/" in text else f"default/{text}"


ConnectionName = Annotated[
    str, AfterValidator(_is_connection), Field(json_schema_extra=reference_schema(CONNECTION))
]
"""A cluster-wide resource's reference to a connection, as `namespace/name`."""


@kind("connection", plural="connections")
class ConnectionSpec(Spec):
    """A server's address and credentials, which jobs refer to in their `connection` field."""

    url: Annotated[str, Field(max_length=2_000)]
    """The server's URL, such as nats://host:4222 or amqps://host/vhost. Some protocols accept
    several hosts, separated by commas."""
    auth: Auth = "password"
    """The authentication method. bearer: the password is a token. header: the password is sent in
    the header named by username. oauth2: client credentials. aws: requests are signed with SigV4.
    google, azure: a service account or an application. All methods except password are for HTTP
    only."""
    username: Annotated[str, Field(max_length=500)] = ""
    """The user name, client ID (oauth2, azure), access key ID (aws) or header name (header)."""
    password: SecretStr = SecretStr("")
    """The password, token, client secret (oauth2, azure), secret access key (aws), service account
    JSON key (google) or SSH key passphrase. Write-only."""
    session_token: SecretStr = SecretStr("")
    """The session token of a temporary access key (aws). Write-only."""
    node_identity: bool = False
    """Whether to use the node's own cloud identity instead of a password (aws, google, azure). The
    node's operator must allow this for the namespace."""
    role: Annotated[str, Field(max_length=2_048, pattern=r"^(arn:[\w-]+:iam::\d*:role/\S+)?$")] = ""
    """The ARN of an IAM role to assume with the access key or the node's identity (aws)."""
    external_id: Annotated[str, Field(max_length=1_224)] = ""
    """The external ID that the role requires (aws)."""
    token_url: Annotated[str, Field(max_length=2_000, pattern=r"^(https?://\S+)?$")] = ""
    """The URL from which oauth2 authentication requests tokens. For aws, the STS endpoint at which
    the role is assumed, if it is not the default."""
    tenant: Annotated[str, Field(max_length=200, pattern=r"^[\w.-]*$")] = ""
    """The Azure directory (tenant) to authenticate with."""
    scope: Annotated[str, Field(max_length=2_000)] = ""
    """The scope of the access token (oauth2, google, azure). For aws, the region and service, such
    as eu-west-1/sqs, if the host name does not contain them."""
    audience: Annotated[str, Field(max_length=2_000)] = ""
    """The audience of the access token, if the server requires one (oauth2, google), or the name of
    an EKS cluster (aws)."""
    ca: Pem = ""
    """Additional trusted certificate authorities, as PEM."""
    certificate: Pem = ""
    """The TLS client certificate, as PEM."""
    private_key: Annotated[
        SecretStr, Field(json_schema_extra={"maxLength": limits.CERTIFICATE.maximum})
    ] = SecretStr("")
    """The private key of the client certificate, as PEM, or an SSH private key as written by
    ssh-keygen. Write-only."""
    host_keys: Annotated[
        str,
        AfterValidator(_are_host_keys),
        Field(max_length=limits.CERTIFICATE.maximum, json_schema_extra={"x-typed": True}),
    ] = ""
    """The SSH server's trusted keys: fingerprints such as SHA256:..., or known_hosts lines,
    including @cert-authority lines."""
    descriptors: Annotated[Base64, Field(max_length=limits.GRPC_DESCRIPTORS.maximum)] = ""
    """The descriptor set for a gRPC server without reflection, as written by protoc
    --include_imports --descriptor_set_out. In documents, encode it as base64."""
    description: Annotated[str, Field(max_length=2_000)] = ""
    """A description of the server."""

    @field_validator("url")
    @classmethod
    def _has_no_credentials(cls, url: str) -> str:
        server = connection_of(url)
        if server.username or server.password or redacted_url(url) != url:
            raise ValueError("contains credentials; put them in username and password instead")
        if server.url.startswith("http") and re.search("[?#]", url):
            raise ValueError("has a query; put it in the job instead, after the path")
        return url

    @field_validator("private_key")
    @classmethod
    def _is_a_key(cls, key: SecretStr) -> SecretStr:
        text = key.get_secret_value()
        vaulted = REFERENCE.fullmatch(text.strip())
        is_named = vaulted is not None and vaulted[3] is not None
        if text not in ("", HIDDEN) and "PRIVATE KEY-----" not in text and not is_named:
            raise ValueError(f"is not a private key; {_PRIVATE_KEY_HINT}")
        return key

    def new_problems(self) -> list[Problem]:
        """Return a problem for each credential whose reference would be sent as literal text."""
        credentials = {
            "username": self.username,
            "password": self.password.get_secret_value(),
            "session_token": self.session_token.get_secret_value(),
        }
        reason = "contains a reference that is not a valid vault reference"
        hint = "write ${secret:VAULT/PATH#FIELD}, or the value itself"
        return [
            Problem(field, reason, hint)
            for field, text in credentials.items()
            if looks_like_reference(REFERENCE.sub(lambda match: "" if match[3] else match[0], text))
        ]

    @model_validator(mode="after")
    def _can_log_in(self) -> Self:
        if self.auth != "password" and not connection_of(self.url).scheme.startswith("http"):
            raise ValueError(
                f"auth {self.auth} is for HTTP only; other protocols use username and password"
            )
        self._check_cloud_fields()
        for field in () if self.node_identity else _REQUIRED_AUTH_FIELDS.get(self.auth, ()):
            if not getattr(self, field):
                raise ValueError(f"auth {self.auth} needs {field}")
        if connection_of(self.url).scheme == "ssh" and not self.username:
            raise ValueError("ssh:// needs username")
        return self

    def _check_cloud_fields(self) -> None:
        """Reject fields for cloud credentials that would be ignored."""
        for field in ("session_token", "role", "external_id"):
            if getattr(self, field) and self.auth != "aws":
                raise ValueError(f"{field} needs auth aws")
        if self.external_id and not self.role:
            raise ValueError("external_id needs role")
        if not self.node_identity:
            return
        if self.auth not in _REPLACED_BY_NODE_IDENTITY:
            raise ValueError("node_identity needs auth aws, google or azure")
        for field in _REPLACED_BY_NODE_IDENTITY[self.auth]:
            if getattr(self, field):
                raise ValueError(f"{field} is not used with node_identity; remove one of them")
