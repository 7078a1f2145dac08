"""Counts the right, refused and wrong results of the assistant with a real language model.

Usage: python -m tests.bench.language_model [HuggingFaceTB/SmolLM2-360M-Instruct]

Schedules are compared by their fire times. The SQL is printed, to be judged by reading it.
"""

from __future__ import annotations

import asyncio
import sys
import tempfile
from collections import Counter
from pathlib import Path

from app.config.load import load_config
from engine.timing.parse import parse_schedule
from tests.kit.api_node import open_api_node
from tests.kit.servers.llama import KEY, MODEL, llama_server

PHRASES = Path(__file__).parents[1] / "data" / "phrases" / "for_models.tsv"
QUESTIONS = (
    "wie viele Läufe gab es insgesamt?",
    "welche Jobs sind gestern fehlgeschlagen?",
    "quels sont les 5 jobs les plus lents ?",
    "¿cuántas ejecuciones fallaron en los últimos 7 días?",
    "which jobs are the troublemakers?",
    "how many runs went belly up?",
)
YEAR_2030_US, YEAR_2032_US = 1_893_456_000_000_000, 1_956_528_000_000_000


def labelled_phrases() -> list[list[str]]:
    """Return each phrase with its schedule and its time zone."""
    rows = [line.split("\t") for line in PHRASES.read_text().splitlines() if line[0] != "#"]
    return [row + ["", "UTC"][len(row) - 1 :] for row in rows]


def fires(schedule: str, timezone: str) -> list[int]:
    return parse_schedule(schedule, timezone).between(YEAR_2030_US, YEAR_2032_US, 3000)


def report(*columns: object) -> None:
    sys.stdout.write("\t".join(map(str, columns)) + "\n")
    sys.stdout.flush()


async def measure(folder: Path, url: str) -> None:
    assistant = {"url": url, "model": "small", "key": KEY, "timeout": "120s"}
    config = load_config(None, {"cluster": {"data_dir": str(folder)}, "assistant": assistant})
    counts = Counter[str]()
    async with open_api_node(folder, config) as (_, client):
        for phrase, schedule, timezone in labelled_phrases():
            body = {"input": f"https://example.com/run {phrase}"}
            parsed = (await client.post("/api/v1/assistant/parse", json=body)).json()["data"]
            outcome = "refused"
            if parsed["plan"] and parsed["plan"]["allowed"]:
                actual = fires(parsed["schedule"], parsed["timezone"])
                outcome = "right" if schedule and actual == fires(schedule, timezone) else "wrong"
            counts[outcome] += 1
            report(outcome, phrase, parsed["schedule"], parsed["message"])
        report(dict(counts))
        for question in QUESTIONS:
            response = await client.post("/api/v1/assistant/query", json={"input": question})
            statement = response.json()["data"]
            report(question, repr(statement["sql"]), statement["message"])


def main(model: str = MODEL) -> None:
    with tempfile.TemporaryDirectory() as folder, llama_server(Path(folder), model, 8192) as url:
        asyncio.run(measure(Path(folder), url))


if __name__ == "__main__":
    main(*sys.argv[1:])
