"""Troubleshooting rules, which recognize a failure by its status code, cause or error."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from engine.model.runs.cause import LOG_METHODS


class Rule(NamedTuple):
    """A known kind of failure and how to fix it.

    It is recognized by status code or, failing that, by the error message. If `is_conclusive`, the
    message counts whatever the status code is. A rule that `needs_target` is not applied to a line
    of a command's log, where its words usually mean something else. One without `has_fix` only
    points to the output.
    """

    category: str
    title: str
    description: str
    codes: frozenset[int] = frozenset()
    pattern: str = r"(?!)"
    is_conclusive: bool = False
    needs_target: bool = False
    has_fix: bool = True


RULES: Final = (
    Rule(
        "disk",
        "Free up disk space",
        "A disk that the job or its target writes to is full, or its quota is used up. Check the "
        "free space and inodes there with df -h and df -i, also for temporary directories. Then "
        "delete old files or enlarge the volume.",
        frozenset({507}),
        r"no space left on device|\bE(?:NOSPC|DQUOT)\b|disk (?:is )?full|disk quota exceeded"
        r"|not enough space on the disk|(?:out of|insufficient|not enough) disk space",
        is_conclusive=True,
    ),
    Rule(
        "locks",
        "Avoid conflicting database transactions",
        "The database aborted the transaction because of a deadlock or a long wait for a lock. "
        "Retry the job, give the jobs that change the same rows a shared semaphore, or make "
        "them lock rows in the same order.",
        pattern=r"deadlock|lock wait timeout|due to lock timeout|database is locked|ORA-00060",
    ),
    Rule(
        "address",
        "Check the host name and DNS",
        "The target's host name could not be resolved. Check its spelling and its DNS record, "
        "and that the machine that runs the job can reach its DNS server.",
        pattern=r"resolve host|no such host|name or service not known|name ?resolution"
        r"|host name does not resolve|cannot be resolved: |could not translate host name"
        r"|getaddrinfo|nodename nor servname|unknown ?host|\b(?:ENOTFOUND|EAI_AGAIN|NXDOMAIN)\b"
        r"|\bDNS (?:resolution|lookup)",
    ),
    Rule(
        "command",
        "Check the file's permissions",
        "The job's user may not read, write or run a file. Check the owner and mode of the file "
        "and of its directories on the machine that runs the job.",
        pattern=r"\[Errno 13\]|\bEACCES\b|/\S*: permission denied(?! \(pub| for)",
    ),
    Rule(
        "credentials",
        "Renew the credentials",
        "The target rejected the job's credentials. Check whether the secret or "
        "connection that the job uses has expired or lost its permissions.",
        frozenset({401, 403, 407}),
        r"unauthori[sz]ed|forbidden|access denied|permission denied|authentication",
    ),
    Rule(
        "address",
        "Correct the address",
        "Nothing was found at the job's target address. Check whether the target was "
        "renamed or moved to another host.",
        frozenset({404, 405, 410}),
    ),
    Rule(
        "address",
        "Correct the path",
        "A file or program does not exist on the machine that runs the job. Check its path, the "
        "job's working directory and PATH, and whether the job that creates the file has run.",
        pattern=r"no such file|command not found|: \d+: \S+: not found|\bENOENT\b",
    ),
    Rule(
        "load",
        "Call less often, or at a quieter time",
        "The target is rate limiting requests. Use a start window to spread out the "
        "starts, or a semaphore to limit how many jobs call it at once.",
        frozenset({429}),
        r"too many|rate limit|quota",
    ),
    Rule(
        "request",
        "Correct the request",
        "The target rejected the request. Check that the body and headers match what it expects.",
        frozenset({400, 406, 409, 411, 413, 415, 422}),
        r"invalid|malformed|bad request",
        needs_target=True,
    ),
    Rule(
        "time",
        "Find out why the target does not respond in time",
        "The attempt timed out.",
        frozenset({408, 504}),
        r"within [\d.]+ s|time-?out|timed out|deadline",
    ),
    Rule(
        "certificate",
        "Renew the certificate, or trust its authority",
        "The connection is not trusted: a certificate has expired, was issued for "
        "another name, or was signed by an authority that the node does not know.",
        pattern=r"certificate|\btls\b|\bssl\b",
    ),
    Rule(
        "network",
        "Check that the target is listening",
        "The connection could not be established: the target is down, or a firewall is "
        "blocking it.",
        pattern=r"refused|unreachable|reset|broken pipe|closed the connection|no route",
    ),
    Rule(
        "command",
        "Read the command's output",
        "The command exited with an error.",
        pattern=r"exit(?:ed)? |exit code|signal|killed|out of memory",
        has_fix=False,
    ),
    Rule(
        "target",
        "Check the target's logs",
        "The target returned a server error. Its own logs should explain why.",
        frozenset(range(500, 600)),
        r"internal server error|unavailable|bad gateway",
    ),
)
_HTTP_STATUS: Final = re.compile(
    r"\b(?:HTTP(?:/[\d.]+| ?error)?|(?<!exit )status(?:[ _]?code)?|returned error)[ :=]+"
    r"([45]\d\d)\b",
    re.IGNORECASE,
)
"""An HTTP status code in an error message, as commands and imported runs report it."""


def rule_for(status_code: int, error: str, cause_line: str = "", method: str = "") -> Rule | None:
    """Return the rule that explains a failure, if any. Its cause counts before its error.

    >>> rule_for(401, "").category, rule_for(0, "no answer within 30.0 s").category
    ('credentials', 'time')
    >>> rule_for(0, "exit status 1", "tar: /srv/in: No such file or directory").title
    'Correct the path'
    """
    by_status = _rule_for_status(status_code)
    for text in (cause_line, error):
        is_log = text != error and method in LOG_METHODS
        for rule in RULES:
            applies = rule.is_conclusive or not (by_status or (is_log and rule.needs_target))
            if applies and re.search(rule.pattern, text, re.IGNORECASE):
                return rule
        quoted = None if by_status else _HTTP_STATUS.search(text)
        if quoted and (by_quote := _rule_for_status(int(quoted[1]))):
            return by_quote
    return by_status


def _rule_for_status(status_code: int) -> Rule | None:
    return next((rule for rule in RULES if status_code in rule.codes), None)
