// Installs the other scripts of this folder once per tab, and loads bundles before they are needed.
export default function ({ data }) {
  if (window.chronosScripts) return
  window.chronosScripts = true
  skipIntermediateHistory()
  markWaiting()
  keepTheme()
  const whenIdle = window.requestIdleCallback ?? setTimeout
  for (const script of data.preload) {
    whenIdle(() => import(new URL(script, location.origin)))
  }
}
