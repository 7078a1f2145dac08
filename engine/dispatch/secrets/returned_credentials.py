"""Finds the credentials that a login step has returned, so that its files can be searched."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from engine.model.credentials.recognition import generated_words
from engine.model.runs.masking import SEARCHED_MAX, Path, concealed_texts, redacted_value
from engine.model.workflows.step_output import NestedTooDeeply, parse_output

_LENGTH_MIN: Final = 8
"""Shorter values beside a token, such as `Bearer` and `3600`, also occur in harmless files."""


def returned_credentials(
    paths: Collection[Path], output: str, named: Mapping[str, str]
) -> list[str]:
    """Return the credentials in a step's output and named outputs, given where they are expected.

    >>> returned_credentials([("output", "t")], '{"t": "l0gin-t0k3n", "user": "reporting"}', {})
    ['l0gin-t0k3n']
    >>> returned_credentials([("output", "t")], "x9Kq2LmP7vRt4Wz1 failed", {})[-1]
    'x9Kq2LmP7vRt4Wz1'
    """
    if not paths:
        return []
    try:
        value = {"output": parse_output(output), "outputs": dict(named)}
    except NestedTooDeeply:
        value = {"output": output, "outputs": dict(named)}
    texts = [*concealed_texts(value, redacted_value(value, paths))]
    # A text may have more than the token: `Bearer`, or the error of a login that then failed.
    texts += [word for text in texts for word in generated_words(text)]
    return [text for text in dict.fromkeys(texts) if len(text) >= _LENGTH_MIN][:SEARCHED_MAX]
