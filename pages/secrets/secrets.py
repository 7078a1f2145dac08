"""Console page for secrets and vaults: which jobs use them, and setting their values."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.saving import save_resource
from app.console.session import Console
from app.console.table import Column, Link, lines, table, text, when
from app.console.widgets.button_keys import resource_key, subject_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, empty_state, header, section
from app.console.widgets.resource_form import (
    ResourceForm,
    delete_button,
    in_chosen_namespace,
    new_resource_button,
    ref_of,
)
from engine.core.english import counted
from engine.model.credentials.redaction import HIDDEN

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Secrets",
    ":material/key:",
    1,
    "Settings",
    needs="secret:read",
    keywords="passwords tokens credentials api keys vaults openbao",
    kinds=("secret", "vault"),
)
HOSTS_HELP: Final = (
    "The secret is only sent to these hosts, whatever a job specifies. Leave this empty to allow "
    "any host."
)


def render(console: Console) -> None:
    with header("Secrets", "passwords and tokens that jobs refer to by name"):
        new_resource_button(console, "vault", "New vault")
        new_resource_button(console, "secret", "New secret", _new_form, is_primary=True)
    secrets = {
        ref_of(secret): secret
        for secret in console.client.secrets.list()
        if in_chosen_namespace(console, ref_of(secret))
    }
    if secrets:
        _table(console, [*secrets.values()])
    else:
        empty_state(
            "No secret yet",
            "Store a token or password here, and refer to it as `${secret:NAME}` in "
            "a job's URL, headers, body or credentials.",
            key="secrets",
        )
    if chosen := secrets.get(st.query_params.get("id", "")):
        with section(plain(ref_of(chosen)), key="secret_form"):
            if console.may("secret:update", chosen["namespace"]):
                _edit_form(console, chosen)
            _usage(console, chosen)
    if console.may("secret:create"):
        _inline_secrets(console)
    if console.may("vault:read"):
        _vaults(console)
    if console.may("admin:cluster"):
        confirm_button(
            "Rotate encryption key",
            "rotate_key",
            "All login sessions, including yours, acknowledgement links and callback tokens of "
            "running attempts become invalid.",
            lambda: _rotate_key(console),
            icon=":material/autorenew:",
        )


def _rotate_key(console: Console) -> None:
    console.submit(
        "rotate_key",
        lambda key: console.client.secrets.rotate_encryption_key(idempotency_key=key),
        "The key was rotated",
    )


def _vaults(console: Console) -> None:
    """Show the external vaults, and whether the node can access each."""
    with section("Vaults", "external secret stores that jobs can refer to", key="secrets_vaults"):
        vaults = console.client.vaults.list()
        if vaults:
            with st.spinner("Checking the vaults"):
                checks = console.client.vaults.test()["vaults"]
            error_by_vault = {check["vault"]: check["error"] for check in checks}
            columns: list[Column[types.Vault]] = [
                Column(
                    "Name",
                    lambda row: lines(
                        text(row["name"], Link("resources", {"id": f"vault//{row['name']}"})),
                        row["description"] or row["provider"],
                    ),
                    order=itemgetter("name"),
                ),
                Column(
                    "Namespaces",
                    lambda row: ", ".join(row["namespaces"]).replace("*", "all"),
                    is_minor=True,
                ),
                Column("Allowed hosts", lambda row: ", ".join(row["hosts"]), is_minor=True),
                Column(
                    "Jobs",
                    lambda row: len(row["used_by"]),
                    order=lambda row: len(row["used_by"]),
                    style="number",
                ),
                Column(
                    "Reachable",
                    lambda row: (
                        f"no: {error}" if (error := error_by_vault.get(row["name"])) else "yes"
                    ),
                    style="prose",
                ),
            ]
            table(
                console,
                vaults,
                columns,
                key="vaults_table",
                noun="vault",
                identify=itemgetter("name", "name"),
            )
            st.caption("To use a value from a vault in a job, write:")
            st.code(f"${{secret:{vaults[0]['name']}/PATH#FIELD}}", language=None)
        else:
            st.caption(
                "None yet: HashiCorp Vault, OpenBao, and the secret stores of AWS, "
                "Google, Azure and Kubernetes are supported."
            )


def _inline_secrets(console: Console) -> None:
    """Offer to move secrets that are written directly in jobs into secret resources."""
    inline = console.client.secrets.move({}, dry_run=True)["moved"]
    if not inline:
        return
    jobs = sorted({secret["job"] for secret in inline})
    with section(
        "Credentials in job definitions", counted(len(jobs), "job"), key="secrets_in_text"
    ):
        st.caption(
            f"{counted(len(inline), 'secret')} of {', '.join(map(plain, jobs[:5]))}"
            + (" and others" if len(jobs) > 5 else "")
            + (
                " are written directly in the jobs. If you move them into secrets, they are "
                "encrypted and can be changed here."
            )
        )

        def move() -> None:
            console.submit(
                f"move_secrets_{len(inline)}",
                lambda key: console.client.secrets.move({}, idempotency_key=key),
                "Moved",
            )

        effect = "Each of these jobs gets a new version that refers to its secrets by name."
        confirm_button(
            "Move to secrets", subject_key("move_secrets", inline), effect, move, ":material/key:"
        )


def _table(console: Console, secrets: list[types.Secret]) -> None:
    with section("Stored secrets", counted(len(secrets), "secret"), key="secrets_kept"):
        columns: list[Column[types.Secret]] = [
            Column(
                "Name",
                lambda row: lines(
                    text(ref_of(row), Link("", {"id": ref_of(row)})), row["description"]
                ),
                order=ref_of,
                style="prose",
            ),
            Column("Allowed hosts", lambda row: ", ".join(row.get("hosts", ())), is_minor=True),
            Column(
                "Jobs",
                lambda row: len(row["used_by"]),
                order=lambda row: len(row["used_by"]),
                style="number",
            ),
            Column(
                "Changed",
                lambda row: when(row["updated_at"], console.zone),
                order=itemgetter("updated_at"),
            ),
            Column("By", itemgetter("updated_by"), is_minor=True),
        ]
        table(
            console,
            secrets,
            columns,
            key="secrets_table",
            noun="secret",
            identify=lambda row: (ref_of(row), ref_of(row)),
            current=st.query_params.get("id", ""),
            page_size=20,
            is_main=True,
        )


def _new_form(form: ResourceForm) -> None:
    hosts = {"x-label": "Allowed hosts", "description": HOSTS_HELP}
    form.show({"name": {"x-placeholder": "slack"}, "namespace": {}, "value": {}, "hosts": hosts})
    form.show_remaining()
    st.caption("The value is stored encrypted, and is never shown again.")
    if form.submit_button():
        st.query_params["id"] = ref_of(form.save(form.values()))
        form.close()


def _edit_form(console: Console, secret: types.Secret) -> None:
    # The version is part of the keys, so the typed value is cleared only once it has been saved.
    key = f"secret_{ref_of(secret)}_{secret['version']}"
    with st.form(key, border=False):
        row = st.columns(3)
        value = row[0].text_input(
            "New value",
            type="password",
            autocomplete="new-password",
            placeholder="unchanged",
            key=f"{key}_value",
        )
        description = row[1].text_input("Description", secret["description"], key=f"{key}_about")
        hosts = row[2].text_input(
            "Allowed hosts",
            ", ".join(secret.get("hosts", ())),
            key=f"{key}_hosts",
            placeholder="api.example.com, *.example.com",
            help=HOSTS_HELP,
        )
        submitted = st.form_submit_button(
            "Save", type="primary", icon=":material/check:", key=resource_key("save", secret)
        )
    if submitted:
        document = {
            "name": secret["name"],
            "namespace": secret["namespace"],
            "value": value or HIDDEN,
            "description": description,
            "hosts": hosts.replace(",", " ").split(),
        }
        save_resource(console, "secrets", document, version=secret["version"])


def _usage(console: Console, secret: types.Secret) -> None:
    """Show how to refer to a secret and which jobs use it. Offer deletion if none does."""
    st.caption("To use this secret in a job, write:")
    st.code(f"${{secret:{secret['name']}}}", language=None)
    if secret["used_by"]:
        st.caption("Used by " + " · ".join(plain(name) for name in secret["used_by"][:50]))
    with st.container(horizontal=True, vertical_alignment="center"):
        if not secret["used_by"] and console.may("secret:delete", secret["namespace"]):
            effect = f"The secret **{plain(ref_of(secret))}** will be deleted. No job uses it."
            delete_button(console, "secret", secret, effect)
        console.link("Show versions", "resources", id=f"secret/{ref_of(secret)}")
