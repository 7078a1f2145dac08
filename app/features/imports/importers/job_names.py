"""Derives valid, unique job names from the names that items have in other schedulers."""

from __future__ import annotations

import re
import unicodedata
from collections import Counter
from collections.abc import Iterable
from typing import Final

from engine.model.jobs.job import Document
from engine.model.jobs.programs import program_of

_NOT_IN_NAMES: Final = re.compile(r"[^A-Za-z0-9._-]+")
_URL_HOST: Final = re.compile(r"\w+://(?:[^/?#]*@)?([^/?#:]*)")
_COMMENT: Final = re.compile(r"^#.*", re.MULTILINE)
_NAME_MAX: Final = 120
_SYLLABARIES: Final = ("HANGUL SYLLABLE ", "HIRAGANA LETTER ", "KATAKANA LETTER ")
_ALPHABETS: Final = {
    "абвгдеёжзийклмнопрстуфхцчшщъыьэюяєіїґјљњђћџ": (
        "a,b,v,g,d,e,yo,zh,z,i,y,k,l,m,n,o,p,r,s,t,u,f,kh,ts,ch,sh,shch,,y,,e,yu,ya,"
        "ye,i,yi,g,j,lj,nj,dj,c,dz"
    ),
    "αβγδεζηθικλμνξοπρσςτυφχψω": "a,v,g,d,e,z,i,th,i,k,l,m,n,x,o,p,r,s,s,t,y,f,ch,ps,o",
    "ßæœøłđðþ": "ss,ae,oe,o,l,d,d,th",
}
_LATIN: Final = {
    letter: latin
    for letters, spellings in _ALPHABETS.items()
    for letter, latin in zip(letters, spellings.split(","), strict=True)
}


class JobNames:
    """Allocates the names of the new jobs in a namespace."""

    def __init__(self, taken: Iterable[str]):
        self._taken = set(taken)
        self._suffixes = Counter[str]()

    def allocate(self, job: Document, other_name: str = "") -> str:
        """Reserve and return a job's name or, if that is taken, `other_name` or a numbered one.

        A name without a Latin spelling, such as a Chinese one, is replaced by what the job runs.

        >>> names = JobNames(["otchyot"])
        >>> names.allocate({"name": "отчёт"}), names.allocate({"name": "Größe prüfen"})
        ('otchyot-2', 'Grosse-prufen')
        """
        base = _valid_name(str(job["name"])) or _valid_name(_work_of(job)) or "job"
        name = base = (_valid_name(other_name) or base) if base in self._taken else base
        while name in self._taken:
            self._suffixes[base] += 1
            name = f"{base}-{self._suffixes[base] + 1}"
        self._taken.add(name)
        return name


def _valid_name(text: str) -> str:
    latin = text if text.isascii() else "".join(map(_transliterate, text))
    return _NOT_IN_NAMES.sub("-", latin).strip("-._")[:_NAME_MAX]


def _transliterate(character: str) -> str:
    """Return a character's Latin spelling without accents, or the character if it has none."""
    if (name := unicodedata.name(character, "")).startswith(_SYLLABARIES):
        return name.rpartition(" ")[2].lower()
    if character.lower() not in _LATIN:
        parts = unicodedata.normalize("NFKD", character)
        character = "".join(part for part in parts if not unicodedata.combining(part))
    latin = _LATIN.get(character.lower(), character)
    return latin.capitalize() if character.isupper() else latin


def _work_of(job: Document) -> str:
    """Return the host that a job calls or the program that it runs first, or ""."""
    if host := _URL_HOST.match(str((job.get("webhook") or {}).get("url", ""))):
        return host[1]
    dispatch = job.get("dispatch") or {}
    options = dispatch.get(dispatch.get("type")) or {}
    steps = [node.get("config") or {} for node in options.get("nodes", {}).values()]
    run = next((step["run"] for step in (options, *steps) if step.get("run")), "")
    return run and program_of(_COMMENT.sub("", run))
