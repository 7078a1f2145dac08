"""Form fields for the name and destination of a backup or of cold storage."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import PurePosixPath
from typing import Final

import streamlit as st

from app.console.widgets.format import plain
from app.console.widgets.references import has_scheme, reference_choices
from app.console.widgets.resource_form import ResourceForm

FOLDER, BUCKET = "Folder", "S3 bucket"
COMMAND: Final = "chronosctl cluster settings set cluster.backup_folders=/mnt/backups --restart"
VARIABLE: Final = "export CHRONOS_CLUSTER__BACKUP_FOLDERS=/mnt/backups"


def location_fields(form: ResourceForm, *, default_name: str) -> bool:
    """Show the fields, or the setting that is missing. Return whether the form can be completed."""
    name = {"default": default_name}
    if form.choose("Destination", (FOLDER, BUCKET)) == BUCKET:
        bucket = {"x-label": "Bucket and prefix", "x-placeholder": "company-backups/chronos"}
        form.show(
            {"name": name, "place": bucket, "connection": {}},
            required=["connection"],
            choices=reference_choices(form.console, "default", has_scheme(("http", "https"))),
        )
        st.caption(
            "The connection needs the storage's URL, the auth method `aws`, an access key as its "
            "username and password, and a scope such as `eu-central-1/s3`."
        )
        form.new_connection_button()
        return True
    response = form.console.client.backups.list_folders()
    folders = response["folders"]
    if not folders:
        _missing_setting()
        return False
    suggestion = str(PurePosixPath(folders[0], form.typed("name", default_name)))
    form.show({"name": name, "place": {"x-label": "Folder", "default": suggestion}})
    allowed = ", ".join(folders)
    st.caption(f"Allowed folders: {plain(allowed)}. In a cluster, all nodes must share the folder.")
    same_disk_warning(form.values()["place"], response["on_data_disk"])
    if not _is_within(form.values()["place"], folders):
        reason = (
            f"must be in {allowed}. To use another folder, add it to the setting "
            "cluster.backup_folders on every node, and restart the nodes"
        )
        form.problems.append(("place", reason))
    return True


def same_disk_warning(folder: str, on_data_disk: Iterable[str]) -> None:
    """Warn if a folder is in one of the allowed folders that share a disk with the node's data."""
    if _is_within(folder, on_data_disk):
        st.warning(
            "This folder is on the same disk as the node's data. If that disk fails, you lose "
            "both. To be safe from that, use an S3 bucket or a folder on another disk.",
            icon=":material/warning:",
        )


def _is_within(folder: str, parents: Iterable[str]) -> bool:
    return any(map(PurePosixPath(folder).is_relative_to, parents))


def _missing_setting() -> None:
    st.warning(
        "This node is not allowed to write to any folder. Allow one, or choose **S3 bucket**.",
        icon=":material/folder_off:",
    )
    st.markdown("This command allows a folder on all nodes, and restarts them in turn:")
    st.code(COMMAND, language=None, wrap_lines=True)
    st.markdown("If the console runs its own node, set this variable before you start it instead:")
    st.code(VARIABLE, language=None, wrap_lines=True)
