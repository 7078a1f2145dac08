"""The examples in the help, and the hints for commands and options that do not exist."""

from __future__ import annotations

import json
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final

from app.feature import features

GUIDANCE: Final = json.loads(Path(__file__).with_suffix(".json").read_bytes())
"""The content of `guidance.json`, which has these sections:

* `common`: the commands at the top of the first help page.
* `synonyms`: the verbs to try in a group that lacks the one that was typed.
* `guesses`: the command to suggest for one that does not exist.
* `hints`: advice for a usage error, by a part of the text `COMMAND: MESSAGE`. The first match wins.
* `examples`: the arguments of each command's examples.
"""


def common_commands() -> str:
    lines = (f"\n  {usage:<26}{summary}" for usage, summary in GUIDANCE["common"].items())
    return f"Common commands (add --help for examples):{''.join(lines)}"


def examples_of(name: str) -> str | None:
    lines = [f"  chronosctl {name} {rest}".rstrip() for rest in GUIDANCE["examples"].get(name, ())]
    return "\n".join(["Examples:", *lines]) if lines else None


def suggest_commands(prefix: str, word: str, siblings: list[str]) -> str:
    """Return a question that names the commands which a user may have meant, or ""."""
    guess = GUIDANCE["guesses"].get(prefix + word)
    declared = [command.name for feature in features() for command in feature.commands]
    known = dict.fromkeys([*GUIDANCE["examples"], *declared])
    elsewhere = [name for name in known if name.split()[-1] == word]
    similar = [prefix + name for name in get_close_matches(word, siblings, cutoff=0.65)]
    names = [guess] if guess else [*similar[:2], *elsewhere[:2]]
    listed = " or ".join(f"'chronosctl {name}'" for name in names)
    return listed and f" Did you mean {listed}?"


def add_hint(error: Any) -> None:
    """Add advice to a usage error about an option that other programs have."""
    text = f"{error.ctx.command_path if error.ctx else ''}: {error.format_message()}"
    error.message += next(
        (f"\n{hint}" for key, hint in GUIDANCE["hints"].items() if key in text), ""
    )
