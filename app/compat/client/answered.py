"""The released import path `app.client.answered`."""

from app.client.run_summary import (
    answer_words,
    is_call,
    progress_words,
    runs_a_command,
    takes_change,
)

__all__ = ["answer_words", "is_call", "progress_words", "runs_a_command", "takes_change"]
