r"""Finds the passwords that are written in a command, hides them, and restores them.

A job with one is refused, so only unmistakable forms count: the options of programs that are known
to take a password, and names with values. The less clear a name is, the more its value must look
like a password or a key.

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
from engine.model.credentials.redaction import HIDDEN, words_of
from engine.model.credentials.shell_quoting import literal_starts

ARGUMENT_SEPARATOR: Final = "\x1f"
"""Joins a list of arguments into one text, from which it can be split again."""

_BLANK: Final = r"(?:[ \t\x1f]|\\\n)++"
_VALUE: Final = (
    r"""(?:'(?P<single>[^\s'][^'\n\x1f]{0,255}+)'"""
    r"""|"(?P<double>[^\s"$`\\][^"$`\\\n\x1f]{0,255}+)"|"""
    r"""(?P<bare>[^\s'"$`;|&()<>\\{}\[\]]{1,512}+)(?![$`(\\{\[]))"""
)
"""A literal word. One that continues with a variable or a substitution is not."""
_ARGUMENTS: Final = (
    r"""(?:"[^"]*+"|'[^']*+'|\$\((?:[^()]|\([^()]*+\)){0,300}+\)|\\\n"""
    r"""|(?!\$\()[^\n;|&"'`]){0,300}?"""
)
"""Some arguments of the same program, and not of one in a substitution."""
_PROGRAM_START: Final = r"""(?:(?<![^\s;|&("'`])|(?<=bin/))"""
_NAME_AS_ARGUMENT: Final = re.compile(
    r"""(?<![^\s;|&("'`])(?!(?<=sudo )-[EHin]\s)"""
    r"(?:--?[A-Za-z][A-Za-z-]*+|ssh|mkdir|find|systemctl [a-z-]++"
    r"|(?:docker|podman|compose) exec)"
    rf"{_BLANK}(mysql|mariadb|mongo|zip|rar|7z)(?=\s)"
)
"""Matches a name that here is a user's, a host's or a format's, as in `sudo -u mysql`."""
_MYSQL: Final = r"mysql(?:dump|admin|check|import|pump|show|binlog|sh)?|mariadb(?:-\w+)?"
_GAP: Final = f"(?:{_BLANK})?"
_WORD: Final = r"""[^\s;|&<>"']{1,128}+"""
_LFTP_COMMAND: Final = (
    rf"{_PROGRAM_START}(?P<name>lftp)(?=\s)[^\n;|&]{{0,300}}?"
    rf"""(?:\s-[ec]{_BLANK}["'](?:[^"']{{0,300}}?[;\n])??"""
    r"""|<<-? ?["']?(?P<end>\w++)["']?(?:\n(?!\s*(?P=end)\b)[^\n]{0,300}+){0,20}?\n)[ \t]*+"""
)
"""Matches up to the start of a command in lftp's script, an argument or a here document."""


def _after_user(option: str, separator: str) -> str:
    """Return the pattern of what precedes the password in a login such as `-u ann:hunter2`."""
    return rf"""(?:{option})(?:=|{_BLANK})?["']?[^\s{separator}'"]{{0,128}}+{separator}"""


