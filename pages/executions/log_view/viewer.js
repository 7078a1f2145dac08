// Shows a window of a log, and requests another one as the user scrolls, jumps or searches.
// The slider stands for the whole log, because a browser cannot scroll through millions of rows.
const END = 0 // as a line: the end of the log, however much it grows
const TYPING_MS = 300
const RETRY_MS = 2000
const MATCHES_AHEAD = 5000
const viewers = new WeakMap()

class Viewer {
  rows = new Map()
  selected = false
  search = { query: "", lines: [], index: -1 }

  constructor(section) {
    this.section = section
    for (const part of section.querySelectorAll("[data-part]")) this[part.dataset.part] = part
    this.frame.onscroll = () => this.onScroll()
    this.frame.onclick = (event) => this.onClick(event)
    this.frame.onkeydown = (event) => this.onKey(event)
    this.slider.oninput = () => this.goTo(this.slider.value === this.slider.max ? END : Number(this.slider.value), 0)
    this.first.onclick = () => this.goTo(1)
    this.last.onclick = () => this.goTo(END)
    this.previous.onclick = () => this.step(-1)
    this.next.onclick = () => this.step(1)
    this.times.onclick = () => this.keepingPosition(() => (this.times.ariaPressed = section.classList.toggle("timed")))
    this.field.onchange = () => {
      const line = Math.min(Math.round(this.field.value), this.data.count)
      this.field.value = ""
      if (line >= 1) this.select(line, true)
    }
    this.query.oninput = () => {
      clearTimeout(this.typing)
      this.typing = setTimeout(() => this.startSearch(), TYPING_MS)
    }
    this.query.onkeydown = (event) => {
      if (event.key !== "Enter") return
      if (this.query.value === this.search.query) this.step(event.shiftKey ? -1 : 1)
      else this.startSearch()
    }
    // A component has no size until Streamlit has attached it.
    new ResizeObserver(() => this.data && this.settle()).observe(this.frame)
  }

  update(data, send) {
    this.send = send
    if (this.pending && data.handled !== this.pending) return
    const isOutdated = this.isQueued
    Object.assign(this, { data, pending: null, isQueued: false })
    const hasNewTarget = data.target !== this.target && !this.selected
    if (hasNewTarget) {
      this.line = this.target = data.target
      this.jump = { line: data.target, share: 1 / 3 }
    }
    this.keepingPosition(() => this.drawRows())
    this.addMatches(data.found)
    this.settle()
    if (isOutdated || this.searchRequest || (hasNewTarget && data.handled)) this.request()
    clearTimeout(this.retry)
    if (data.retries) this.retry = setTimeout(() => this.section.isConnected && this.request(), RETRY_MS)
  }

  // One request at a time, each with all that is wanted, so that none is lost or piles up.
  request() {
    if (this.pending) return void (this.isQueued = true)
    const { line, target, selected } = this
    this.selected = false
    this.pending = `${Date.now()}-${Math.random()}`
    this.send("request", { id: this.pending, line, target, selected, search: this.searchRequest })
  }

  // Rows that stay in the window stay in the page, and so does a selection of their text.
  drawRows() {
    const { lines, count, zone } = this.data
    const { query } = this.search
    const clock = new Intl.DateTimeFormat("sv", { timeZone: zone, hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3 })
    const rows = new Map()
    for (const line of lines) {
      const old = this.rows.get(line.number)
      rows.set(line.number, old?.line.text === line.text && old.query === query ? old : this.row(line, query, clock))
    }
    for (const [number, row] of this.rows) if (rows.get(number) !== row) row.remove()
    let following = this.frame.firstChild
    for (const row of rows.values()) {
      if (row === following) following = row.nextSibling
      else this.frame.insertBefore(row, following)
    }
    this.rows = rows
    this.section.style.setProperty("--digits", String(count).length)
    this.section.classList.toggle("windowed", lines.length < count)
  }

  row(line, query, clock) {
    return element(
      "div",
      { className: `row ${line.stream}`, line, query },
      element("a", { className: "number", href: lineUrl(this.data, line.number), tabIndex: -1 }, line.number),
      element("time", { title: line.at }, clock.format(new Date(line.at)).replace(",", ".")),
      textCell(line, query),
    )
  }

  // Returns the number of the line at a distance in pixels from the top of the view.
  lineAt(distance) {
    const rows = [...this.rows.values()]
    const top = this.frame.scrollTop + distance
    return (rows.find((row) => row.offsetTop + row.offsetHeight > top) ?? rows.at(-1))?.line.number
  }

  keepingPosition(change) {
    const line = this.lineAt(0)
    const distance = this.rows.get(line)?.offsetTop - this.frame.scrollTop
    change()
    if (this.rows.has(line)) this.scroll(this.rows.get(line).offsetTop - distance)
  }

  scroll(top) {
    if (Math.abs(this.frame.scrollTop - top) >= 1) this.frame.scrollTop = top
    this.scrolledTo = this.frame.scrollTop
  }

