"""The options that apply only to importing crontabs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, Literal

from engine.core.errors import Problem

Kind = Literal["system", "user"]
"""A system crontab names a user before each command. A user's crontab does not."""

PLACEHOLDER: Final = re.compile(r"\{([^{}]*)\}")
_PLACEHOLDERS: Final = ("command", "name", "user", "line")


@dataclass(frozen=True, slots=True, kw_only=True)
class CrontabOptions:
    """How the lines of a crontab are read and converted. Empty fields have their defaults.

    Attributes:
        kind: the kind of all files. If None, each file's path determines it.
        direct: whether lines that are a single curl or wget command become HTTP jobs.
        url_template: a URL that jobs call instead of running their commands.
        method: the HTTP method of those calls.
        timeout: the timeout of each job.
        window: how long after its fire time each job may start.
        default_timezone: the time zone of new jobs. Jobs from an earlier import keep theirs.
        cronie: whether cronie reads the files, which is less strict than Debian's cron.
        upgrade: whether all jobs get `as_cron` and `mail_output`, and none waits for its worker.
        path: the `PATH` of the machine's cron. With it, jobs get that, and cronie's `USER`.
    """

    kind: Kind | None = None
    direct: bool = False
    url_template: str = ""
    method: str = ""
    timeout: str = ""
    window: str = ""
    default_timezone: str = ""
    cronie: bool = False
    upgrade: bool = False
    path: str = ""

    @property
    def calls_urls(self) -> bool:
        """Whether lines can be imported without a place to run commands."""
        return self.direct or bool(self.url_template)

    def template_problems(self) -> Iterator[Problem]:
        """Yield what is wrong with the URL template, if there is one."""
        template, field = self.url_template, "--url-template"
        if not template:
            return
        hint = f"use any of {', '.join(f'{{{name}}}' for name in _PLACEHOLDERS)}"
        names = PLACEHOLDER.findall(template)
        for name in names:
            if name not in _PLACEHOLDERS:
                yield Problem(field, f"{{{name}}} is not a known placeholder", hint)
        if not template.startswith(("http://", "https://")):
            example = "such as 'http://host/run?cmd={command}'"
            yield Problem(field, f"{template!r} is not an HTTP URL", example)
        elif not names:
            reason = "has no placeholder, so every job would send the same request"
            yield Problem(field, reason, hint)
