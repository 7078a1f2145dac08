"""Loads a node's settings from a YAML file, the environment and command-line flags.

Flags override `CHRONOS_<SECTION>__<KEY>` variables, which override the file, which overrides the
settings that were generated in the data directory. Settings are read once, at startup, into
immutable sections, and each package receives only its own section. Only this module reads the
environment.
"""

from __future__ import annotations

import difflib
import os
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final, cast, get_args

from pydantic import BaseModel, Field, ValidationError, create_model
from pydantic.fields import FieldInfo
from pydantic_settings import (
    BaseSettings,
    EnvSettingsSource,
    InitSettingsSource,
    PydanticBaseSettingsSource,
    SettingsError,
)

from app.config.auth import (
    RESERVED_ISSUER_NAMES,
    ApiKeySettings,
    AuthSettings,
    IssuerSettings,
    OidcSettings,
)
from app.config.checks import find_setting_conflicts, with_default_auth
from app.config.data_home import claim_data_dir, default_data_dir
from app.config.environment import client_environment, has_node_url
from app.config.generated import generated_settings, nested
from app.config.node import PREFIX, Config
from app.config.section import Section, is_plain_list, setting_paths
from app.config.sections import (
    AnalyticsSettings,
    ClusterSettings,
    ConcurrencySettings,
    DispatcherSettings,
    HistorySettings,
    HttpDispatchSettings,
    HttpServerSettings,
    LimitSettings,
    LocalSecretSettings,
    LoggingSettings,
    MetricsSettings,
    NotificationSettings,
    PrometheusSettings,
    RaftSettings,
    RetentionRuleSettings,
    RetentionSettings,
    RetryPolicySettings,
    SchedulerSettings,
    ServerSettings,
    TlsSettings,
)
from app.config.setting_sources import expand, find_misspelled_variables, find_unexpanded_variables
from app.config.values import (
    FOREVER,
    SECRET_LENGTH_MIN,
    Address,
    Addresses,
    Certificates,
    Days,
    Duration,
    IssuerUrl,
    Networks,
    Origins,
    Proxy,
    RateText,
    WebAddress,
    is_loopback,
    split_address,
    split_list,
)
from app.feature import features
from app.formats.text import decode, read_bytes
from engine.core.clock import DAY_US, MINUTE_US, SECOND_US
from engine.core.errors import InvalidDocument, Problem

__all__ = [
    "DAY_US",
    "FILE_BYTES_MAX",
    "FOREVER",
    "MINUTE_US",
    "PREFIX",
    "RESERVED_ISSUER_NAMES",
    "SECOND_US",
    "SECRET_LENGTH_MIN",
    "Address",
    "Addresses",
    "AnalyticsSettings",
    "ApiKeySettings",
    "AuthSettings",
    "Certificates",
    "ClusterSettings",
    "ConcurrencySettings",
    "Config",
    "Days",
    "DispatcherSettings",
    "Duration",
    "HistorySettings",
    "HttpDispatchSettings",
    "HttpServerSettings",
    "IssuerSettings",
    "IssuerUrl",
    "LimitSettings",
    "LocalSecretSettings",
    "LoggingSettings",
    "MetricsSettings",
    "Networks",
    "NotificationSettings",
    "OidcSettings",
    "Origins",
    "PrometheusSettings",
    "Proxy",
    "RaftSettings",
    "RateText",
    "RetentionRuleSettings",
    "RetentionSettings",
    "RetryPolicySettings",
    "SchedulerSettings",
    "Section",
    "ServerSettings",
    "TlsSettings",
    "WebAddress",
    "client_environment",
    "config_model",
    "has_node_url",
    "is_loopback",
    "load_config",
    "read_yaml",
    "setting_paths",
    "split_address",
]

FILE_BYTES_MAX: Final = 1 << 20
INCLUDE: Final = "include"
"""The key that names a second file, whose settings the first one overrides."""
WORKER_SECTION: Final = "worker"
"""The key under which a file that a node and a worker share has the worker's settings."""
_REMOVED_SETTINGS: Final = {
    "cluster.held": "write cluster.standby instead",
    "traces.successes": "write traces.sample_ratio instead",
}
"""The hint for each unknown key whose replacement cannot be guessed from its spelling."""


