r"""Finds the passwords that are written in a command, hides them, and restores them.

A job with one is refused, so only unmistakable forms count: the options of programs that are known
to take a password, and names and values that `is_credential` accepts.

>>> hide_passwords("PGPASSWORD=hunter2 pg_dump shop | ssh -p2222 vault")
'PGPASSWORD=*** pg_dump shop | ssh -p2222 vault'
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache, lru_cache
from typing import Final, NamedTuple

from engine.model.credentials.recognition import is_credential, looks_generated, may_name_credential
from engine.model.credentials.redaction import HIDDEN

ARGUMENT_SEPARATOR: Final = "\x1f"
"""Joins a list of arguments into one text, from which it can be split again."""

_BLANK: Final = r"(?:[ \t\x1f]|\\\n)++"
_VALUE: Final = (
    r"""(?:'(?P<single>[^\s'][^'\n\x1f]{0,255}+)'"""
    r"""|"(?P<double>[^\s"$`\\][^"$`\\\n\x1f]{0,255}+)"|"""
    r"""(?P<bare>[^\s'"$`;|&()<>\\{}\[\]]{1,512}+)(?![$`(\\{\[]))"""
)
"""A literal word. One that continues with a variable or a substitution is not."""
_ARGUMENTS: Final = r"""(?:"[^"]*+"|'[^']*+'|\\\n|[^\n;|&"'`]){0,300}?"""
"""Some arguments of the same program."""
_PROGRAM_START: Final = r"""(?:(?<![^\s;|&("'`])|(?<=bin/))"""
_SERVICE_AS_ARGUMENT: Final = re.compile(
    rf"(?<![^\s;|&(\"'`])(?:--?[A-Za-z][A-Za-z-]*+|ssh|mkdir){_BLANK}(mysql|mariadb|mongo)(?=\s)"
)
"""Matches a name that here is a user's, a host's or a container's, as in `sudo -u mysql`."""
_MYSQL: Final = r"mysql(?:dump|admin|check|import|pump|show|binlog|sh)?|mariadb(?:-\w+)?"
_PASSWORD_OPTIONS: Final = {
    _MYSQL: "-p",
    r"mongo(?:sh|dump|restore|export|import)?|(?:docker|podman|helm registry) login": f"-p{_BLANK}",
    "redis-cli|valkey-cli": f"(?:-a|--pass){_BLANK}",
    "sqlcmd|bcp": f"-P(?:{_BLANK})?",
    "ldap(?:search|add|modify|delete)": f"-w{_BLANK}",
    "curl": f"""(?:-[A-Za-z]*u(?:{_BLANK})?|--user{_BLANK})["']?[^\\s:'"]*:""",
}
"""For some programs, the text that directly precedes a password."""
_ASKS_FOR_PASSWORD: Final = re.compile(rf"\b(?:psql|pg_\w+|{_MYSQL})\b[^\n;|&]*$")
"""Matches the programs whose `--password` takes no separate value."""
_PASSWORD_NAME: Final = re.compile(r"(?i)(?:password|passwd|passphrase|_pwd|_pass|sshpass)$")
_SWITCH: Final = re.compile(
    r"(?i)(?:no|ask|prompt|with|without|skip|use|require|show|reset|rotate|check|update)[-_]"
)
_COUNT: Final = re.compile(r"\d{1,3}|\d*\.\d+")
_IDENTIFIER: Final = re.compile(r"(?i)(?:0x)?[0-9a-f-]+")
"""Matches hashes, fingerprints and UUIDs."""
_EXPRESSION: Final = r"[A-Za-z_.]++(?![^\s,;)])"
"""Matches what a script may assign to a lowercase name, as in `password=args.password`."""
_NOT_A_PASSWORD: Final = re.compile(
    r"\W*|[$<-].*|~?\.{0,2}/.*|%\w|\{.*|.*\$\{.*|.*\.(?:txt|json|pem|key|env|ya?ml|conf|gpg)"
    r"|(?:\w+://|env:|file:).*",
    re.DOTALL,
)
"""Matches variables, options, paths, placeholders and references to a password."""
_MAY_HAVE_PASSWORD: Final = re.compile(
    r"(?i)pass|pwd|token|secret|key|auth|@|mysql|maria|mongo|login|-cli|sqlcmd|bcp|ldap|curl"
)


class Password(NamedTuple):
    """A password in a command, or the `***` that stands for one.

    Attributes:
        name: what it is given to, such as `PGPASSWORD`, `--token` or `mysqldump`.
    """

    start: int
    end: int
    name: str
    value: str


def passwords_in_command(command: str) -> tuple[Password, ...]:
    """Return the passwords of a command in their order, including those that are hidden."""
    return _search(command) if _MAY_HAVE_PASSWORD.search(command) else ()


@lru_cache(maxsize=256)  # a job is shown far more often than it changes
def _search(command: str) -> tuple[Password, ...]:
    found: list[Password] = []
    for password in sorted([*_by_position(command), *_by_name(command)]):
        is_literal = password.value == HIDDEN or not _NOT_A_PASSWORD.fullmatch(password.value)
        if is_literal and (not found or found[-1].end <= password.start):
            found.append(password)
    return tuple(found)


def hide_passwords(command: str) -> str:
    """Return a command with `***` in place of each password."""
    passwords = passwords_in_command(command)
    return _written_into(command, [each._replace(value=HIDDEN) for each in passwords])


def _written_into(command: str, passwords: list[Password]) -> str:
    parts, position = [], 0
    for password in sorted(passwords):
        parts += [command[position : password.start], password.value]
        position = password.end
    return "".join([*parts, command[position:]])


