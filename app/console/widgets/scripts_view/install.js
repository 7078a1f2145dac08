// Installs the other scripts of this folder once per tab, and loads bundles before they are needed.
export default function ({ data }) {
  if (window.chronosScripts) return
  window.chronosScripts = true
  skipIntermediateHistory()
  followSamePageLinks()
  markWaiting()
  keepTheme()
  for (const href of data.preload) {
    document.head.append(Object.assign(document.createElement("link"), { rel: "modulepreload", href }))
    whenIdle(() => import(new URL(href, location.origin)))
  }
}

function whenIdle(callback) {
  const schedule = window.requestIdleCallback ?? setTimeout
  schedule(callback)
}