class _EnvironmentSource(EnvSettingsSource):
    """Reads settings from the environment, where a list may be JSON or separated by commas."""

    def decode_complex_value(self, field_name: str, field: FieldInfo | None, value: Any) -> Any:
        if field is not None and is_plain_list(field) and value != "null":
            return split_list(value)
        return super().decode_complex_value(field_name, cast(FieldInfo, field), value)


@cache
def config_model() -> type[Config]:
    """Return the model of all settings, including the sections that features declare.

    If a third-party section cannot be imported, any content is accepted for it and ignored, so that
    the node still starts. The node reports the failure as an alarm.
    """
    fields: dict[str, Any] = {}
    for feature in features():
        for name, ref in feature.settings:
            with feature.isolate(f"settings {name}"):
                if name in fields or hasattr(Config, name) or name in Config.model_fields:
                    raise ValueError(f"the settings section {name} already exists")
                fields[name] = dict[str, Any] | None, Field(None, exclude=True)
                model = feature.resolve(ref)
                if not issubclass(model, Section):
                    raise TypeError(f"{ref} is not a Section")
                fields[name] = model, model()
    return create_model("Config", __base__=Config, **fields)


def load_config(
    path: Path | None = None,
    flags: Mapping[str, Any] | None = None,
    *,
    generated: Mapping[str, Any] | None = None,
    may_lack: Collection[str] = (),
    prepare: Callable[[Config], None] | None = None,
    for_worker: bool = False,
    opens_data: bool = False,
) -> Config:
    """Load and validate a node's settings.

    Args:
        path: the YAML file, or None to use no file.
        flags: overrides nested like the YAML, such as `{"cluster": {"node_id": "chronos-2"}}`.
        generated: settings with dotted keys to use instead of those in the data directory.
        may_lack: the keys of required settings that the caller is about to generate.
        prepare: creates files that the settings name, before those files are checked.
        for_worker: whether to read only the file's section `worker`, if it has one.
        opens_data: whether the caller uses the data directory. Unless a setting names it, a former
            default directory is then moved first.

    Raises:
        InvalidDocument: has one Problem per error, with its dotted key and a suggestion.
    """
    model = config_model()
    files = _read_files(path, for_worker=for_worker) if path is not None else []
    expanded = [expand(_sections(model, written, str(file)), os.environ) for file, written in files]
    documents = [document for document, _ in expanded]
    problems = [problem for _, found in expanded for problem in found] + _stray_environment(model)

    class _Loaded(model):  # type: ignore[valid-type, misc]
        @classmethod
        def settings_customise_sources(
            cls,
            settings_cls: type[BaseSettings],
            init_settings: PydanticBaseSettingsSource,
            env_settings: PydanticBaseSettingsSource,
            dotenv_settings: PydanticBaseSettingsSource,
            file_secret_settings: PydanticBaseSettingsSource,
        ) -> tuple[PydanticBaseSettingsSource, ...]:
            sources = [init_settings(), _EnvironmentSource(settings_cls)(), *documents]
            return tuple(
                InitSettingsSource(settings_cls, source)
                for source in (*sources, *_lowest_layers(sources, generated, opens_data))
            )

    try:
        config: Config = _Loaded(**dict(flags or {}))
    except ValidationError as error:
        reported_fields = {problem.field for problem in problems}
        invalid = [_problem(model, detail) for detail in error.errors()]
        problems += [problem for problem in invalid if problem.field not in reported_fields]
    except SettingsError as error:
        problems.append(Problem("environment", str(error), "see docs/reference/configuration.md"))
    else:
        config = with_default_auth(config).read_from(path, flags, *(file for file, _ in files[1:]))
        completed = {
            name: section.with_environment(os.environ) for name, section in config.sections.items()
        }
        config = config.model_copy(update=completed)
        if prepare:
            prepare(config)
        problems += [
            problem
            for problem in find_setting_conflicts(config)
            if problem.field not in may_lack or problem.reason != "is missing"
        ]
    InvalidDocument.raise_if_any(problems)
    return config


