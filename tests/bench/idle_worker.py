"""`chronos worker` whose commands do nothing: what is left is what workers themselves cost."""

from __future__ import annotations

from app.cli.serve import main
from engine.dispatch.commands import Ran, runner


async def _nothing(*_arguments: object) -> Ran:
    return Ran(began=True, exit_status=0)


runner.run = _nothing  # type: ignore[attr-defined]  # what it imported

if __name__ == "__main__":
    main()
