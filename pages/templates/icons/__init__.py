"""The icons of templates.

`brands.json` has logos from the npm package simple-icons 16.41.0 (CC0, see `LICENSE.txt`), by the
first word of a built-in template's name. The logos are trademarks of their owners.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Final

from app.console.panel import Element, element

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_BRANDS: Final = json.loads((Path(__file__).parent / "brands.json").read_text(encoding="utf-8"))


def template_icon(template: types.TemplateCard) -> Element:
    """Return the logo of a built-in template's product, or else the template's own symbol."""
    brand = _BRANDS.get(template["name"].partition("-")[0]) if template["built_in"] else None
    if brand is None:
        return element("span.icon", template["icon"], aria_hidden="true")
    logo = element("svg", element("path", d=brand["path"]), viewBox="0 0 24 24")
    return element("span.icon", logo, aria_hidden="true", style=f"--brand:{brand['color']}")
