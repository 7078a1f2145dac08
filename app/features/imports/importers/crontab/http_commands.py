"""Converts crontab lines that run curl or wget into HTTP requests. No I/O.

A line is converted only if one request captures everything that it does. Lines that use pipes,
expand variables, read or write files, or run other commands are not converted.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from typing import Any, Final

from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument

_SHORT_FLAGS: Final = {"curl": "sSfi#gNv46", "wget": "qv46"}
_SHORT_VALUES: Final = {
    "curl": {
        "X": "request",
        "H": "header",
        "d": "data",
        "u": "user",
        "A": "user-agent",
        "e": "referer",
        "b": "cookie",
        "m": "max-time",
        "o": "output",
        "w": "write-out",
    },
    "wget": {
        "O": "output",
        "T": "max-time",
        "U": "user-agent",
        "t": "tries",
        "w": "wait",
        "o": "output-file",
        "a": "output-file",
    },
}
_IGNORED: Final = frozenset(
    {
        *("silent", "show-error", "fail", "fail-with-body", "include", "globoff"),
        *("compressed", "no-buffer", "verbose", "ipv4", "ipv6", "no-progress-meter"),
        *("quiet", "no-verbose", "no-cache", "no-cookies"),
    }
)
_IGNORED_VALUES: Final = frozenset(
    {
        *("connect-timeout", "retry-delay", "retry-max-time", "waitretry"),
        *("write-out", "wait", "dns-timeout", "read-timeout"),
    }
)
_OPTION_ALIASES: Final = {
    "output-document": "output",
    "method": "request",
    "post-data": "data",
    "body-data": "data",
    "data-raw": "data",
    "data-ascii": "data",
    "data-binary": "data",
    "timeout": "max-time",
    "append-output": "output-file",
}
_FLAGS: Final = frozenset({"head", "spider", "delete-after", "location"})
_VALUES: Final = frozenset(
    {
        *("request", "header", "data", "json", "user", "password", "user-agent", "referer"),
        *("cookie", "max-time", "output", "url", "http-user", "http-password"),
        *("retry", "tries", "output-file"),
    }
)
_HEADERS: Final = {"user-agent": "User-Agent", "referer": "Referer", "cookie": "Cookie"}
_DISCARDED_OUTPUTS: Final = frozenset({"-", "/dev/null"})
_PATH_CHARACTER: Final = r"[^\s;|&<>()'\"]"
_LOG: Final = rf"&\d|/dev/null|/var/log/{_PATH_CHARACTER}+|{_PATH_CHARACTER}+\.log"
_WRITES_LOG: Final = re.compile(r">\s*(?![\s>&]|/dev/null)")
_IGNORED_SUFFIX: Final = re.compile(rf"(?:\|\|\s*(?:true|:)|(?:\s\d|&)?>>?\s*(?:{_LOG}))\s*\Z")
"""Suffixes that can be dropped from a command: log redirections and `|| true`.

