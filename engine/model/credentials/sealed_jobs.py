"""The stored form of the credentials that are written into a job.

Each one is replaced with a random placeholder, and `JobSpec.sealed` has its ciphertext under that
name. A placeholder is redacted like the credential, and no document shows or sets `sealed`, so a
placeholder means nothing in any other job.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from secrets import token_hex
from typing import Final
from urllib.parse import unquote

from msgspec import structs

from engine.core.errors import ChronosError, NotReady
from engine.model.credentials.command_passwords import (
    hide_passwords,
    passwords_in_command,
    written_into,
)
from engine.model.credentials.recognition import (
    generated_words,
    is_credential,
    is_literal,
    is_random_key,
)
from engine.model.credentials.redaction import Change, is_sensitive, map_url_secrets
from engine.model.credentials.references import REFERENCE, SECRETS
from engine.model.expressions.expression import EXPRESSION
from engine.model.jobs.hidden_commands import map_commands, may_be_ordinary_data
from engine.model.jobs.job import JobSpec, Webhook
from engine.model.runs.inputs import MARK
from engine.model.runs.sealed import Cipher, Undecryptable

LABEL: Final = "a job's credential"
_PREFIX: Final = "sealed0"
"""With its digit, a placeholder always looks generated, as a token in a command must."""
_SAMPLE: Final = _PREFIX + "a1" * 16
_URL_LOGIN: Final = "user"
"""The name that `map_url_secrets` gives to the text before a URL's `@`."""
_MASKED_EXPRESSION: Final = re.compile(r"\$\{\{(\d+)\}\}")


def plain_credentials(spec: JobSpec) -> list[str]:
    """Return the credentials of a spec that are not sealed.

    >>> url = "https://h/?key=abc&token=${secret:a}&sig=${{ inputs.sig }}"
    >>> plain_credentials(JobSpec(name="a", schedule="@daily", webhook=Webhook(url=url)))
    ['abc']
    """
    return [text for _, text in _credentials(spec) if text not in spec.sealed]


def sealed_spec(spec: JobSpec, cipher: Cipher) -> JobSpec:
    """Return a spec with all its credentials sealed. The cipher must be ready."""
    placeholders = {text: _PREFIX + token_hex(16) for text in plain_credentials(spec)}
    if not placeholders:
        return spec
    sealed = {name: cipher.seal(text, LABEL) for text, name in placeholders.items()}
    return structs.replace(_replaced(spec, placeholders), sealed=spec.sealed | sealed)


def opened_spec(spec: JobSpec, cipher: Cipher | None) -> JobSpec:
    """Return a spec as its user wrote it. What this node cannot decrypt stays sealed."""
    if not spec.sealed:
        return spec
    texts = _decrypted(spec, cipher)
    unreadable = {name: text for name, text in spec.sealed.items() if name not in texts}
    return structs.replace(_replaced(spec, texts), sealed=unreadable)


def spec_to_send(spec: JobSpec, cipher: Cipher | None) -> tuple[JobSpec, list[str]]:
    """Return a spec with its real credentials, and the texts to redact if its target echoes them.

    Raises:
        Undecryptable: this node lacks the key.
    """
    if not spec.sealed or cipher is None:
        return spec, []
    try:
        texts = {name: cipher.open(text, LABEL) for name, text in spec.sealed.items()}
    except ChronosError as error:
        raise Undecryptable(str(error)) from None
    opened = structs.replace(_replaced(spec, texts), sealed={})
    return opened, texts_to_redact(opened)


def texts_to_redact(opened: JobSpec) -> list[str]:
    """Return the parts of a request's credentials to redact if its target echoes them."""
    parts = (part for name, text in _credentials(opened) for part in _secret_parts(name, text))
    return [part for part in dict.fromkeys(parts) if not may_be_ordinary_data(part)]


def with_stored_seals(spec: JobSpec, stored: JobSpec, cipher: Cipher | None) -> JobSpec:
    """Seal the credentials that an edit keeps exactly as they are stored, so that they are equal.

    Raises:
        NotReady: the edit keeps a credential that this node cannot decrypt.
    """
    if not stored.sealed:
        return spec
    texts, written = _decrypted(stored, cipher), {text for _, text in _credentials(spec)}
    if written & (stored.sealed.keys() - texts.keys()):
        raise NotReady(
            "this node lacks the encryption key for the job's credentials: try again, or write "
            "them in place of ***"
        )
    kept = {text: name for name, text in texts.items() if text in written}
    sealed = {name: stored.sealed[name] for name in kept.values()}
    return structs.replace(_replaced(spec, kept), sealed=sealed)


