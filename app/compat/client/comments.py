"""Client methods for comments on jobs, runs and anomalies."""

from __future__ import annotations

from typing import Final

from .transport import Json, Transport

PATH: Final = "/api/v1/comments"


class CommentCalls(Transport):
    def comments(self, about: str) -> Json:
        return self._get(PATH, {"about": about})

    def add_comment(self, about: str, text: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", PATH, {"about": about, "text": text}, key=idempotency_key)

    def remove_comment(
        self, about: str, identity: str, *, idempotency_key: str | None = None
    ) -> Json:
        path = f"{PATH}/{identity}"
        return self._write("DELETE", path, params={"about": about}, key=idempotency_key)
