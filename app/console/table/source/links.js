// Links to the console's pages. They are real links, and a plain click opens them without a reload.
const SIDEBAR_PARAMS = ["ns", "zone"]

export function urlOf({ page, params }) {
  const here = new URL(location.href)
  const url = new URL(page || here, here)
  for (const name of SIDEBAR_PARAMS) {
    if (here.searchParams.has(name)) url.searchParams.set(name, here.searchParams.get(name))
  }
  for (const [name, value] of Object.entries(params)) {
    if (value) url.searchParams.set(name, value)
    else url.searchParams.delete(name)
  }
  return url.href
}

export function follow(event, link) {
  if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return
  event.preventDefault()
  history.pushState({}, "", urlOf(link))
  dispatchEvent(new PopStateEvent("popstate"))
}
