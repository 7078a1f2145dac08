"""The REST client `chronos_client`, which is also a distribution of its own."""

from pathlib import Path
from typing import Final

SDK_FOLDER: Final = Path(__file__).parent / "chronos_client"
