"""API models for the results of testing a node's access to secret vaults."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field

from app.api.envelope import ResponseModel


class VaultAnswer(ResponseModel):
    """The result of testing one node's access to a secret vault."""

    vault: str
    node: str
    took_ms: float
    fault: Annotated[
        str, Field(description="Why the node cannot use the vault. Empty if the login succeeded.")
    ]


class VaultAnswers(ResponseModel):
    """The test results of all vaults that the caller may see, sorted by name."""

    vaults: list[VaultAnswer]
