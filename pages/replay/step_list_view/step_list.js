// The steps of a replay session. A move is shown at once, before the server has confirmed it.
const PLAY_MS = 700
const KEYS = { ArrowLeft: "back", ArrowRight: "forward", Home: "first", End: "continue", b: "breakpoint", p: "play" }
const KEYS_IN_LIST = { ...KEYS, ArrowUp: "back", ArrowDown: "forward" }
const HAS_OWN_KEYS =
  "input,textarea,select,pre,dialog,[contenteditable],[role=dialog],[role=menu],[role=radiogroup],[role=tablist]"
const lists = new WeakMap()

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties)
  made.append(...children)
  return made
}

const isBreakpointAt = (text, number) => Number(/^\s*(?:step\s+)?(\d+)\s*$/.exec(text)?.[1]) === number

function row(step) {
  const name = step.name ?? step.kind // nodes of earlier releases do not name steps
  const parts = { number: step.number, name, summary: step.summary ?? "", time: step.time }
  const spans = Object.entries(parts).map(([className, text]) => element("span", { className }, `${text} `))
  return element(
    "li",
    { className: `${step.kind} ${step.failed ? "failed" : ""}`, step },
    element("button", { className: "breakpoint", ariaLabel: `Breakpoint at step ${step.number}`, title: "Breakpoint (B)" }),
    element("button", { className: "step", title: `Step ${step.number}. ${parts.summary}` }, ...spans),
  )
}

function attempts(steps) {
  const numbers = [...new Set(steps.map((step) => step.attempt))]
  return numbers.flatMap((number) => [
    numbers.at(-1) > 1 ? element("p", { className: "attempt" }, `Attempt ${number}`) : "",
    element("ol", {}, ...steps.filter((step) => step.attempt === number).map(row)),
  ])
}

class StepList {
  constructor(root) {
    this.root = root
    this.frame = root.querySelector(".steps")
    this.field = root.querySelector("input")
    this.field.addEventListener("change", () => this.goTo(Math.round(this.field.value) || this.state.step))
    root.querySelector("section").addEventListener("click", (event) => this.onClick(event))
  }

  // The step and the breakpoints that were last requested, or else those that the server sent.
  get state() {
    return this.pending ?? this.data
  }

  update(data, send) {
    const drawn = JSON.stringify(data.steps.map((step) => ({ ...step, breakpoints: null })))
    const hadFocus = this.frame.contains(this.root.activeElement)
    const isRedrawn = drawn !== this.drawn
    if (isRedrawn) this.frame.replaceChildren(...attempts(data.steps))
    if (data.handled?.id === this.pending?.id) this.pending = null
    Object.assign(this, { data, send, drawn })
    if (isRedrawn) this.shownStep = null
    this.draw(hadFocus)
  }

  draw(hasFocus = this.frame.contains(this.root.activeElement)) {
    const { step, breakpoints } = this.state
    const { steps, total } = this.data
    this.frame.querySelectorAll("li").forEach((item, index) => {
      const [marker, button] = item.children
      const { number, breakpoints: stops = [] } = steps[index]
      marker.ariaPressed = breakpoints.some((text) => isBreakpointAt(text, number))
      marker.classList.toggle("matches", stops.some((text) => breakpoints.includes(text)))
      marker.tabIndex = button.tabIndex = number === step ? 0 : -1
      button.ariaCurrent = number === step ? "step" : null
    })
    for (const button of this.root.querySelectorAll("[data-action]")) {
      button.ariaDisabled = step === (button.dataset.action === "back" ? 1 : total)
    }
    this.root.querySelector("[data-action=play]").textContent = this.timer ? "Pause" : "Play"
    this.root.querySelector(".total").textContent = `of ${total.toLocaleString("en")}`
    this.root.querySelector("section").style.setProperty("--digits", String(total).length)
    if (step !== this.shownStep) this.reveal(step, hasFocus)
  }

  // Scrolls only the list, so that the details stay where the user is reading them.
  reveal(step, hasFocus) {
    this.shownStep = this.field.value = step
    const button = this.frame.querySelector("[aria-current]")
    if (!button) return
    if (hasFocus) button.focus({ preventScroll: true })
    requestAnimationFrame(() => {
      const { offsetTop: top, offsetHeight: height } = button
      const lowest = top + 3 * height - this.frame.clientHeight
      this.frame.scrollTop = Math.min(Math.max(this.frame.scrollTop, lowest), top - height)
    })
  }

  request(changes) {
    const { step, breakpoints } = this.state
    this.pending = { id: `${Date.now()}-${Math.random()}`, step, breakpoints, continues: false, ...changes }
    this.send("request", this.pending)
    this.draw()
  }

  goTo(step) {
    this.pause()
    this.request({ step: Math.min(Math.max(step, 1), this.data.total) })
  }

  toggleBreakpoint(number) {
    const { breakpoints } = this.state
    const others = breakpoints.filter((text) => !isBreakpointAt(text, number))
    this.request({ breakpoints: others.length < breakpoints.length ? others : [...others, String(number)] })
  }

  pause() {
    this.timer = clearInterval(this.timer)
  }

  tick() {
    if (!this.frame.isConnected) return this.pause()
    if (this.pending) return
    const step = Math.min(this.data.step + 1, this.data.total)
    const stops = this.data.steps.find(({ number }) => number === step)?.breakpoints
    if (stops?.length || step === this.data.total) this.pause()
    this.request({ step })
  }

  perform(action) {
    const { step } = this.state
    if (action === "back") this.goTo(step - 1)
    else if (action === "forward") this.goTo(step + 1)
    else if (action === "first") this.goTo(1)
    else if (action === "breakpoint") this.toggleBreakpoint(step)
    else if (action === "continue") {
      this.pause()
      this.request({ continues: true })
    } else {
      if (this.timer) this.pause()
      else this.timer = setInterval(() => this.tick(), PLAY_MS)
      this.draw()
    }
  }

  onClick({ target }) {
    const button = target.closest("button")
    if (!button || button.ariaDisabled === "true") return
    if (button.dataset.action) this.perform(button.dataset.action)
    else if (button.matches(".step")) this.goTo(button.parentElement.step.number)
    else this.toggleBreakpoint(button.parentElement.step.number)
  }

  onKey = (event) => {
    const [target] = event.composedPath()
    const keys = this.frame.contains(target) ? KEYS_IN_LIST : KEYS
    const action = keys[event.key] ?? keys[event.key.toLowerCase()]
    const isModified = event.ctrlKey || event.metaKey || event.altKey
    if (!action || isModified || !this.frame.isConnected || target.closest?.(HAS_OWN_KEYS)) return
    event.preventDefault()
    this.perform(action)
  }
}

export default function ({ data, parentElement, setStateValue }) {
  const frame = parentElement.querySelector(".steps")
  if (!lists.has(frame)) lists.set(frame, new StepList(parentElement))
  const list = lists.get(frame)
  list.update(data, setStateValue)
  document.addEventListener("keydown", list.onKey)
  return () => document.removeEventListener("keydown", list.onKey)
}