A redirection to any other file is the purpose of the command, so it cannot be dropped.
"""

_SHELL: Final = re.compile(r"[$`\\\n]")
_FORM: Final = {"Content-Type": "application/x-www-form-urlencoded"}
_JSON: Final = {"Content-Type": "application/json", "Accept": "application/json"}


@dataclass(slots=True)
class HttpCall:
    """An HTTP request parsed from a curl or wget command.

    Attributes:
        timeout: the command's own time limit, if it has one.
        retries: whether the command repeats a request that fails.
        writes_log: whether the command writes to a log file.
    """

    url: str = ""
    method: str = ""
    headers: dict[str, str] = field(default_factory=dict)
    body: str = ""
    auth: dict[str, str] = field(default_factory=dict)
    timeout: str = ""
    follows_redirects: bool = False
    retries: bool = False
    writes_log: bool = False

    def webhook(self) -> dict[str, Any]:
        """Return the request as the `webhook` field of a job document."""
        method = self.method or "GET"
        request = {"url": self.url, "method": method, "headers": self.headers, "body": self.body}
        optional = {"auth": self.auth, "follow_redirects": self.follows_redirects}
        return request | {name: value for name, value in optional.items() if value}


class _NotASingleRequest(ValueError):
    """Raised when a crontab command is not equivalent to exactly one HTTP request."""


def parse_http_command(command: str) -> HttpCall | None:
    """Parse a curl or wget command. Return None if it does more than send one request.

    >>> command = "curl -fsS -X POST -H 'X-Team: a' https://example.org/run >/dev/null 2>&1"
    >>> call = parse_http_command(command)
    >>> call.webhook()["method"], call.url, call.headers
    ('POST', 'https://example.org/run', {'X-Team': 'a'})
    >>> parse_http_command("curl https://example.org/a | sh")
    """
    call = HttpCall()
    while match := _IGNORED_SUFFIX.search(command):
        call.writes_log |= bool(_WRITES_LOG.search(match[0]))
        command = command[: match.start()]
    try:
        lexer = shlex.shlex(command, posix=True, punctuation_chars=True)
        lexer.whitespace_split, lexer.commenters = True, ""
        program, *arguments = list(lexer)
        program = PurePosixPath(program).name
        if program not in _SHORT_FLAGS or _SHELL.search(command):
            return None
        return _build_request(call, program, arguments)
    except ValueError:  # unclosed quotes, or `_NotASingleRequest`
        return None


def _build_request(call: HttpCall, program: str, arguments: list[str]) -> HttpCall:
    implied: dict[str, str] = {}  # explicit headers override these
    user = password = ""
    # By default, wget saves the response to a file, follows redirects and retries.
    saves = call.follows_redirects = call.retries = program == "wget"
    for name, value in _options(program, arguments):
        if name == "url":
            if call.url:
                raise _NotASingleRequest
            call.url = value if "://" in value else f"http://{value}"
        elif name == "request":
            call.method = value.upper()
        elif name == "location":
            call.follows_redirects = True
        elif name in ("retry", "tries"):
            call.retries = value != ("0" if name == "retry" else "1")
        elif name == "output-file":  # wget's log messages, not the response
            call.writes_log |= value not in _DISCARDED_OUTPUTS
        elif name in _FLAGS:
            saves = False
            call.method = call.method if name == "delete-after" else "HEAD"
        elif name == "header":
            header, _, text = value.partition(":")
            if not text.strip() or _has_header(call.headers, header.strip()):
                # "Name:" removes a header, and "@file" reads headers from a file
                raise _NotASingleRequest
            call.headers[header.strip()] = text.strip()
        elif name in ("data", "json"):
            if value.startswith("@"):
                raise _NotASingleRequest  # reads a file on the original machine
            call.body += f"&{value}" if call.body and name == "data" else value
            call.method = call.method or "POST"  # even if the body is empty
            implied |= _JSON if name == "json" else _FORM
        elif name in ("user", "http-user"):
            user, _, secret = value.partition(":")
            password = password or secret
        elif name in ("password", "http-password"):
            password = value
        elif name == "max-time":
            call.timeout = _duration(value)
        elif name in _HEADERS:
            if name == "cookie" and ("=" not in value or "Cookie" in implied):
                # a cookie file, or several cookies that would have to be joined
                raise _NotASingleRequest
            implied[_HEADERS[name]] = value
        elif value in _DISCARDED_OUTPUTS:
            saves = False
        else:
            raise _NotASingleRequest  # the response is written to a file
    call.headers |= {
        name: value for name, value in implied.items() if not _has_header(call.headers, name)
    }
    if saves or not call.url:
        raise _NotASingleRequest
    # curl expands patterns such as [1-9] into several requests
    if re.search(r"[{}\[\]]", call.url):
        raise _NotASingleRequest
    if user:
        call.auth = {"type": "basic", "username": user, "password": password}
    return call


def _duration(value: str) -> str:
    """Convert a timeout such as `2.5` or wget's `2m` to a duration; "" for 0 (no limit)."""
    text = f"0{value}" if value.startswith(".") else value
    try:
        duration_us = parse_duration(text if text[-1:].isalpha() else f"{text}s")
    except InvalidDocument:
        raise _NotASingleRequest from None
    return format_duration(duration_us) if duration_us else ""


def _has_header(headers: dict[str, str], name: str) -> bool:
    return name.lower() in map(str.lower, headers)


def _options(program: str, arguments: list[str]) -> Iterator[tuple[str, str]]:
    """Yield the relevant curl or wget options with their values, and each URL as `url`."""
    remaining = iter(arguments)
    for argument in remaining:
        if set(argument) <= set("();<>|&"):
            raise _NotASingleRequest
        if argument == "-" or not argument.startswith("-"):
            yield "url", argument
        elif argument == "-nv" and program == "wget":
            continue
        elif argument.startswith("--"):
            name, mark, value = argument.lstrip("-").partition("=")
            name = _OPTION_ALIASES.get(name, name)
            if name in _FLAGS:
                yield name, ""
            elif name in _VALUES or name in _IGNORED_VALUES:
                value = value if mark else next(remaining, "")
                if name in _VALUES:
                    yield name, value
            elif name not in _IGNORED:
                raise _NotASingleRequest
        else:
            yield from _short_options(program, argument[1:], remaining)


def _short_options(
    program: str, letters: str, remaining: Iterator[str]
) -> Iterator[tuple[str, str]]:
    """Yield the options in a group of short flags, such as `-qO-` or `-fsSm 10`."""
    for index, letter in enumerate(letters):
        if letter in _SHORT_FLAGS[program]:
            continue
        if letter in "IL" and program == "curl":
            yield "head" if letter == "I" else "location", ""
            continue
        name = _SHORT_VALUES[program].get(letter)
        if name is None:
            raise _NotASingleRequest
        value = letters[index + 1 :] or next(remaining, "")
        if name in _VALUES:
            yield name, value
        return
