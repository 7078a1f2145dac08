"""dbt and papermill. `python -m tests.kit.servers.data_tools` installs them from PyPI."""

from tests.kit.servers import conda
from tests.kit.servers.pypi import environment

# Installing dbt 1.12 downloads a part of it from GitHub, and 1.11 fails on Python 3.14.
PACKAGES = ("dbt-core==1.11.17", "dbt-postgres==1.11.0", "papermill==2.7.0", "ipykernel==7.4.0")


def programs():
    """Return the folder that has their programs."""
    python = conda.program("python3.12", "python=3.12", alone=False)
    return environment("data-tools-dbt-1.11.17-papermill-2.7.0-python-3.12", PACKAGES, python)


if __name__ == "__main__":
    programs()
