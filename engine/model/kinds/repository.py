"""The `repository` resource kind: a Git repository that the cluster syncs from (GitOps)."""

from __future__ import annotations

import re
from typing import Annotated, Final, Literal, Self

from pydantic import Field, SecretStr, field_validator, model_validator

from engine.core.durations import parse_duration
from engine.model.credentials.redaction import redacted_url
from engine.model.events.hooks import SenderName
from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import ConnectionName
from engine.model.validation.checked import Description, Duration

EVERYWHERE: Final = "*"
INTERVAL_US_MIN: Final = 1_000_000
_URL: Final = re.compile(r"(https?|ssh)://[^\s-][^\s]*|[\w.-]+@[\w.-]+:[^\s-][^\s]*|/[^\s]*")


@kind("repository", plural="repositories", is_global=True, guard="admin:cluster")
class RepositorySpec(Spec):
    """A Git repository whose documents the cluster applies and keeps in sync (GitOps)."""

    url: Annotated[str, Field(min_length=1, max_length=2_000)]
    """The repository's URL, such as https://git.example.com/ops/jobs.git or git@host:ops/jobs.git.
    With a connection, the path on that server."""
    connection: ConnectionName = ""
    """The connection with a private repository's server and credentials: a token as the password
    for HTTPS, or a key for SSH."""
    branch: Annotated[
        str, Field(min_length=1, max_length=200, pattern=r"^[A-Za-z0-9_][A-Za-z0-9._/-]*$")
    ] = "main"
    """The Git branch to follow."""
    path: Annotated[str, Field(max_length=1_000, pattern=r"^[^\x00-\x1f\x7f]*$")] = ""
    """The directory that contains the documents. If empty, the whole repository is read."""
    namespaces: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=128)], ...],
        Field(min_length=1, max_length=1_000),
    ] = ("default",)
    """The namespaces that the repository's documents may use. * allows all namespaces and
    cluster-wide resources."""
    catalogue: bool = False
    """Whether only the repository's templates are used. They are published in its namespace, and
    all other documents are ignored."""
    interval: Duration = "1m"
    """How often to poll the repository for commits. A webhook triggers a sync sooner."""
    webhook: Literal[""] | SenderName = ""
    """The service that sends push notifications to /hooks/-/repositories/NAME."""
    secret: SecretStr = SecretStr("")
    """The secret with which the push webhook is signed."""
    signers: Annotated[str, Field(max_length=100_000)] = ""
    """Accept only commits signed with one of these SSH keys, in allowed_signers format:
    ann@example.com ssh-ed25519 AAAA..."""
    forge: Literal["", "github", "gitlab", "gitea"] = ""
    """The Git hosting service on whose pull requests Chronos previews the changes, as a status and
    a comment. It uses the connection's token."""
    forge_connection: ConnectionName = ""
    """The connection with the hosting service's address and token, if `connection` does not provide
    them because it uses SSH or the service is under a path."""
    drift: Literal["heal", "report", "offer"] = "heal"
    """What to do about changes made outside Git. heal: revert them. report: only show them. offer:
    open a pull request with them."""
    removals: Annotated[int, Field(ge=0, le=10_000)] = 10
    """The most resources that a commit may remove without a user's confirmation. Removing more than
    5 % also needs confirmation."""
    enabled: bool = True
    """Whether the repository is synced."""
    description: Description = ""

    @field_validator("url")
    @classmethod
    def _is_a_repository(cls, url: str) -> str:
        if not _URL.fullmatch(url):
            raise ValueError("must begin with https://, ssh:// or user@host:")
        if redacted_url(url) != url and url.startswith("http"):
            raise ValueError("contains credentials; put them in a connection instead")
        return url

    @field_validator("path")
    @classmethod
    def _check_path(cls, path: str) -> str:
        if ".." in path.split("/"):
            raise ValueError("must not contain '..', which would lead outside the repository")
        return path.strip("/")

    @field_validator("interval")
    @classmethod
    def _is_long_enough(cls, text: str) -> str:
        if parse_duration(text or "0s") < INTERVAL_US_MIN:
            raise ValueError("must be at least 1s")
        return text

    @model_validator(mode="after")
    def _check_related_fields(self) -> Self:
        if self.url.startswith("/") != bool(self.connection):
            raise ValueError(
                "with a connection, url must be a path on that server, such as /ops/jobs.git"
            )
        if bool(self.webhook) != bool(self.secret.get_secret_value()):
            raise ValueError("webhook and secret must be set together")
        if self.forge and not (self.forge_connection or self.connection):
            raise ValueError("forge needs a connection that provides its token")
        if self.drift == "offer" and not self.forge:
            raise ValueError("drift: offer needs forge: github, gitlab or gitea")
        if self.catalogue and len(self.namespaces) > 1:
            raise ValueError("a catalogue has one namespace; all can use the templates of default")
        if self.forge_connection and not self.forge:
            raise ValueError("forge_connection needs forge: github, gitlab or gitea")
        return self

    @property
    def connections(self) -> tuple[str, ...]:
        """The connections that the repository refers to."""
        return tuple(filter(None, dict.fromkeys((self.connection, self.forge_connection))))

    @property
    def catalogue_namespace(self) -> str:
        """The namespace in which a catalogue's templates are published, or "" for no catalogue."""
        if not self.catalogue:
            return ""
        return "default" if EVERYWHERE in self.namespaces else self.namespaces[0]

    def uses(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces of the repository's connections."""
        return tuple(connection.partition("/")[0] for connection in self.connections)
