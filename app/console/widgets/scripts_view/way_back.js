// A page switch from Python reaches the browser in steps: the parameters under the old page's URL, then the
// sidebar's parameters, and then the new page. The Back button must skip the intermediate steps.
const SETTLES_MS = 2000
const SIDEBAR_PARAMS = ["ns", "zone"]

function pageParams(search) {
  const params = new URLSearchParams(search)
  SIDEBAR_PARAMS.forEach((name) => params.delete(name))
  return params.toString()
}

function skipIntermediateHistory() {
  const push = history.pushState.bind(history)
  let changed = 0 // the time of the last change to the parameters alone
  history.pushState = (state, title, url) => {
    const to = new URL(url, location.href)
    const leaves = to.pathname !== location.pathname
    const isLaterStep =
      pageParams(to.search) === pageParams(location.search) && Date.now() - changed < SETTLES_MS
    if (isLaterStep) history.replaceState(state, title, url)
    else push(state, title, url)
    changed = leaves ? 0 : Date.now()
  }
}
