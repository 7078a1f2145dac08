// Notifies its fragment of changes, at most every `data.pace` ms, and not while the tab is hidden or
// the user's input is being handled. Elements with the same URL share a connection, because browsers allow few.
const connections = new Map()
const streams = new WeakMap()
const INPUT_PAUSE_MS = 1000
const RETRY_MS = 100
// Of the fragments that are notified together, Streamlit reruns only the last.
const NOTIFY_GAP_MS = 300

let lastNotified = -Infinity
let lastInput = -Infinity
for (const type of ["pointermove", "pointerdown", "pointerup", "keydown", "popstate"]) {
  addEventListener(type, () => (lastInput = performance.now()), { capture: true })
}

function connect(url) {
  const source = new EventSource(url)
  const listeners = new Set()
  source.onmessage = () => listeners.forEach((stream) => stream.schedule())
  return { source, listeners }
}

class Stream {
  constructor(url) {
    this.url = url
    this.page = location.pathname
    this.notifiedAt = 0
    this.waiting = null
    if (!connections.has(url)) connections.set(url, connect(url))
    this.connection = connections.get(url)
    this.connection.listeners.add(this)
    this.shown = () => !document.hidden && this.missed && this.schedule()
    document.addEventListener("visibilitychange", this.shown)
  }

  schedule() {
    this.missed = document.hidden
    if (this.missed || this.waiting) return
    const rest = Math.max(0, this.pace - (Date.now() - this.notifiedAt))
    this.waiting = setTimeout(() => this.notify(), rest)
  }

  // A refresh at such a moment would send the previous page and URL, or close a dialog, and so undo the input.
  isSuspended() {
    return (
      performance.now() - lastInput < INPUT_PAUSE_MS ||
      location.pathname !== this.page ||
      document.querySelector("[role=dialog]") !== null ||
      document.querySelector("[data-test-script-state=running]") !== null
    )
  }

  notify() {
    if (this.isSuspended() || performance.now() - lastNotified < NOTIFY_GAP_MS) {
      this.waiting = setTimeout(() => this.notify(), RETRY_MS)
      return
    }
    this.waiting = null
    lastNotified = performance.now()
    this.notifiedAt = Date.now()
    this.trigger("changed", this.notifiedAt)
  }

  close() {
    clearTimeout(this.waiting)
    document.removeEventListener("visibilitychange", this.shown)
    const { source, listeners } = this.connection
    if (listeners.delete(this) && !listeners.size) {
      source.close()
      connections.delete(this.url)
    }
  }
}

export default function ({ data, parentElement, setTriggerValue }) {
  let stream = streams.get(parentElement)
  if (stream?.url !== data.url) {
    stream?.close()
    stream = new Stream(data.url)
    streams.set(parentElement, stream)
  }
  stream.pace = data.pace
  stream.trigger = setTriggerValue
  return () => {
    streams.get(parentElement)?.close()
    streams.delete(parentElement)
  }
}