def _read_files(path: Path, *, for_worker: bool) -> list[tuple[Path, dict[str, Any]]]:
    """Return the settings of a file, followed by those of the file that it includes."""
    document = read_yaml(path)
    has_worker_section = _is_reserved(WORKER_SECTION)
    if for_worker and has_worker_section and WORKER_SECTION in document:
        document = _worker_section(document)
        document.pop("data_dir", None)
    files = [(path, document)]
    if _is_reserved(INCLUDE) and (name := document.pop(INCLUDE, None)) is not None:
        included = path.parent / _path_setting(INCLUDE, name)
        files.append((included, read_yaml(included)))
        if INCLUDE in files[-1][1]:
            reason, hint = "is included, and so cannot include a file", "merge the two files"
            raise InvalidDocument([Problem(str(included), reason, hint)])
    if has_worker_section:
        for _, settings in files:
            settings.pop(WORKER_SECTION, None)
    return files


def _is_reserved(key: str) -> bool:
    """Return whether a key has its special meaning, and is not the section of an extension."""
    return key not in config_model().model_fields


def worker_data_dir(path: Path | None) -> Path | None:
    """Return the setting `worker.data_dir` of a configuration file, if it has one."""
    if not (path and os.path.isfile(path)):  # a pipe can be read only once
        return None
    if not _is_reserved(WORKER_SECTION):
        return None
    name = _worker_section(read_yaml(path)).get("data_dir")
    return None if name is None else _path_setting("worker.data_dir", name)


def _worker_section(document: Mapping[str, Any]) -> dict[str, Any]:
    section = document.get(WORKER_SECTION) or {}
    if not isinstance(section, dict):
        hint = "write worker: {data_dir: PATH}"
        raise InvalidDocument([Problem(WORKER_SECTION, "is not a section", hint)])
    return section


def _path_setting(key: str, value: Any) -> Path:
    if not isinstance(value, str):
        raise InvalidDocument([Problem(key, "is not a path", "write one path as text")])
    text, problems = expand(value, os.environ, key)
    InvalidDocument.raise_if_any(problems)
    return Path(text)


def parse_sections(settings: Mapping[str, Any]) -> Iterator[tuple[str, Section]]:
    """Yield the named sections of settings with dotted keys, or raise `InvalidDocument`."""
    for name, values in nested(settings).items():
        try:
            yield name, _section_models(Config)[name].model_validate(values)
        except ValidationError as error:
            details = ({**detail, "loc": (name, *detail["loc"])} for detail in error.errors())
            raise InvalidDocument([_problem(Config, detail) for detail in details]) from None


def _lowest_layers(
    sources: list[dict[str, Any]], generated: Mapping[str, Any] | None, opens_data: bool
) -> Iterator[dict[str, Any]]:
    """Yield the default data directory if it needs a setting, and the settings generated in it."""
    data_dir = _lookup(sources, "cluster.data_dir")
    if data_dir is None:
        data_dir = claim_data_dir() if opens_data else default_data_dir()
        has_stayed = data_dir != default_data_dir()
        yield {"cluster": {"data_dir": data_dir} if has_stayed else {}}
    settings = generated_settings(Path(str(data_dir))) if generated is None else generated
    # A secret for which a source names a file is left out.
    yield nested({key: settings[key] for key in settings if not _lookup(sources, f"{key}_file")})


def _lookup(sources: list[Any], key: str) -> Any:
    """Return the value of a dotted key in the first source that has one."""
    for part in key.split("."):
        sources = [source.get(part) for source in sources if isinstance(source, Mapping)]
    return next(filter(None, sources), None)


def _section_models(model: type[Config]) -> dict[str, type[Section]]:
    defaults = {name: field.default for name, field in model.model_fields.items()}
    return {name: type(value) for name, value in defaults.items() if isinstance(value, Section)}


