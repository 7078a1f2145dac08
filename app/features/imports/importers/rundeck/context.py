"""Resolves a Rundeck job's options and context variables in its commands and scripts."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Any, Final

from app.features.imports.importers.rundeck.xml_export import element_text
from app.features.imports.importers.scripts import environment_of
from app.features.imports.importers.secrets import ExtractedSecrets, reference
from app.features.imports.importers.source_fields import SourceFields, describe_unused
from app.features.imports.importers.unsupported import UnsupportedItem
from engine.core import limits
from engine.model.credentials.redaction import is_secret_reference

_GROUPS: Final = "job|node|globals|data|export|file|result|rundeck|execution"
_IN_COMMAND: Final = re.compile(r"\$\{((?:\d+:)?[A-Za-z]\w*\.[^\s${}]+)\}")
_IN_SCRIPT: Final = re.compile(rf"@((?:\d+:)?(?:option|unquotedoption|{_GROUPS})\.[^\s@]+)@")
_IN_ENVIRONMENT: Final = re.compile(rf"\bRD_(?:{_GROUPS.upper()})_\w+")
_WORD: Final = re.compile(r"""(["'])((?:(?!\1).|\1\1)*+)\1(\S*)|\S+""", re.DOTALL)
"""A word of a command line. Rundeck recognizes quotes only at the start of a word."""
_NEEDS_QUOTES: Final = re.compile(r"""[\s"';{}()&$\\|*?<>`]""")
_FORM_FIELDS: Final = (
    *("description", "label", "hidden", "sortIndex", "sortValues", "isDate", "dateFormat"),
    *("values", "valuesListDelimiter", "valuesUrl", "configRemoteUrl", "optionValuesPluginType"),
    *("enforced", "enforcedvalues", "regex", "multivalued", "delimiter"),
)
_INSERTED_MAX: Final = 4 * limits.PAYLOAD.maximum
"""How many characters of values a job's steps may receive in all, since each gets a copy."""
FALSE: Final = (False, "false")
"""How the YAML and XML exports write a setting that is off."""


def is_true(value: Any) -> bool:
    """Return whether a setting is on in a YAML or XML export."""
    return str(element_text(value)).lower() == "true"


def text_of(value: Any) -> str:
    """Return a scalar as Rundeck reads it.

    Raises:
        TypeError: the value is a list or an empty mapping.
        UnsupportedItem: the value has settings instead of text.
    """
    value = element_text(value)
    if isinstance(value, SourceFields) and (reason := describe_unused((value,))):
        raise UnsupportedItem(reason, "replace them with the text that Rundeck expects there")
    if isinstance(value, list | SourceFields):
        raise TypeError("expected text, but found a list or a mapping")
    return "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)


class JobContext:
    """The values that Rundeck provides to a job that starts without user input.

    Attributes:
        options: the names of the job's options.
        key_secrets: the secret that stands for each key storage path that the job reads.
    """

    def __init__(self, job: SourceFields, secrets: ExtractedSecrets):
        self.options: list[str] = []
        self.key_secrets: dict[str, str] = {}
        self._secrets = secrets
        self._values = {
            "job.name": text_of(job["name"]),
            "job.group": text_of(job.get("group")),
            "job.loglevel": text_of(job.get("loglevel")) or "INFO",
        }
        if identity := text_of(job.get("uuid")) or text_of(job.get("id")):
            self._values["job.id"] = identity
        if project := text_of(job.get("project")):
            self._values["job.project"] = project
        self._job_variables = {_variable(key): value for key, value in self._values.items()}
        self._inserted = 0
        self._secure: set[str] = set()
        self._env: dict[str, str] = {}
        for name, option in _options_of(job):
            self._add_option(name, option)
        if len(self._env) > limits.LIST_ITEMS.maximum:
            raise UnsupportedItem(
                f"has more than {limits.LIST_ITEMS.maximum} options", "remove some of them"
            )

    def _add_option(self, name: str, option: SourceFields) -> None:
        option.ignore(*_FORM_FIELDS, because="they only offer or validate what a user enters")
        option.accept("multivalueAllSelected", *FALSE)
        option.accept("type", "text")
        key = f"option.{name}"
        value, path = text_of(option.get("value")), text_of(option.get("storagePath"))
        is_secure, is_exposed = is_true(option.get("secure")), is_true(option.get("valueExposed"))
        if is_true(option.get("required")) and not (value or path):
            raise UnsupportedItem(
                f"the required option {name} has no default value",
                "give it a default value in Rundeck, or create the job with an input for it",
            )
        if "${" in value + path:
            raise UnsupportedItem(
                f"the default value of the option {name} refers to a variable",
                "give the option a fixed default value",
            )
        self.options.append(name)
        if is_secure and not is_exposed:  # only for logging in to nodes, so commands never see it
            return
        if path:
            self.key_secrets[path] = re.sub(r"[^\w.-]", "-", path.replace("/", "."), flags=re.ASCII)
            self._env[_variable(key)] = reference(self.key_secrets[path])
            self._secure.add(key)
        elif value and is_secure:
            self._env[_variable(key)] = self._secrets.store(_variable(key), value)
            self._secure.add(key)
        elif value:
            self._env |= environment_of({_variable(key): value}, self._secrets)
            self._values[key] = value

    def environment(self, code: str) -> dict[str, str]:
        """Return the `env` of a step: all options, and the job variables that its code names."""
        variables = {}
        for name in _IN_ENVIRONMENT.findall(code):
            if name not in self._job_variables:
                raise _unavailable(name)
            variables[name] = self._job_variables[name]
        self._count_inserted(sum(len(name) + len(value) for name, value in self._env.items()))
        return self._env | environment_of(variables, self._secrets)

    def setting(self, value: Any) -> str:
        """Return a setting, such as the timeout, with its `${option.NAME}` references resolved."""
        return self._substitute(_IN_COMMAND, text_of(value))

    def script(self, value: Any) -> str:
        """Return an inline script with its `@option.NAME@` references resolved."""
        return self._substitute(_IN_SCRIPT, text_of(value))

    def command_line(self, value: Any) -> str:
        """Return a command line with its references resolved, and quoted as Rundeck does."""
        return _WORD.sub(self._resolve_word, text_of(value))

    def _resolve_word(self, word: re.Match[str]) -> str:
        text = word[2].replace(word[1] * 2, word[1]) + word[3] if word[1] else word[0]
        pieces = _IN_COMMAND.split(text)
        keys = pieces[1::2]
        if not keys:
            return word[0]
        if all(key.startswith("unquotedoption.") for key in keys):
            return self._substitute(_IN_COMMAND, word[0])
        if not word[1] and (text.count('"') % 2 or text.count("'") % 2):
            raise UnsupportedItem(
                f"uses ${{{keys[0]}}} inside quotes that start in the middle of a word",
                "put the quotes around the whole word",
            )
        quoted, literal = "", pieces[0]
        for key, following in zip(keys, pieces[2::2], strict=True):
            if is_secret_reference(self._env.get(_variable(key))):
                quoted, literal = f'{quoted}{_quote(literal)}"${{{_variable(key)}}}"', following
            else:
                literal += self._value(key) + following
        return quoted + _quote(literal)

    def _substitute(self, pattern: re.Pattern[str], text: str) -> str:
        return pattern.sub(lambda match: self._value(match[1]), text)

    def _count_inserted(self, length: int) -> None:
        self._inserted += length
        if self._inserted > _INSERTED_MAX:
            raise UnsupportedItem(
                f"its options add more than {_INSERTED_MAX} characters to its steps",
                "move long values into files",
            )

    def _value(self, key: str) -> str:
        key = key.removeprefix("unquoted")
        if key in self._secure:
            raise UnsupportedItem(
                f"inserts the secure {key.replace('.', ' ', 1)} into the text of a step",
                f"read it from the environment variable {_variable(key)} instead",
            )
        if key in self._values or key.startswith("option."):
            value = self._values.get(key, "")  # Rundeck leaves an unset option empty
            self._count_inserted(len(value))
            return value
        raise _unavailable(key)


def _options_of(job: SourceFields) -> Iterator[tuple[str, SourceFields]]:
    """Yield a job's options by name. Older exports have a mapping instead of a list."""
    options = job.get("options") or []
    if isinstance(options, SourceFields):
        for name in options:
            options.section(name).accept("name", name)
            yield name, options.section(name)
    else:
        yield from ((text_of(option["name"]), option) for option in options)


def _variable(key: str) -> str:
    """Return the environment variable in which Rundeck passes a context variable."""
    return f"RD_{re.sub('[^A-Z0-9_]', '_', key.upper())}"


def _quote(text: str) -> str:
    return shlex.quote(text) if _NEEDS_QUOTES.search(text) else text


def _unavailable(variable: str) -> UnsupportedItem:
    return UnsupportedItem(
        f"uses the Rundeck variable {variable}, which Chronos does not provide",
        "replace it with its value, or with a variable such as CHRONOS_EXECUTION_ID",
    )
