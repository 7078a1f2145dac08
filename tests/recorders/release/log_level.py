"""Records the rules and log commands of each log format level: `python log_level.py FOLDER`.

It runs in the environment of the release. `tests/tidy/test_log_levels.py` compares the result.
"""

import json
import sys
from pathlib import Path

from engine.core.version import LEVEL
from engine.state.levels import rules_at
from engine.state.messages import COMMANDS


def names_by_level(highest):
    """Return the rules and the commands that each level up to `highest` introduced."""
    levels, earlier = {}, set()
    for level in range(highest + 1):
        rules = {name for name, applies in vars(rules_at(level)).items() if applies}
        commands = [name for name, command in COMMANDS.items() if level == command.LEVEL]
        levels[str(level)] = {"rules": sorted(rules - earlier), "commands": sorted(commands)}
        earlier = rules
    return levels


if __name__ == "__main__":
    text = json.dumps(names_by_level(LEVEL), indent=1)
    Path(sys.argv[1], "levels.json").write_text(text + "\n", encoding="utf-8")