def read_yaml(path: Path) -> dict[str, Any]:
    """Read a YAML file that contains one mapping. An empty file gives an empty mapping.

    Raises:
        InvalidDocument: the file cannot be read, is not YAML, or is not a mapping.
    """
    from app.formats.document import parse  # a node without a file needs no YAML parser

    text = decode(read_bytes(path, FILE_BYTES_MAX), str(path))
    documents = parse(text, str(path), allow_ambiguous=True)  # every setting has a type
    if len(documents) > 1:
        raise InvalidDocument(
            [
                Problem(
                    str(path), "contains several YAML documents", "put all settings in one document"
                )
            ]
        )
    document = documents[0] if documents else None
    if document is None:
        return {}
    if not isinstance(document, dict):
        raise InvalidDocument(
            [Problem(str(path), "is not a mapping", "write section: {key: value}")]
        )
    return document


def _sections(model: type[Config], document: Mapping[str, Any], name: str) -> dict[str, Any]:
    """Return the non-empty settings sections, with their names in lower case.

    pydantic matches section names case-insensitively.

    Raises:
        InvalidDocument: a section appears twice, in which case pydantic would drop the first.
    """
    sections: dict[str, Any] = {}
    for key, section in document.items():
        if key.lower() in sections:
            reason = f"the key {key.lower()!r} appears twice"
            raise InvalidDocument([Problem(name, reason, "keep one of them")])
        sections[key.lower()] = section
    return {
        key: section
        for key, section in sections.items()
        if section is not None or key not in model.model_fields
    }


def _stray_environment(model: type[Config]) -> list[Problem]:
    """Report environment variables that would be ignored or contain unexpanded references.

    An example is the misspelled `CHRONOS_CLUSTR__NODE_ID`.
    """
    sections = list(model.model_fields)
    problems = find_misspelled_variables(os.environ, PREFIX, list(setting_paths(model)))
    problems += find_unexpanded_variables(os.environ, PREFIX)
    for name in sorted(os.environ):
        if not name.startswith(PREFIX) or "__" not in name:
            continue
        section = name[len(PREFIX) :].partition("__")[0].lower()
        if section not in sections:
            problems.append(Problem(name, "is not a known setting", _suggest(section, sections)))
    return problems


def _problem(model: type[Config], error: Any) -> Problem:
    """Convert a pydantic error to a Problem, named by the key that the user wrote."""
    location = [str(part) for part in error["loc"]]
    field = ".".join(location) or "config"
    kind = error["type"]
    value = repr(error.get("input"))
    shown = value if len(value) <= 60 else value[:57] + "..."
    if kind == "extra_forbidden":
        hint = _REMOVED_SETTINGS.get(field) or _suggest(location[-1], _keys(model, location))
        return Problem(field, "is not a known setting", hint)
    if kind == "value_error":
        reason, _, hint = str(error["ctx"]["error"]).partition("; ")
        return Problem(field, reason, hint or "see docs/reference/configuration.md")
    if kind == "literal_error":
        return Problem(
            field, f"{shown} is not an allowed value", f"use one of {error['ctx']['expected']}"
        )
    if kind in ("model_type", "model_attributes_type", "dict_type"):
        return Problem(
            field, f"{shown} is not a section", f"keys: {', '.join(_keys(model, [*location, '']))}"
        )
    message = error["msg"]
    if field.endswith((".key", "secret")):
        shown = "the value"
    return Problem(field, f"{shown} is invalid", message[0].lower() + message[1:])


def _keys(model: type[BaseModel], location: list[str]) -> list[str]:
    """Return the valid keys of the settings section that contains `location`."""
    for part in location[:-1]:
        field_info = model.model_fields.get(part)
        if field_info is None:
            continue
        for candidate in (field_info.annotation, *get_args(field_info.annotation)):
            if isinstance(candidate, type) and issubclass(candidate, BaseModel):
                model = candidate
    return [field.alias or name for name, field in model.model_fields.items()]


def _suggest(wrong: str, valid_keys: list[str]) -> str:
    close = difflib.get_close_matches(wrong.lower(), valid_keys, n=1)
    return f"did you mean {close[0]}?" if close else f"one of {', '.join(valid_keys)}"
