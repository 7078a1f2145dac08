// A change of the page from Python reaches the browser in steps: first the parameters, still under
// the address of the old page, then those of the sidebar, and then the new page. The way back must
// not stop in between.
const SETTLES_MS = 2000
const SIDEBAR_PARAMS = ["ns", "zone"]

function pageParams(search) {
  const params = new URLSearchParams(search)
  SIDEBAR_PARAMS.forEach((name) => params.delete(name))
  return params.toString()
}

export default function () {
  if (history.pushState.inOneStep) return
  const push = history.pushState.bind(history)
  let changed = 0 // when only the parameters changed last
  history.pushState = (state, title, url) => {
    const to = new URL(url, location.href)
    const leaves = to.pathname !== location.pathname
    const isLaterStep =
      pageParams(to.search) === pageParams(location.search) && Date.now() - changed < SETTLES_MS
    if (isLaterStep) history.replaceState(state, title, url)
    else push(state, title, url)
    changed = leaves ? 0 : Date.now()
  }
  history.pushState.inOneStep = true
}
