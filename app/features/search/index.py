"""An inverted index that scores many texts against a search query at once.

A text does not need to contain every query word. Rare words have more weight than common ones, and
words in the title more than words in the body.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from app.features.search.embeddings import UNKNOWN, EmbeddingStore, Floats
from app.features.search.words import STOP_WORDS, stem_of, tokenize_text

WHOLE, FORM, BEGIN, PART = 1.0, 0.9, 0.6, 0.35
BODY_WEIGHT: Final = 0.5
"""The weight of a word that matches outside the title."""
PART_LETTERS_MIN: Final = 3
LONG_TITLE: Final = 400
"""The title length, in characters, at which a text's score is halved."""
LONG_TEXT: Final = 200
"""The number of distinct body words at which the weight of body matches is halved."""
SEMANTIC_WEIGHT: Final = 0.65
"""The share of semantic similarity in a score. Keyword matches make up the rest."""
Flags = NDArray[np.bool_]


class TextIndex:
    """An append-only inverted index. Texts are numbered in the order they are added."""

    def __init__(self, embeddings: EmbeddingStore) -> None:
        self._postings: defaultdict[str, array[int]] = defaultdict(lambda: array("I"))
        """For each word, its texts, encoded as 2 * text number, plus 1 for a title match."""
        self._words = "\n"
        self._joined = 0
        self._weights = array("f")
        self._body_weights = array("f")
        self._embeddings = embeddings
        self._embedding_ids = array("I")

    def __len__(self) -> int:
        return len(self._weights)

    def add(
        self, title: str, body: str = "", *, weight: float = 1.0, body_weight: float = BODY_WEIGHT
    ) -> int:
        """Add a title and body to the index, and return the text's number.

        `weight` scales all keyword matches of the text, and `body_weight` those outside its title.
        """
        number = len(self._weights)
        self._weights.append(weight / (1 + len(title) / LONG_TITLE))
        self._embedding_ids.append(
            self._embeddings.number(f"{' '.join(tokenize_text(title))}. {body}")
        )
        in_title = set(tokenize_text(title))
        for word in in_title:
            self._postings[word].append(2 * number + 1)
        elsewhere = set(tokenize_text(body)) - in_title
        for word in elsewhere:
            self._postings[word].append(2 * number)
        self._body_weights.append(body_weight / (1 + len(elsewhere) / LONG_TEXT))
        return number

    def close(self) -> None:
        """Release the embeddings of all texts when the index is no longer used."""
        for number in range(len(self)):
            self.forget(number)

    def forget(self, number: int) -> None:
        """Release the embedding of a text that is no longer needed."""
        self._embeddings.release(self._embedding_ids[number])
        self._embedding_ids[number] = UNKNOWN

    def scores(
        self, words: Sequence[str], visible: Flags, likeness: Floats | None = None
    ) -> Floats:
        """Score each visible text against a query. A title with all the words scores 1.

        Args:
            words: the query words. Rare words have more weight, measured among visible texts only.
                If all are stop words, they must all be in the title.
            visible: a mask of the texts that the caller may see.
            likeness: each embedding's similarity to the query; see `EmbeddingStore.similarities`.
        """
        total, weights = np.zeros(len(self), np.float32), 0.0
        among = np.count_nonzero(visible)
        for word in words:
            word_scores = self._word_scores(word) * visible
            weight = float(np.log(1.0 + among / (np.count_nonzero(word_scores) + 0.5)))
            total += weight * word_scores
            weights += weight
        total *= np.array(self._weights, np.float32) / max(weights, 1e-6)
        if likeness is not None:
            embedding_ids = np.array(self._embedding_ids)
            embedding_ids[embedding_ids >= len(likeness)] = (
                UNKNOWN  # added while the query was running
            )
            total += SEMANTIC_WEIGHT * (likeness[embedding_ids] - total)
        if STOP_WORDS.issuperset(words):
            visible = visible & self.title_matches(words)
        return total * visible

    def title_matches(self, words: Sequence[str]) -> Flags:
        """Return a mask of the texts whose titles contain all the words."""
        matches = np.ones(len(self), np.bool_)
        for word in words:
            matches &= self._word_scores(word) > BODY_WEIGHT
        return matches

    def _word_scores(self, word: str) -> Floats:
        """Score each text for one word: 1 for a whole word in the title, 0 for no match."""
        scores, elsewhere = (
            np.zeros(len(self), np.float32),
            np.array(self._body_weights, np.float32),
        )
        for value, words in sorted(self._matching_words(word).items()):
            packed = np.frombuffer(b"".join(map(self._postings.__getitem__, words)), np.uint32)
            numbers, in_title = packed >> 1, (packed & 1).astype(np.bool_)
            in_body, titled = numbers[~in_title], numbers[in_title]
            scores[in_body] = np.maximum(scores[in_body], value * elsewhere[in_body])
            scores[titled] = np.maximum(scores[titled], value)
        return scores

    def _matching_words(self, word: str) -> dict[float, list[str]]:
        """Return the indexed words that match a query word, grouped by match score."""
        if self._joined != len(self._postings):
            self._joined = len(self._postings)
            self._words = "\n" + "\n".join(self._postings) + "\n"
        stem, offset = stem_of(word), 0
        by_score = defaultdict[float, list[str]](list)
        while (offset := self._words.find(stem, offset)) >= 0:
            end = self._words.index("\n", offset)
            indexed_word = self._words[self._words.rindex("\n", 0, offset) + 1 : end]
            if value := _word_similarity(word, stem, indexed_word):
                by_score[value].append(indexed_word)
            offset = end
        return by_score


def top_indexes(values: Floats, most: int) -> NDArray[np.int64]:
    """Return the indexes of the highest positive values, highest first, in a stable order."""
    least = np.partition(values, -most)[-most] if len(values) > most else 0.0
    numbers = np.flatnonzero((values >= least) & (values > 0.0))
    return numbers[np.argsort(-values[numbers], kind="stable")[:most]]


def _word_similarity(word: str, stem: str, indexed_word: str) -> float:
    """Score an indexed word against a query word: exact, same stem, prefix or substring."""
    if indexed_word == word:
        return WHOLE
    if indexed_word.startswith(stem) and stem_of(indexed_word) == stem:
        return FORM
    if indexed_word.startswith(word):
        return BEGIN
    return PART if len(word) >= PART_LETTERS_MIN and word in indexed_word else 0.0
