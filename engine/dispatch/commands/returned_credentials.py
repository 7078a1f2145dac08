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

_NOT_RETURNED: Final = "they may have a credential that it did not return"


class UnknownCredentials(Exception):
    """A step's files cannot be searched for its credentials, so none of them may be stored."""

    def __init__(self, cause: str):
        super().__init__(f"its files are not stored, because {cause}")


def returned_credentials(
    order: Order, output: str, named: Mapping[str, str], *, has_succeeded: bool
) -> list[str]:
    """Return the credentials in a step's outputs.

    Raises:
        UnknownCredentials: the expected ones are missing, or there are too many.
    """
    if not (order.credential_paths or is_step(order.job_id)):
        return []
    texts = [token for _, token in token_fields(output)]
    texts += [value for name, value in named.items() if is_token_name(name)]
    if order.credential_paths:
        if not has_succeeded:  # it may have printed an error in the place of its token
            raise UnknownCredentials(_NOT_RETURNED)
        texts += _declared_texts(output, named, order.credential_paths)
    searched = [text for text in dict.fromkeys(texts) if len(text) >= TOKEN_LENGTH_MIN]
    if len(searched) > SEARCHED_MAX:
        raise UnknownCredentials(
            f"it returned more than {SEARCHED_MAX} credentials to search them for; "
            "write the files in another step"
        )
    return searched


def _declared_texts(output: str, named: Mapping[str, str], paths: Collection[Path]) -> list[str]:
    try:
        values = [*_values_at({"output": parse_output(output), "outputs": named}, paths)]
    except NestedTooDeeply:
        values = []
    if not values:
        raise UnknownCredentials(_NOT_RETURNED)
    texts = [value for value in values if isinstance(value, str)]
    # A whole response also has harmless values, and a text may begin with `Bearer`.
    return texts + [word for value in values for word in generated_words(str(value))]


def _values_at(value: Any, paths: Collection[Path]) -> Iterator[Any]:
    if not paths or value in (None, "", {}, []):
        return
    if () in paths:
        yield value
    elif isinstance(value, Mapping | list):
        for key, part in value.items() if isinstance(value, Mapping) else enumerate(value):
            yield from _values_at(part, paths_below(paths, key))