def _decrypted(spec: JobSpec, cipher: Cipher | None) -> dict[str, str]:
    """Return the credentials that this node can decrypt, by placeholder."""
    texts = {}
    for name, ciphertext in spec.sealed.items():
        with suppress(ChronosError):
            if cipher is not None:
                texts[name] = cipher.open(ciphertext, LABEL)
    return texts


def _secret_parts(name: str, text: str) -> Iterator[str]:
    """Yield the secret parts of a credential. A value such as `?key=2027.csv` has none."""
    if name == _URL_LOGIN:
        user, _, password = text.partition(":")
        yield from (password or user, unquote(password or user))
    elif is_credential(name, text) or is_random_key(name, text):
        token = text.rpartition(" ")[2]  # after a scheme such as `Bearer`
        yield from (text, token, unquote(token), *generated_words(text))


def _credentials(spec: JobSpec) -> list[tuple[str, str]]:
    """Return the name and text of each credential or placeholder."""
    found: list[tuple[str, str]] = []

    def collect(name: str, text: str) -> str:
        found.append((name, text))
        return text

    _map_credentials(spec, collect)
    return found


def _replaced(spec: JobSpec, replacements: Mapping[str, str]) -> JobSpec:
    return _map_credentials(spec, lambda _, text: replacements.get(text, text))


def _map_credentials(spec: JobSpec, change: Change) -> JobSpec:
    webhook = _map_webhook(spec.webhook, change)
    if webhook is not spec.webhook:
        spec = structs.replace(spec, webhook=webhook)
    spec = _with_commands(spec, change)
    if spec.steps:  # a step's request cannot have a credential
        steps = {name: _with_commands(step, change) for name, step in spec.steps.items()}
        spec = structs.replace(spec, steps=steps)
    if values := spec.template_secrets:
        values = {
            name: change("", text) if is_literal(text) else text for name, text in values.items()
        }
        spec = structs.replace(spec, template_secrets=values)
    return spec


def _with_commands(spec: JobSpec, change: Change) -> JobSpec:
    if (target := spec.target) is None:
        return spec
    options = map_commands(
        target.protocol, target.options, lambda _, command: _map_command(command, change)
    )
    if options == target.options:
        return spec
    return structs.replace(spec, target=structs.replace(target, options=options))


def _is_fixed(text: str) -> bool:
    """Return whether a text has no expression or reference, which checks and runs must see."""
    return is_literal(text) and MARK not in text and not REFERENCE.search(text)


def _map_command(command: str, change: Change) -> str:
    passwords = [each for each in passwords_in_command(command) if _is_fixed(each.value)]
    if not passwords:
        return command
    sample = written_into(command, [each._replace(value=_SAMPLE) for each in passwords])
    if hide_passwords(sample) != hide_passwords(command):  # it could not be opened again
        return command
    return written_into(
        command, [each._replace(value=change("", each.value)) for each in passwords]
    )


def _map_webhook(webhook: Webhook, change: Change) -> Webhook:
    auth, url = webhook.auth, webhook.url
    if not (auth or "=" in url or "@" in url or any(map(is_sensitive, webhook.headers))):
        return webhook

    def change_literal(name: str, text: str) -> str:
        return change(name, text) if _is_fixed(text) else text

    if auth:
        auth = structs.replace(
            auth, **{name: change_literal(name, getattr(auth, name)) for name in SECRETS}
        )
    headers = {
        name: change_literal(name, text) if is_sensitive(name) else text
        for name, text in webhook.headers.items()
    }
    url = _around_expressions(url, lambda masked: map_url_secrets(masked, change_literal))
    return structs.replace(webhook, url=url, headers=headers, auth=auth)


def _around_expressions(url: str, change: Callable[[str], str]) -> str:
    """Change a URL without its expressions, whose `&`, `=` and `@` are not the URL's own."""
    expressions: list[str] = []

    def mask(match: re.Match[str]) -> str:
        expressions.append(match[0])
        return f"{MARK}{len(expressions) - 1}}}}}"

    changed = change(EXPRESSION.sub(mask, url))
    return _MASKED_EXPRESSION.sub(lambda match: expressions[int(match[1])], changed)
