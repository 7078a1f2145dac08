// Streamlit stores the chosen theme under the path at which the tab was loaded. A reload of another
// page would lose it.
function keepTheme() {
  const keyOf = (path) => `stActiveTheme-${path}-v2`
  const loaded = keyOf(new URL(performance.getEntriesByType("navigation")[0].name).pathname)
  addEventListener("pagehide", () => {
    const theme = localStorage.getItem(loaded)
    if (theme) for (const path of ["/", location.pathname]) localStorage.setItem(keyOf(path), theme)
  })
}
