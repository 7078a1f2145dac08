// Marks the page while it runs because of the user's input, so that style.css can dim outdated
// charts. A page that refreshes by itself is not marked.
const REACTION_MS = 1500

function markWaiting() {
  const app = document.querySelector(".stApp")
  let inputAt = -Infinity
  for (const name of ["click", "keyup", "pointerup"]) {
    addEventListener(name, () => (inputAt = performance.now()), true)
  }
  new MutationObserver(() => {
    const isRunning = app.dataset.testScriptState !== "notRunning"
    const isCaused = "waiting" in app.dataset || performance.now() - inputAt < REACTION_MS
    app.toggleAttribute("data-waiting", isRunning && isCaused)
  }).observe(app, { attributeFilter: ["data-test-script-state"] })
}
