"""The top-level settings model of a node."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from pydantic import PrivateAttr
from pydantic_settings import BaseSettings, SettingsConfigDict

from app.config.assistant import AssistantSettings
from app.config.auth import AuthSettings
from app.config.sections import (
    AnalyticsSettings,
    ClusterSettings,
    DispatcherSettings,
    HistorySettings,
    LoggingSettings,
    MetricsSettings,
    NotificationSettings,
    SchedulerSettings,
    SearchSettings,
    ServerSettings,
)
from app.config.traces import TracesSettings

PREFIX: Final = "CHRONOS_"


class Config(BaseSettings):
    """All settings of one node; see `docs/reference/configuration.md`."""

    model_config = SettingsConfigDict(
        frozen=True,
        extra="forbid",
        env_prefix=PREFIX,
        env_nested_delimiter="__",
        validate_by_name=False,
    )

    cluster: ClusterSettings = ClusterSettings()
    server: ServerSettings = ServerSettings()
    scheduler: SchedulerSettings = SchedulerSettings()
    dispatcher: DispatcherSettings = DispatcherSettings()
    history: HistorySettings = HistorySettings()
    analytics: AnalyticsSettings = AnalyticsSettings()
    search: SearchSettings = SearchSettings()
    metrics: MetricsSettings = MetricsSettings()
    traces: TracesSettings = TracesSettings()
    logging: LoggingSettings = LoggingSettings()
    auth: AuthSettings = AuthSettings()
    notifications: NotificationSettings = NotificationSettings()
    assistant: AssistantSettings = AssistantSettings()
    _file: Path | None = PrivateAttr(None)

    @property
    def file(self) -> Path | None:
        """The configuration file that the settings were read from, if any."""
        return self._file

    def read_from(self, file: Path | None) -> Config:
        """Return a copy of the settings that records the file they were read from."""
        config = self.model_copy()
        config._file = file
        return config
