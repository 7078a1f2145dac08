"""The fixture that the walkthroughs of today's manual and of each release share."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.kit.forked_programs import forked_program


@pytest.fixture(scope="module")
def forked_programs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    folder = tmp_path_factory.mktemp("programs")
    with forked_program("chronosctl", folder):
        yield folder
