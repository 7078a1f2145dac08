import pytest

from tests.kit.pipeline import open_pipeline


@pytest.fixture
async def pipeline(tmp_path):
    async with open_pipeline(tmp_path) as opened:
        yield opened
