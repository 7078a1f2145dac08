"""Finds the credentials that a step has returned, so that its files can be searched for them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from engine.dispatch.commands.order import Order
from engine.model.credentials.recognition import generated_words, is_token_name
from engine.model.credentials.token_fields import TOKEN_LENGTH_MIN, token_fields
from engine.model.runs.masking import SEARCHED_MAX, Path, paths_below
from engine.model.workflows.step_output import NestedTooDeeply, parse_output
from engine.model.workflows.workflow import is_step

UNKNOWN_CREDENTIAL: Final = (
    "its files are not stored, because they may have a credential that it did not return"
)


def returned_credentials(order: Order, output: str, named: Mapping[str, str]) -> list[str] | None:
    """Return the credentials in a step's outputs, or None if the expected ones are missing."""
    paths = order.credential_paths
    if not (paths or is_step(order.job_id)):
        return []
    texts = [token for _, token in token_fields(output)]
    texts += [value for name, value in named.items() if is_token_name(name)]
    if paths:
        try:
            declared = [*_values_at({"output": parse_output(output), "outputs": named}, paths)]
        except NestedTooDeeply:
            return None
        if not declared:
            return None
        for value in declared:
            # A whole response also has harmless values, and a text may begin with `Bearer`.
            texts += [value] if isinstance(value, str) else []
            texts += generated_words(str(value))
    return [text for text in dict.fromkeys(texts) if len(text) >= TOKEN_LENGTH_MIN][:SEARCHED_MAX]


def _values_at(value: Any, paths: Collection[Path]) -> Iterator[Any]:
    if not paths or value in (None, "", {}, []):
        return
    if () in paths:
        yield value
    elif isinstance(value, Mapping | list):
        for key, part in value.items() if isinstance(value, Mapping) else enumerate(value):
            yield from _values_at(part, paths_below(paths, key))