  // Completes a jump whose line has arrived, or stays at the end.
  settle() {
    const { frame, jump, data } = this
    const row = jump && this.rows.get(Math.min(jump.line, data.count) || data.count)
    if (row && frame.clientHeight) {
      this.scroll(row.offsetTop - jump.share * frame.clientHeight)
      this.jump = null
    }
    if (this.line === END && this.rows.has(data.count)) this.scroll(frame.scrollHeight)
    this.drawState()
  }

  drawState() {
    const { count, is_running } = this.data
    const { query, lines, index, next } = this.search
    for (const [number, row] of this.rows) {
      row.classList.toggle("target", number === this.target)
      row.classList.toggle("match", number === lines[index])
    }
    const total = `${formatted(lines.length)}${next <= count ? "+" : ""}`
    const none = next <= count ? `Searching, ${Math.floor((100 * next) / count)}%` : "No matches"
    this.found.textContent = !query ? "" : lines.length ? `${formatted(index + 1)} of ${total}` : none
    this.previous.disabled = this.next.disabled = !lines.length
    this.total.textContent = `of ${formatted(count)}`
    this.last.textContent = !is_running ? "End" : this.line === END ? "Following" : "Follow"
    this.last.classList.toggle("on", is_running && this.line === END)
    this.frame.ariaBusy = Boolean(this.jump)
    this.slider.max = count
    if (this.jump) return
    this.slider.value = this.line === END ? count : this.lineAt(0)
    this.field.placeholder = this.lineAt(0) ?? ""
  }

  goTo(line, share = 1 / 3) {
    this.jump = { line, share }
    this.line = line
    this.settle()
    this.request()
  }

  // Puts a line into the URL.
  select(line, jumps) {
    Object.assign(this, { target: line, selected: true })
    if (jumps) return this.goTo(line)
    this.line = this.lineAt(0)
    this.drawState()
    this.request()
  }

  onScroll() {
    const { frame, data } = this
    if (frame.scrollTop === this.scrolledTo || this.jump || !data.lines.length) return
    this.scrolledTo = null
    const [first, last] = [data.lines[0].number, data.lines.at(-1).number]
    const [top, bottom] = [this.lineAt(0), this.lineAt(frame.clientHeight)]
    const isAtEnd = last === data.count && frame.scrollHeight - frame.scrollTop - frame.clientHeight < 4
    const middle = Math.min(this.line || last, last)
    const isNearEdge = (first > 1 && top < (first + middle) / 2) || (last < data.count && bottom > (middle + last) / 2)
    if (isAtEnd !== (this.line === END) || (isNearEdge && !isAtEnd)) {
      this.line = isAtEnd ? END : top
      if (data.is_running || data.lines.length < data.count) this.request()
    }
    this.drawState()
  }

  onClick(event) {
    if (!event.target.matches(".number") || !isPlainClick(event)) return
    event.preventDefault()
    this.select(event.target.parentElement.line.number, false)
  }

  onKey(event) {
    const actions = { Home: () => this.goTo(1), End: () => this.goTo(END), "/": () => this.query.select() }
    const action = actions[event.key === "f" && (event.ctrlKey || event.metaKey) ? "/" : event.key]
    if (!action) return
    event.preventDefault()
    event.stopPropagation()
    action()
  }

  onLink = ({ detail }) => {
    this.section.scrollIntoView({ block: "nearest" })
    // Another line arrives through the URL.
    if (detail.attempt === this.data.attempt && detail.number === this.target) this.goTo(this.target)
  }

  startSearch() {
    if (this.query.value === this.search.query) return
    this.search = { query: this.query.value, lines: [], index: -1, next: 1 }
    this.keepingPosition(() => this.drawRows())
    this.drawState()
    if (this.searchRequest) this.request()
  }

  // The part of the log that is to be searched next, if any.
  get searchRequest() {
    const { query, lines, index, next } = this.search
    const isWanted = query && next <= this.data.count && lines.length - index <= MATCHES_AHEAD / 2
    return isWanted ? { query, start: next, limit: MATCHES_AHEAD } : null
  }

  addMatches(found) {
    const { search } = this
    if (found?.query !== search.query || found.start !== search.next) return
    search.lines.push(...found.lines)
    search.next = found.next
    if (search.index < 0) this.step(1)
  }

  step(direction) {
    const { lines, index, next } = this.search
    const wraps = next > this.data.count
    const wanted = wraps ? (index + direction + lines.length) % lines.length : index + direction
    if (!lines[wanted]) return
    this.search.index = wanted
    this.goTo(lines[wanted])
  }
}

export default function ({ data, parentElement, setStateValue }) {
  const section = parentElement.querySelector("section")
  if (!viewers.has(section)) viewers.set(section, new Viewer(section))
  const viewer = viewers.get(section)
  viewer.update(data, setStateValue)
  addEventListener(LINE_LINK_EVENT, viewer.onLink)
  return () => removeEventListener(LINE_LINK_EVENT, viewer.onLink)
}