def restore_passwords(command: str, stored: str) -> str:
    """Replace each `***` with the stored command's password, where it is clear which that is.

    >>> restore_passwords("mysqldump -p*** shop blog", "mysqldump -phunter2 shop")
    'mysqldump -phunter2 shop blog'
    """
    if HIDDEN not in command:
        return command
    if command == hide_passwords(stored):
        return stored
    written, known = _grouped(command), _grouped(stored)
    restored: list[Password] = []
    for name, passwords in written.items():
        values = [password.value for password in known[name]]
        if len(set(values)) == 1:
            values = values[:1] * len(passwords)
        if len(values) == len(passwords):  # otherwise one of several was added or removed
            pairs = zip(passwords, values, strict=True)
            restored += [old._replace(value=new) for old, new in pairs if old.value == HIDDEN]
    return _written_into(command, restored)


def _grouped(command: str) -> defaultdict[str, list[Password]]:
    by_name = defaultdict[str, list[Password]](list)
    for password in passwords_in_command(command):
        by_name[password.name].append(password)
    return by_name


@cache
def _positional_patterns() -> list[re.Pattern[str]]:
    """Return the forms in which any literal value is a password."""
    options = [
        rf"{_PROGRAM_START}(?P<name>{program})(?=\s){_ARGUMENTS}(?<=\s){option}{_VALUE}"
        for program, option in _PASSWORD_OPTIONS.items()
    ]
    others = [
        rf"{_PROGRAM_START}(?P<name>sshpass){_BLANK}-p(?:{_BLANK})?{_VALUE}",
        r"""://(?P<name>[^\s:/@'"{]{0,128}+):(?!\d+[?#])(?P<bare>[^\s/'"$`]{1,256})@[\w\[$]""",
        # a URL between single quotes, where a dollar sign is literal
        r"""'[\w+:]{1,32}://(?P<name>[^\s:/@'"{]{0,128}+):"""
        r"""(?P<bare>[^\s/'"$]{1,256}+\$[^\s/'"]{0,256})@[\w\[]""",
        rf"""{_PROGRAM_START}(?P<name>sqlplus|expdp|impdp){_BLANK}(?:-\w+{_BLANK})*["']?\w+/"""
        r"""(?P<bare>[^\s/@'"$`]{1,256})@""",
        # a connection string, such as "host=db password=hunter2"
        r"""(?i)(?<=["' ;])(?:host|server|dbname|user|data source)=[^\n'",]{0,300}?"""
        r"""[ ;](?P<name>password|pwd)="""
        r"""(?P<bare>[^\s'"$`;,(){}]{1,256}+)(?=[ ;'"])(?![^'"\n]*$)""",
    ]
    return [re.compile(pattern) for pattern in (*options, *others)]


@cache
def _named_patterns() -> list[re.Pattern[str]]:
    """Return the forms in which the name and the value decide."""
    patterns = [
        # a variable, but not the start of a quoted pattern, as in grep 'PASSWORD='
        rf"""(?:(?<![^\s;&(])|(?<=["'])(?!\w+=["']))(?P<name>[A-Z][A-Z0-9_]{{2,63}}+)={_VALUE}""",
        # a lowercase variable or a property, but not an argument in a script's function call
        rf"(?<![^\s;])(?<!, )(?P<name>[a-z][\w.]{{2,63}}+)=(?!{_EXPRESSION}){_VALUE}",
        rf"(?<!\S)(?P<name>(?:--|-D)[a-z][\w.-]{{2,63}}+)(?:=|{_BLANK}){_VALUE}",
        rf"[?&](?P<name>[A-Za-z_-]{{3,64}}+)={_VALUE}",
        rf"""(?<=["'\x1f])(?P<name>[A-Za-z-]{{3,64}}+): (?:(?:Bearer|Basic|[Tt]oken) )?{_VALUE}""",
    ]
    return [re.compile(pattern) for pattern in patterns]


def _by_position(command: str) -> Iterator[Password]:
    arguments = {match.start(1) for match in _SERVICE_AS_ARGUMENT.finditer(command)}
    for pattern in _positional_patterns():
        position = 0
        while match := pattern.search(command, position):
            if match.start() in arguments:
                position = match.end("name")  # the program may follow
            else:
                position = match.end()
                yield _password_of(match)


def _by_name(command: str) -> Iterator[Password]:
    for pattern in _named_patterns():
        # The value of one name can be the next name, as in --verbose --password hunter2.
        position = 0
        while match := pattern.search(command, position):
            position = match.end("name")
            if _is_named_password(match):
                yield _password_of(match)


def _is_named_password(match: re.Match[str]) -> bool:
    name, value = match["name"].removeprefix("-D").lstrip("-"), _password_of(match).value
    if not may_name_credential(name) or _SWITCH.match(name):
        return False
    if value == HIDDEN:
        return True
    separator = match.string[match.end("name")]
    before = match.string[max(0, match.start() - 300) : match.start()]
    if separator.isspace() and _ASKS_FOR_PASSWORD.search(before):
        return False
    if name.lower().endswith("_pass") and _COUNT.fullmatch(value):
        return False
    # Unlike --api-key, a name such as --recipient-key does not say that its value is secret.
    if _IDENTIFIER.fullmatch(value) and not is_credential(name, "word"):
        return False
    # Other names, such as --secret, often take the name of a credential instead of its value.
    is_password = separator != ":" and _PASSWORD_NAME.search(name) is not None
    is_random = any(map(looks_generated, value.split(".")))
    return is_credential(name, value) and (is_password or is_random)


def _password_of(match: re.Match[str]) -> Password:
    group = match.lastgroup or ""
    return Password(*match.span(group), match["name"], match[group])
