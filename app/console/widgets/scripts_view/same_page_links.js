// Streamlit adds the open tab and the filters to a link that stays on the page, although they belong to the
// previous item. Such a link is therefore followed through the browser's history, like those in tables.
function followSamePageLinks() {
  const follow = (event) => {
    const link = event.target.closest?.("a[data-testid=stPageLink-NavLink]")
    if (!link || link.target) return
    const here = new URL(location.href)
    const url = new URL(`./${link.getAttribute("href")}`, here) // the default page's path is empty
    if (url.pathname !== here.pathname) return
    for (const name of SIDEBAR_PARAMS) {
      if (here.searchParams.has(name) && !url.searchParams.has(name)) {
        url.searchParams.set(name, here.searchParams.get(name))
      }
    }
    event.preventDefault()
    event.stopPropagation()
    if (url.href !== here.href) history.pushState({}, "", url)
    dispatchEvent(new PopStateEvent("popstate"))
  }
  addEventListener("click", follow, { capture: true })
}
