"""The top-level settings model of a node."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from pydantic import PrivateAttr
from pydantic_settings import BaseSettings, SettingsConfigDict

from app.config.auth import AuthSettings
from app.config.section import Section
from app.config.sections import (
    AnalyticsSettings,
    ClusterSettings,
    DispatcherSettings,
    HistorySettings,
    LoggingSettings,
    MetricsSettings,
    NotificationSettings,
    SchedulerSettings,
    ServerSettings,
)

PREFIX: Final = "CHRONOS_"


class Config(BaseSettings):
    """The settings of one node; see `docs/reference/configuration.md`.

    This class has the shared sections. `load.config_model` adds the sections that features declare.
    """

    model_config = SettingsConfigDict(
        frozen=True,
        extra="forbid",
        env_prefix=PREFIX,
        env_nested_delimiter="__",
        validate_by_name=False,
        defer_build=True,  # only the subclass in `load_config` validates anything
    )

    cluster: ClusterSettings = ClusterSettings()
    server: ServerSettings = ServerSettings()
    scheduler: SchedulerSettings = SchedulerSettings()
    dispatcher: DispatcherSettings = DispatcherSettings()
    history: HistorySettings = HistorySettings()
    analytics: AnalyticsSettings = AnalyticsSettings()
    metrics: MetricsSettings = MetricsSettings()
    logging: LoggingSettings = LoggingSettings()
    auth: AuthSettings = AuthSettings()
    notifications: NotificationSettings = NotificationSettings()
    _file: Path | None = PrivateAttr(None)
    _included: Path | None = PrivateAttr(None)
    _flags: Mapping[str, Any] | None = PrivateAttr(None)

    @property
    def flags(self) -> Mapping[str, Any] | None:
        """The command-line flags that the settings were read with."""
        return self._flags

    @property
    def file(self) -> Path | None:
        """The configuration file that the settings were read from, if any."""
        return self._file

    @property
    def files(self) -> list[Path]:
        """The configuration file and the file that it includes, if any."""
        return [file for file in (self._file, self._included) if file]

    @property
    def sections(self) -> dict[str, Section]:
        return {name: value for name, value in self if isinstance(value, Section)}

    def section[SectionT: Section](self, model: type[SectionT]) -> SectionT:
        """Return the settings section that a feature declares with this class."""
        for value in self.__dict__.values():
            if type(value) is model:
                return value
        raise LookupError(f"no feature declares the settings {model.__name__}")

    def read_from(
        self,
        file: Path | None,
        flags: Mapping[str, Any] | None = None,
        included: Path | None = None,
    ) -> Config:
        """Return a copy of the settings that records where they were read from."""
        config = self.model_copy()
        config._file, config._flags, config._included = file, flags, included
        return config
