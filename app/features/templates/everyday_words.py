"""The everyday words by which users search for templates, such as "website" for HTTP."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

_WORDS: Final = {
    "uptime": "website webpage homepage url api server ping online down alive monitor",
    "https": "website domain expires",
    "tls": "website https ssl certificate",
    "site": "website deploy",
    "cdn": "website",
    "backup": "save copy archive dump",
    "database": "db",
    "postgresql": "postgres psql db database",
    "clickhouse": "db database",
    "files": "folder directory",
    "s3": "aws bucket cloud upload",
    "cleanup": "clean tidy purge prune delete remove free space",
    "df": "drive server free",
    "freshness": "arrived missing late",
    "data-quality": "validate test rows",
    "data-pipeline": "etl load",
    "ipynb": "analysis",
    "virtualenv": "program code",
    "ssh": "server machine shell bash",
    "image": "docker",
    "chat": "send post notify reminder",
    "mail": "email e-mail send",
    "sms": "text send",
    "notification": "alert notify message",
    "review": "ticket task reminder",
    "ci": "build deploy release",
    "dead-man": "watchdog alive",
    "vm": "server virtual machine",
    "kubernetes": "k8s",
    "vault": "secret password credentials",
    "vulnerabilities": "cve scan",
}


def everyday_words(category: str, tags: Iterable[str]) -> str:
    """Return other words for a template's category and tags.

    >>> everyday_words("integration", ["ci", "gitlab"])
    'build deploy release'
    """
    return " ".join(_WORDS[term] for term in (category, *tags) if term in _WORDS)
