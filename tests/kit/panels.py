"""Reads and operates the console's panels in page tests, as the browser's component does."""

import json


def _walk(content):
    if not isinstance(content, str):
        yield content
        for child in content[2:]:
            yield from _walk(child)


def _text(content):
    if isinstance(content, str):
        return content
    return " ".join(" ".join(map(_text, content[2:])).split())


def _elements(app):
    """Yield the key of each panel of a page, with each of its elements."""
    for drawn in app.get("bidi_component"):
        if drawn.proto.component_name == "chronos_panel":
            key = drawn.proto.id.split("-", 2)[2]
            for element in _walk(["div", {"class": "panel"}, *json.loads(drawn.proto.json)]):
                yield key, element


def panel_texts(app, look="panel"):
    """Return the text of each element with a class, such as "item", "tile" or "answer"."""
    elements = (element for _, element in _elements(app))
    return [_text(element) for element in elements if look in element[1].get("class", "").split()]


def panel_links(app):
    """Return the text, page and parameters of each link."""
    links = ((element, element[1].get("link")) for _, element in _elements(app))
    return [(_text(element), link["page"], link["params"]) for element, link in links if link]


def panel_params(app, label):
    """Return the URL parameters of each link with a text, in the order of the page."""
    return [params for text, _, params in panel_links(app) if text == label]


def panel_buttons(app):
    """Return the label, panel and event of each button."""
    return [(_text(e), key, e[1]["event"]) for key, e in _elements(app) if "event" in e[1]]


def press_in_panel(app, label, index=0):
    """Press one of the buttons with a label, by default the first."""
    _, key, event = [button for button in panel_buttons(app) if button[0] == label][index]
    app.session_state[f"_{key}_event"] = event
    return app.run(timeout=90)