_PASSWORD_OPTIONS: Final = {
    _MYSQL: ("-p",),
    "7z[arz]?|rar|unrar": ("-h?p",),
    "zip|unzip": (f"-[a-z0-9]{{0,8}}P{_GAP}",),
    "mongo(?:sh|dump|restore|export|import)?|(?:docker|podman|helm registry) login"
    "|cqlsh|rabbitmqadmin|ncftp(?:get|put|ls)|cypher-shell": (f"-p{_BLANK}",),
    "sqlcmd|bcp|ipmitool|mosquitto_[ps]ub": (f"-P{_GAP}",),
    "redis-cli|valkey-cli": (f"(?:-a|--pass){_BLANK}",),
    "ldap(?:search|add|modify|delete|whoami)": (f"-w{_GAP}",),
    "send[eE]mail": (f"-xp{_BLANK}",),
    "openssl": (f"-k{_BLANK}", f"""-pass(?:in|out|word)?{_BLANK}["']?pass:"""),
    "curl": (_after_user("-[A-Za-z]*u|--user", ":"), _after_user("-U|--proxy-user", ":")),
    "etcdctl": (_after_user("--user", ":"),),
    "snmp(?:bulk)?(?:get|walk)|snmp(?:set|trap)": (f"-A{_BLANK}", f"-X{_BLANK}"),
    "pdftk": tuple(rf"{owner}_pw{_BLANK}(?!PROMPT\b)" for owner in ("user", "owner")),
    "mailx?|s-nail": (f"""-S{_GAP}["']?smtp-auth-password=""",),
    "lftp": (_after_user("-u", ","),),
    "smbclient|rpcclient": (_after_user("-U|--user", "%"),),
}
"""For some programs, the texts that directly precede a password."""
_READS_PASSWORD: Final = (
    r"sudo(?: -\w++)*? -k?S\b|kinit\b"
    r"|[^\n;|&]{0,300}? (?:--password-stdin|--passphrase-fd[ =]0|-pass(?:in)? stdin)\b"
)
"""Matches the commands that read a password from their standard input."""
_ASKS_FOR_PASSWORD: Final = re.compile(rf"\b(?:psql|pg_\w+|{_MYSQL})\b[^\n;|&]*$")
"""Matches the programs whose `--password` takes no separate value."""
_SEARCHES: Final = re.compile(r"\b[efz]?grep\s[^\n;|&`)]*$")
"""Matches the programs whose arguments are patterns."""
_SQL_CLAUSE: Final = re.compile(r"""(?i)\b(?:update\s+\S+\s+set|where)\s[^\n;|&"']*$""")
"""Matches the start of an SQL statement, in which `password=` names a column."""
_DOCUMENT_KEY: Final = re.compile(r"(?i)(?:sheet|workbook|doc|document|folder|partition)[-_]?key$")
_PASSWORD_NAME: Final = re.compile(r"(?i)(?:password|passwd|passphrase|_pwd|_pass)$")
_ABBREVIATION: Final = re.compile(r"(.*?) ?(?:pass|pwd|pw)")
"""Matches a name that may abbreviate "password". What precedes the abbreviation decides."""
_HAS_LOGIN: Final = re.compile(
    r"(?:db|database|sql|pg|postgres|maria|mongo|redis|oracle|ldap|bind|ftp|ssh|smb|smtp|imap|mail"
    r"|http|proxy|vpn|admin|root|user|login|auth|store|key|zip|gpg)$"
)
_OTHER_MEANING: Final = re.compile(
    r"\b(?:by|com|over|under|sur|tres|low|high|band|one|two|multi|single|first|second|third|last"
    r"|final|render|ask|no)$"
)
_LETTERS_AND_DIGITS: Final = re.compile(r"(?=.*\d)(?=.*[A-Za-z])[^./]{6,}")
_SWITCH: Final = re.compile(
    r"(?i)(?:no|ask|prompt|with|without|skip|use|require|show|reset|rotate|check|update|change"
    r"|send|generate|force|expire|allow|enabled?|disabled?|expired|hide|print|verify)[-_]"
)
"""Matches a name that says what to do about a password, such as `--reset-password`."""
_WHICH_PASS: Final = re.compile(
    r"(?i)\d{1,3}|\d*\.\d+|first|second|third|last|final|initial|single|both|all|full|quick"
    r"|forward|backward"
)
"""Matches the values that count or choose the passes over some data."""
_IDENTIFIER: Final = re.compile(r"(?i)(?:0x)?[0-9a-f-]+")
"""Matches hashes, fingerprints and UUIDs."""
_KEY_CHARS_MIN: Final = 16
_EXPRESSION: Final = r"[A-Za-z_.]++(?![^\s,;)])"
"""Matches what a script may assign to a lowercase name, as in `password=args.password`."""
_NOT_A_PASSWORD: Final = re.compile(
    r"\W*|<.*|~?\.{0,2}/.*|%\w|\{.*|.*\$\{.*|.*\.(?:txt|json|pem|key|env|ya?ml|conf|gpg)"
    r"|(?:\w+://|env:|file:|fd:|pass:).*|stdin|\d+:\d+"
    r"|[Xx]|x-oauth-basic|api_token|anonymous|[\w.]+@[a-z]+\.(?:com|org|net)",
    re.DOTALL,
)
"""Matches paths, placeholders, port mappings, references to a password, and what services take
in its place beside a token or for an anonymous login."""
_PLACEHOLDER: Final = re.compile(r"\$(?:[({].*|\w+[$/].*|[A-Z0-9_]+\b.*|[A-Za-z_]+)", re.DOTALL)
"""Matches a hash such as `$6$salt$...`, and the variables that the called program may expand."""
_UNLIKE_AN_OPTION: Final = re.compile(r"-(?=.*\d)(?=.*[a-z])(?=.*[A-Z])[^\s$=/-]{6,}")
_MAY_HAVE_PASSWORD: Final = re.compile(
    rf"(?i:pass|pw|token|secret|key|auth)|@|sudo|kinit|sqlplus|pdp|rman|{'|'.join(_PASSWORD_OPTIONS)}"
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
    for password in sorted([*_by_program(command), *_by_position(command), *_by_name(command)]):
        if _is_literal(password, command) and (not found or found[-1].end <= password.start):
            found.append(password)
    return tuple(found)


def _is_literal(password: Password, command: str) -> bool:
    """Return whether a value is the password itself, and not a variable, an option or a path."""
    value = password.value
    if value == HIDDEN:
        return True
    if _NOT_A_PASSWORD.fullmatch(value):
        return False
    if value.startswith("$"):
        return password.start in literal_starts(command) and not _PLACEHOLDER.fullmatch(value)
    if value.startswith("-"):
        is_separate_word = command[password.start - 1].isspace()
        return not is_separate_word and _UNLIKE_AN_OPTION.fullmatch(value) is not None
    return True


def hide_passwords(command: str) -> str:
    """Return a command with `***` in place of each password."""
    passwords = passwords_in_command(command)
    return written_into(command, [each._replace(value=HIDDEN) for each in passwords])


def written_into(command: str, passwords: list[Password]) -> str:
    """Return a command with the value of each password in its position."""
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
    return written_into(command, restored)


def _grouped(command: str) -> defaultdict[str, list[Password]]:
    by_name = defaultdict[str, list[Password]](list)
    for password in passwords_in_command(command):
        by_name[password.name].append(password)
    return by_name


@cache
def _positional_patterns() -> list[re.Pattern[str]]:
    """Return the forms in which any literal value is a password."""
    patterns = [
        rf"{_PROGRAM_START}(?P<name>sshpass){_BLANK}-p{_GAP}{_VALUE}",
        rf"{_PROGRAM_START}(?P<name>echo){_BLANK}(?:-n{_BLANK})?(?!y(?:es)?\s){_VALUE}"
        rf"(?={_GAP}\|{_GAP}(?:{_READS_PASSWORD}))",
        rf"""{_PROGRAM_START}(?P<name>echo){_BLANK}["']?[\w.-]{{1,64}}+:{_VALUE}"""
        rf"""(?=["']?{_GAP}\|{_GAP}(?:sudo |/usr/sbin/)?chpasswd\b)""",
        rf"""{_LFTP_COMMAND}open{_BLANK}(?:{_WORD}{_BLANK}){{0,4}}?"""
        rf"""{_after_user("-u", ",")}{_VALUE}""",
        rf"{_LFTP_COMMAND}user{_BLANK}{_WORD}{_BLANK}{_VALUE}",
        # htpasswd -b FILE USER PASSWORD
        rf"{_PROGRAM_START}(?P<name>htpasswd){_BLANK}-[cmB]?b[cmB]{{0,2}}"
        rf"(?:{_BLANK}(?!-){_WORD}){{2}}{_BLANK}{_VALUE}",
        # the options of a mount
        rf"""(?<!\S)-o{_BLANK}["']?(?:[^\s,]{{1,128}}+,){{0,16}}?(?P<name>pass(?:word)?)="""
        r"""(?P<bare>[^\s,'"$`;|&()]{1,256}+)(?![$`(])""",
        r"""://(?P<name>[^\s:/@'"{]{0,128}+):(?!\d+[?#])(?P<bare>[^\s/'"$`]{1,256})@[\w\[$]""",
        # a URL between single quotes, where a dollar sign is literal
        r"""'[\w+:]{1,32}://(?P<name>[^\s:/@'"{]{0,128}+):"""
        r"""(?P<bare>[^\s/'"$]{1,256}+\$[^\s/'"]{0,256})@[\w\[]""",
        rf"""{_PROGRAM_START}(?P<name>sqlplus|expdp|impdp|rman){_BLANK}"""
        rf"""(?:(?:-\w+|target){_BLANK})*+(?:userid=)?["']?\w+/"""
        r"""(?P<bare>[^\s/@'"$`;|&<>]{1,256}+)(?![/$`])""",
        # a connection string, such as "host=db password=hunter2"
        r"""(?i)(?<=["' ;])(?:host|server|dbname|user|data source)=[^\n'",]{0,300}?"""
        r"""[ ;](?P<name>password|pwd)="""
        r"""(?P<bare>[^\s'"$`;,(){}]{1,256}+)(?=[ ;'"])(?=[^'"\n]{0,1024}+['"\n])""",
    ]
    return [re.compile(pattern) for pattern in patterns]


@cache
def _named_patterns() -> list[re.Pattern[str]]:
    """Return the forms in which the name and the value decide."""
    patterns = [
        # a variable, but not the start of a quoted pattern, as in grep 'PASSWORD='
        rf"""(?:(?<![^\s;&(])|(?<=["'])(?!\w+=["']))(?P<name>[A-Z][A-Z0-9_]{{2,63}}+)={_VALUE}""",
        # a lowercase variable or a property, but not an argument in a script's function call
        rf"(?<![^\s;])(?<!, )(?P<name>[A-Z]?[a-z][\w.]{{1,63}}+)=(?!{_EXPRESSION}){_VALUE}",
        rf"(?<!\S)(?P<name>(?:--|-D)[a-z][\w.-]{{2,63}}+)(?:=|{_BLANK}){_VALUE}",
        rf"(?<!\S)(?P<name>-(?:[a-z]{{0,4}}(?:store|key))?pass(?:word|wd)?)(?:=|{_BLANK}){_VALUE}",
        # a field of a query or a form
        rf"""(?:[?&]|(?<!\S)(?:-d|-F|--(?:post-)?(?:data|form)[a-z-]{{0,10}})[ =\x1f]["']?)"""
        rf"(?P<name>[A-Za-z_-]{{2,64}}+)={_VALUE}",
        # a member of a JSON object, between single quotes and between double quotes
        rf"""["'](?P<name>[\w.-]{{2,64}}+)["']{_GAP}:{_GAP}["']"""
        r"""(?P<bare>[^\s'"`][^'"`\n\x1f]{0,255}+)["']\s*+[,}]""",
        rf"""\\"(?P<name>[\w.-]{{2,64}}+)\\"{_GAP}:{_GAP}\\"(?P<bare>[^\s'"$`\\]{{1,256}}+)\\["]""",
        # an HTTP header
        rf"""(?<=["'\x1f])(?P<name>X-[A-Za-z-]{{3,64}}+):{_VALUE}""",
        rf"""(?<=["'\x1f])(?P<name>[A-Za-z-]{{3,64}}+): (?:(?:Bearer|Basic|[Tt]oken) )?{_VALUE}""",
    ]
    return [re.compile(pattern) for pattern in patterns]


@cache
def _program_pattern() -> re.Pattern[str]:
    """Return the pattern of the known programs, with a group for each row of their table."""
    groups = "|".join(f"({programs})" for programs in _PASSWORD_OPTIONS)
    return re.compile(rf"{_PROGRAM_START}(?:{groups})(?=\s)")


@cache
def _option_patterns(row: int) -> list[re.Pattern[str]]:
    """Return the patterns of a program's arguments, up to each of its passwords."""
    options = [*_PASSWORD_OPTIONS.values()][row]
    return [re.compile(rf"{_ARGUMENTS}(?<=\s){option}{_VALUE}") for option in options]


def _by_program(command: str) -> Iterator[Password]:
    arguments = {match.start(1) for match in _NAME_AS_ARGUMENT.finditer(command)}
    for program in _program_pattern().finditer(command):
        if program.start() in arguments:
            continue
        assert program.lastindex is not None
        for pattern in _option_patterns(program.lastindex - 1):
            if match := pattern.match(command, program.end()):
                yield _password_of(match, program[0])


def _by_position(command: str) -> Iterator[Password]:
    for pattern in _positional_patterns():
        for match in pattern.finditer(command):
            yield _password_of(match, match["name"])


def _by_name(command: str) -> Iterator[Password]:
    for pattern in _named_patterns():
        # The value of one name can be the next name, as in --verbose --password hunter2.
        position = 0
        while match := pattern.search(command, position):
            position = match.end("name")
            if _is_named_password(match):
                yield _password_of(match, match["name"])


def _is_named_password(match: re.Match[str]) -> bool:
    name, value = match["name"].removeprefix("-D").lstrip("-"), _password_of(match, "").value
    abbreviation = _ABBREVIATION.fullmatch(" ".join(words_of(name)))
    if not (abbreviation or may_name_credential(name)) or _SWITCH.match(name):
        return False
    if value == HIDDEN:
        return True
    separator = match.string[match.end("name")]
    before = match.string[max(0, match.start() - 300) : match.start()]
    if _SEARCHES.search(before) or (separator.isspace() and _ASKS_FOR_PASSWORD.search(before)):
        return False
    if _SQL_CLAUSE.search(before) or _DOCUMENT_KEY.search(name):
        return False
    if separator == ":":  # it may be a message, such as "Password: wrong"
        return _is_key(name, value)
    if abbreviation:
        return _is_abbreviated_password(name, abbreviation[1], value)
    return is_credential(name, value) if _PASSWORD_NAME.search(name) else _is_key(name, value)


def _is_abbreviated_password(name: str, prefix: str, value: str) -> bool:
    """Return whether a name such as `DBPASS` has a password, unlike `BYPASS=cache` or `PASS=2`."""
    if _WHICH_PASS.fullmatch(value) or not is_credential("password", value):
        return False
    if _HAS_LOGIN.search(prefix):
        return True
    if _OTHER_MEANING.search(prefix):
        return False
    if _PASSWORD_NAME.search(name):
        may_name_a_stage = name.lower().endswith("pass") and value.isalpha() and value.islower()
        return not may_name_a_stage and is_credential(name, value)
    return _LETTERS_AND_DIGITS.fullmatch(value) is not None or _is_key(name, value)


def _is_key(name: str, value: str) -> bool:
    """Return whether a value is random. A name such as `--secret` often takes a secret's name."""
    # Unlike --api-key, a name such as --recipient-key does not say that its value is secret.
    may_be_label = len(value) < _KEY_CHARS_MIN or _IDENTIFIER.fullmatch(value)
    is_clear = is_credential(name, "word") or name.lower().endswith("auth")
    if may_be_label and not is_clear:
        return False
    return is_credential(name, value) and any(map(looks_generated, value.split(".")))


def _password_of(match: re.Match[str], name: str) -> Password:
    group = match.lastgroup or ""
    return Password(*match.span(group), name, match[group])
