"""Countries and their two-letter ISO 3166 codes, as listed in the time zone database."""

from __future__ import annotations

from importlib.resources import files
from typing import Annotated, Final

from pydantic import AfterValidator

from engine.model.validation.hints import shown

_LINES: Final = files("tzdata.zoneinfo").joinpath("iso3166.tab").read_text(encoding="utf-8")
COUNTRIES: Final = dict(
    line.split("\t") for line in _LINES.splitlines() if line and not line.startswith("#")
)
"""The usual English name of each country, by its ISO 3166 code."""
_CODES: Final = {name.casefold(): code for code, name in COUNTRIES.items()} | {
    "uk": "GB",
    "united kingdom": "GB",
    "el": "GR",
}


def country_code(text: str) -> str:
    """Return the ISO 3166 code of a country given by its code or its English name.

    >>> country_code("de"), country_code("Germany"), country_code("UK")
    ('DE', 'DE', 'GB')

    Raises:
        ValueError: the text does not identify a country.
    """
    stripped = text.strip()
    code = _CODES.get(stripped.casefold(), stripped.upper())
    if code not in COUNTRIES:
        raise ValueError(f"{shown(text)} is not an ISO 3166 country")
    return code


Country = Annotated[str, AfterValidator(country_code)]
"""Field type for a country, which is stored as its two-letter code."""
