"""The English grammar for schedules.

A phrase passes through these steps, each of which raises `UnclearPhrase` rather than drop a word:

1. `spelling` writes numbers, times and units in one way, and corrects typos.
2. `scanner` applies the `*_rules` modules, which turn words into `terms`.
3. `tasks` decides whether the remaining words only describe the task.
4. `clauses` applies "except" and "and", which gives one clause for each alternative.
5. `builder` takes terms out of each clause as it uses them. A term that is left over is an error.
"""
