"""API models for the results of testing a node's access to secret vaults."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import Shape


class VaultAnswer(Shape):
    """The result of testing one node's access to a secret vault."""

    vault: str
    node: str
    took_ms: float
    fault: str = Field(
        description="Why the node cannot use the vault. Empty if the login succeeded."
    )


class VaultAnswers(Shape):
    """The test results of all vaults that the caller may see, sorted by name."""

    vaults: list[VaultAnswer]
