"""Parses tags written as `team:data` or, as in other tools, `team=data`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

_MARK: Final = re.compile(r"[:=]")


def split_tag(text: str) -> tuple[str, str | None]:
    """Split a tag into its key and its value, which is None if it has none.

    >>> split_tag("team:data"), split_tag("team=data"), split_tag("team")
    (('team', 'data'), ('team', 'data'), ('team', None))
    """
    key, *value = _MARK.split(text.strip(), maxsplit=1)
    return key.strip(), value[0].strip() if value else None


def has_tag(tags: Mapping[str, str], tag: tuple[str, str | None]) -> bool:
    """Return whether `tags` has a tag's key and, if the tag specifies one, its value.

    >>> has_tag({"team": "data"}, ("team", None)), has_tag({"team": "data"}, ("team", "web"))
    (True, False)
    """
    key, value = tag
    return key in tags and value in (None, tags[key])
