"""Console page for secrets and vaults: which jobs use them, and setting their values."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import pandas as pd
import streamlit as st

from app.console.page import Page
from app.console.saving import save_resource
from app.console.session import Console
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, confirm_button, empty_state, header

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
NEW: Final = "new secret"


def render(console: Console) -> None:
    secrets = console.client.secrets.list()
    with header("Secrets", "values that jobs refer to by name, and that are never displayed"):
        pass
    if console.may("secret:create"):
        _inline_secrets(console)
    left, right = st.columns([3, 2])
    if console.may("secret:create"):
        with right:
            _form(console, secrets)
    with left:
        if secrets:
            _table(console, secrets)
        else:
            empty_state(
                "No secret yet",
                "Store a token or password here, and refer to it as `${secret:NAME}` in "
                "a job's URL, headers, body or credentials.",
                key="secrets",
            )
        if console.may("vault:read"):
            _vaults(console)


def _vaults(console: Console) -> None:
    """Show the external vaults, and whether the node can access each."""
    with card("Vaults", "external secret stores that jobs can refer to", key="secrets_vaults"):
        vaults = console.client.vaults.list()
        if vaults:
            with st.spinner("Checking the vaults ..."):
                checks = console.client.vaults.ask()["vaults"]
            error_by_vault = {check["vault"]: check["fault"] for check in checks}
            errors = [error_by_vault.get(vault["name"]) for vault in vaults]
            table = pd.DataFrame(
                {
                    "name": [vault["name"] for vault in vaults],
                    "description": [vault["description"] or vault["provider"] for vault in vaults],
                    "namespaces": [", ".join(vault["namespaces"]) or "all" for vault in vaults],
                    "allowed hosts": [", ".join(vault["hosts"]) for vault in vaults],
                    "jobs": [len(vault["used_by"]) for vault in vaults],
                    "reachable": [f"no: {error}" if error else "yes" for error in errors],
                }
            )
            alt_text = f"{counted(len(vaults), 'vault')}, and whether the node can access each"
            st.dataframe(table, hide_index=True, key="vaults_table", alt=alt_text)
            st.code(f"${{secret:{vaults[0]['name']}/PATH#FIELD}}", language=None)
        else:
            st.caption(
                "None yet: HashiCorp Vault, OpenBao, and the secret stores of AWS, "
                "Google, Azure and Kubernetes are supported."
            )
        if console.may("vault:create"):
            console.link("Add a vault", "resources", new="vault")


def _inline_secrets(console: Console) -> None:
    """Offer to move secrets that are written directly in jobs into secret resources."""
    inline = console.client.secrets.move({}, dry_run=True)["moved"]
    if not inline:
        return
    jobs = sorted({secret["job"] for secret in inline})
    with card("Credentials in job definitions", counted(len(jobs), "job"), key="secrets_in_text"):
        st.caption(
            f"{counted(len(inline), 'secret')} of {', '.join(map(plain, jobs[:5]))}"
            + (" and others" if len(jobs) > 5 else "")
            + (
                " are written directly in the jobs. If you move them into secrets, they are "
                "encrypted and can be changed here."
            )
        )

        def move() -> None:
            done = console.carry_out(
                f"move_secrets_{len(inline)}",
                lambda key: console.client.secrets.move({}, idempotency_key=key),
                "Moved",
            )
            if done is not None:
                st.rerun()

        effect = "Each of these jobs gets a new version that refers to its secrets by name."
        confirm_button("Move to secrets", "move_secrets", effect, move, ":material/key:")


def _table(console: Console, secrets: list[types.Secret]) -> None:
    with card("Stored secrets", counted(len(secrets), "secret"), key="secrets_kept"):
        table = pd.DataFrame(
            {
                "name": [_full_name(secret) for secret in secrets],
                "description": [secret["description"] for secret in secrets],
                "allowed hosts": [", ".join(secret.get("hosts", ())) for secret in secrets],
                "jobs": [len(secret["used_by"]) for secret in secrets],
                "last set": [clock(secret["updated_at"], console.zone) for secret in secrets],
                "by": [secret["updated_by"] for secret in secrets],
            }
        )
        alt_text = f"{counted(len(secrets), 'secret')} and how many jobs use each"
        st.dataframe(table, hide_index=True, key="secrets_table", alt=alt_text)


def _form(console: Console, secrets: list[types.Secret]) -> None:
    by_name = {_full_name(secret): secret for secret in secrets}
    with card("Set a value", key="secret_form"):
        chosen = st.selectbox("Secret", [NEW, *by_name], key="secret_chosen")
        stored = by_name.get(chosen)
        with st.form("secret", clear_on_submit=True, border=False):
            row = st.columns(2)
            name = stored["name"] if stored else row[0].text_input("Name", placeholder="slack")
            namespace = stored["namespace"] if stored else row[1].text_input("Namespace", "default")
            value = st.text_input("Value", type="password", autocomplete="new-password")
            about = st.text_input(
                "Description", stored["description"] if stored else "", key=f"about_{chosen}"
            )
            hosts = st.text_input(
                "Only for these hosts",
                ", ".join(stored.get("hosts", ())) if stored else "",
                key=f"hosts_{chosen}",
                placeholder="api.example.com, *.example.com",
                help=(
                    "The secret is only sent to these hosts, whatever a job specifies. Leave "
                    "this empty to allow any host."
                ),
            )
            submitted = st.form_submit_button("Save", type="primary", icon=":material/check:")
        if submitted:
            fields = _form_fields(value, about, hosts, stored)
            save_resource(console, "secrets", {"name": name, "namespace": namespace} | fields)
        if stored:
            _usage(console, stored)


def _form_fields(
    value: str, about: str, hosts: str, stored: types.Secret | None
) -> dict[str, str | list[str]]:
    """Return a secret's fields from the form. An empty value leaves the stored one unchanged."""
    return {
        "value": value or ("***" if stored else ""),
        "description": about,
        "hosts": hosts.replace(",", " ").split(),
    }


def _usage(console: Console, secret: types.Secret) -> None:
    """Show how to refer to a secret and which jobs use it. Offer deletion if none does."""
    st.code(f"${{secret:{secret['name']}}}", language=None)
    console.link("Show versions", "resources", id=f"secret/{_full_name(secret)}")
    if secret["used_by"]:
        st.caption("In " + " · ".join(plain(name) for name in secret["used_by"][:50]))
        return

    def delete() -> None:
        done = console.carry_out(
            f"delete_secret_{_full_name(secret)}",
            lambda key: console.client.secrets.delete(_full_name(secret), idempotency_key=key),
            "Deleted",
        )
        if done is not None:
            st.rerun()

    effect = f"The secret **{plain(_full_name(secret))}** will be deleted. No job uses it."
    confirm_button("Delete", f"secret_{_full_name(secret)}", effect, delete, ":material/delete:")


def _full_name(secret: types.Secret) -> str:
    return f"{secret['namespace']}/{secret['name']}"
