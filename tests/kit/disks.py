"""Small file systems, which need root."""

import subprocess
from contextlib import contextmanager, suppress


@contextmanager
def small_disk(folder, megabytes, inodes=100_000):
    """Mount an empty file system on a folder."""
    folder.mkdir(parents=True, exist_ok=True)
    options = f"size={megabytes}m,nr_inodes={inodes}"
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", folder], check=True)
    try:
        yield folder
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


def fill(path):
    """Write a file that takes all free bytes of its disk."""
    with suppress(OSError), path.open("ab", buffering=0) as file:
        while True:
            file.write(bytes(1 << 20))
