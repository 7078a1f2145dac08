"""Tests that the assistant's questions suggest a next step, and that the step works."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

from app.features.assistant.questions.parts import UnclearQuestion
from app.features.assistant.questions.planner import plan_question
from app.features.assistant.questions.reading import describe
from app.features.assistant.sentences import draft_from_sentence
from engine.timing import schedule_grammar
from tests.kit.features.questions import CATALOG
from tests.kit.features.questions import NOW as QUESTIONS_NOW
from tests.kit.features.schedule_phrases import NOW, phrases


def example_for(sentence: str) -> str:
    question = draft_from_sentence(sentence, "UTC", NOW).question
    return question.partition(' For example: "')[2].removesuffix('"')


def is_understood(sentence: str) -> bool:
    draft = draft_from_sentence(sentence, "UTC", NOW)
    return not draft.question and "schedule" in draft.job


def reading(question: str) -> str:
    return describe(plan_question(question, QUESTIONS_NOW, CATALOG))


def test_every_question_of_the_schedule_grammar_has_choices_or_a_working_example() -> None:
    for path in Path(schedule_grammar.__file__).parent.glob("*.py"):
        for node in ast.walk(ast.parse(path.read_text("utf-8"))):
            match node:
                case ast.Call(ast.Name("UnclearPhrase" | "UnknownWords"), arguments, keywords):
                    assert arguments[1:] or keywords, f"{path.name}:{node.lineno}"
                case ast.keyword("example", ast.Constant(str(example))):
                    assert is_understood(example), example


def test_every_unclear_sample_gets_choices_or_a_working_example() -> None:
    names = ("schedules.tsv", "sentences.tsv", "everyday.tsv", "unseen.tsv")
    unclear = [phrase for name in names for phrase, schedule, _ in phrases(name) if schedule == "?"]
    unclear += ["every quarter at 6am", "weekly at 6am", "twice a month", "once on march 9 at 9am"]
    unclear += ["monday of the quarter at 9am", "hourly from 10pm to 2am on weeknights"]
    for sentence in unclear:
        example = example_for(sentence)
        assert example or draft_from_sentence(sentence, "UTC", NOW).choices, sentence
        assert not example or is_understood(example), (sentence, example)


@pytest.mark.parametrize(
    ("sentence", "fields"),
    [
        ("every Friday night at 1am", {"schedule": "0 1 * * 6"}),
        ("Saturday and Sunday at 24:00", {"schedule": "0 0 * * 0,1"}),
        ("daily at 9am except December 25", {"schedule": "0 9 * * *", "calendar": "NAME"}),
        ("daily at 9am except the 25th of December", {"calendar": "NAME"}),
    ],
)
def test_example_does_what_the_sentence_meant(sentence: str, fields: dict[str, str]) -> None:
    assert fields.items() <= draft_from_sentence(example_for(sentence), "UTC", NOW).job.items()


@pytest.mark.parametrize(
    ("question", "words", "readings"),
    [
        ("how many runs failed on {}?", "12/10", ["10 Dec 2024", "12 Oct 2024"]),
        ("how many runs failed since {}", "25.12.24", ["25 Dec 2024"]),
        ("what failed on {}", "2025/02/03", ["3 Feb 2025"]),
        ("did backup succeed in {}", "its last 3 runs", ["exactly 3", "any successful"]),
        ("did {} of backup have errors", "the last 3 runs", ["all are failed", "any failed"]),
    ],
)
def test_each_choice_answers_a_question_about_history(
    question: str, words: str, readings: list[str]
) -> None:
    with pytest.raises(UnclearQuestion) as raised:
        reading(question.format(words))
    for choice, expected in zip(raised.value.choices, readings, strict=True):
        assert choice in str(raised.value)
        assert expected in reading(question.format(choice))


@pytest.mark.parametrize(
    "question",
    [
        "did no-such-thing fail",
        "what failed in namespace qqq",
        "what failed on node qqq",
        "did the runs of backup run yesterday",
    ],
)
def test_suggested_question_about_history_is_understood(question: str) -> None:
    with pytest.raises(UnclearQuestion) as raised:
        reading(question)
    assert reading(re.findall(r'"([^"]+\?)"$', str(raised.value))[0])


@pytest.mark.parametrize("words", ['"no space"', "enospc"])
def test_suggested_search_for_an_unknown_error_is_understood(words: str) -> None:
    with pytest.raises(UnclearQuestion) as raised:
        reading(f"how many runs failed without {words}")
    suggestion = str(raised.value).rpartition("write: ")[2]
    assert words.strip('"') in reading(f"how many runs failed without {suggestion}")
