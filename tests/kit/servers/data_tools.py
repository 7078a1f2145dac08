"""dbt and papermill. `python -m tests.kit.servers.data_tools` installs them from PyPI."""

from tests.kit.servers.pypi import environment

PACKAGES = ("dbt-core==1.12.8", "dbt-postgres==1.11.0", "papermill==2.7.0", "ipykernel==7.4.0")


def programs():
    """Return the folder that has their programs."""
    return environment("data-tools-dbt-1.12.8-papermill-2.7.0", PACKAGES)


if __name__ == "__main__":
    programs()
