"""Makes the URL the whole state of a page's filters and tabs, whenever a link is followed.

Streamlit 1.67 remembers the value of a widget that is bound to the URL for the whole session, and
adds it to any later URL that lacks it. A link would then show fewer runs than its figure counted.
"""

from __future__ import annotations

from typing import Final

import streamlit as st
from streamlit.runtime.scriptrunner import get_script_run_ctx

from app.console.page import TAB_PARAM
from app.console.session import SHOWN, SIDEBAR_PARAMS

_IDENTIFYING_PARAMS: Final = ("id", "run", TAB_PARAM)
"""URL parameters that identify which resource, run or tab a page shows."""
_UNBOUND: Final = "_unbound_params"


def follow_url(page: str) -> None:
    """Forget the filters and tabs of the previous page or item. Call it before drawing the page."""
    if not (context := get_script_run_ctx()):
        return
    state = context.session_state._state
    keys = map(state._key_id_mapper.id_key_mapping.get, state._query_param_bound_widget_ids)
    bound = {*filter(None, keys)}
    unbound = {name: value for name, value in st.query_params.items() if name not in bound}
    item = [st.query_params.get(name) for name in _IDENTIFYING_PARAMS]
    page_before, item_before = st.session_state.get(SHOWN, (page, item))
    if (page_before, item_before) != (page, item):
        for key in bound.difference(SIDEBAR_PARAMS):
            st.session_state.pop(key, None)
        if page_before == page:
            # The browser still shows the widgets. It resets them as it does for its Back button.
            context.is_history_navigation = True
    if page_before == page and st.session_state.get(_UNBOUND, unbound) != unbound:
        # The browser adopts a link's parameters only if the page changes. This sends all of them.
        st.query_params.update({})
    st.session_state[SHOWN], st.session_state[_UNBOUND] = (page, item), unbound
