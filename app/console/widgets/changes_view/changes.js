// Notifies its fragment of changes, at most every `data.pace` ms, and not while the tab is hidden or
// the user's input is being handled. Each element has one event stream for its lifetime.
const streams = new WeakMap()
const INPUT_PAUSE_MS = 1000
const RETRY_MS = 100

let lastInput = -Infinity
for (const type of ["pointermove", "pointerdown", "pointerup", "keydown", "popstate"]) {
  addEventListener(type, () => (lastInput = performance.now()), { capture: true })
}

class Stream {
  constructor(url) {
    this.url = url
    this.page = location.pathname
    this.notifiedAt = 0
    this.waiting = null
    this.source = new EventSource(url)
    this.source.onmessage = () => this.schedule()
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
    if (this.isSuspended()) {
      this.waiting = setTimeout(() => this.notify(), RETRY_MS)
      return
    }
    this.waiting = null
    this.notifiedAt = Date.now()
    this.trigger("changed", this.notifiedAt)
  }

  close() {
    clearTimeout(this.waiting)
    document.removeEventListener("visibilitychange", this.shown)
    this.source.close()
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
