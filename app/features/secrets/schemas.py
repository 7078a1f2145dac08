"""API models for moving secrets out of jobs, and for testing access to secret vaults."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class JobsToMove(ApiModel):
    """The jobs whose inline secrets should be moved to the secret store."""

    jobs: list[str] = Field([])
    """Job IDs or namespace/name references. If empty, all jobs."""


class MovedSecret(ResponseModel):
    """A secret moved out of a job: the field that contained it, and its new name."""

    job: str
    field: str
    secret: str


class CommandPassword(ResponseModel):
    """A password in a command. Its owner must move it, because that changes the command."""

    job: str
    field: str
    hint: str


class MovedSecretList(ResponseModel):
    """The secrets that were or would be moved. `more` is true if other jobs still have some."""

    moved: list[MovedSecret]
    more: bool
    in_commands: list[CommandPassword]


class VaultAnswer(ResponseModel):
    """The result of testing one node's access to a secret vault."""

    vault: str
    node: str
    took_ms: float
    error: str
    """Why the node cannot use the vault. Empty if the login succeeded."""


class VaultAnswers(ResponseModel):
    """The test results of all vaults that the caller may see, sorted by name."""

    vaults: list[VaultAnswer]


class EncryptionKeyRotation(ResponseModel):
    """The result of rotating the encryption key."""

    key: str
    """The name of the active key in `secrets.key`."""
    reencrypted: int
    """The number of secrets and passwords that were encrypted with it."""
    unreadable: list[str]
    """The values whose key is missing. They were left as they are."""
