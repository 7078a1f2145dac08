"""Settings for the language model that handles requests the assistant cannot parse."""

from __future__ import annotations

from pathlib import Path
from typing import Literal

from pydantic import Field, model_validator

from app.config.section import Section
from app.config.setting_sources import with_secret
from app.config.values import Duration, WebAddress
from engine.core.clock import SECOND_US


class AssistantSettings(Section):
    """An optional language model with an OpenAI- or Anthropic-compatible API.

    None is configured by default. The model receives users' questions to the assistant and the
    names of the history tables.
    """

    api: Literal["openai", "anthropic"] = "openai"
    url: WebAddress = ""
    model: str = ""
    key: str = Field(default="", repr=False)
    key_file: Path | None = None
    timeout_us: Duration = Field(
        default=30 * SECOND_US, alias="timeout", ge=100_000, le=120 * SECOND_US
    )

    @model_validator(mode="before")
    @classmethod
    def _read_file(cls, value: object) -> object:
        return with_secret(value, "key")

    @model_validator(mode="after")
    def _has_url_and_model(self) -> AssistantSettings:
        if bool(self.url) != bool(self.model):
            raise ValueError(
                "url and model must be set together; ask the model server for its list of models"
            )
        return self
