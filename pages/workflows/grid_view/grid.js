// A table of a workflow's steps by its runs. Each status has a symbol as well as a colour.
const SYMBOLS = {
  success: "M4 8.5l3 3 5-6.5",
  failed: "M4.5 4.5l7 7M11.5 4.5l-7 7",
  running: "M5.5 4v8l6.5-4z",
  waiting: "M6 4v8M10 4v8",
  reused: "M4 6h8M4 10h8",
  skipped: "M4 4.5L7.5 8 4 11.5M8.5 4.5L12 8l-3.5 3.5",
  cancelled: "M5 5h6v6H5z",
  unknown: "M5.8 6a2.2 2.2 0 1 1 3.2 2c-.7.4-1 .8-1 1.5M8 12.2v.1",
  pending: "M4 8h.1M8 8h.1M12 8h.1",
}
const RUNS_PER_TIME = 4
const MOVES = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0] }
const views = new WeakMap()

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties)
  made.append(...children)
  return made
}

function square(status, colors) {
  const made = element("span", { className: `square ${status}` })
  made.style.setProperty("--color", colors[status])
  const path = SYMBOLS[status] ?? SYMBOLS.pending
  made.innerHTML = `<svg viewBox="0 0 16 16" aria-hidden="true"><path d="${path}"/></svg>`
  return made
}

function link(cell, ...children) {
  const href = `${cell.page}?${new URLSearchParams(cell.params)}`
  const properties = { href, title: cell.label, ariaLabel: cell.label, tabIndex: -1, cell }
  return element("a", properties, ...children)
}

function runHeader(run, colors) {
  const bar = element("span", { className: "bar" })
  bar.style.setProperty("--color", colors[run.status])
  bar.style.setProperty("--height", run.height)
  return element("th", { scope: "col" }, link(run, bar, square(run.status, colors)))
}

function table({ columns, rows, colors }) {
  const times = columns.map((run, index) =>
    element("td", {}, index % RUNS_PER_TIME ? "" : element("span", {}, run.time)),
  )
  const head = element(
    "thead",
    {},
    element("tr", { className: "times", ariaHidden: "true" }, element("td", {}), ...times),
    element(
      "tr",
      {},
      element("th", { scope: "col" }, "Whole run"),
      ...columns.map((run) => runHeader(run, colors)),
    ),
  )
  const steps = rows.map(({ name, cells }) =>
    element(
      "tr",
      {},
      element("th", { scope: "row", title: name }, name),
      ...cells.map((cell) => element("td", {}, cell ? link(cell, square(cell.status, colors)) : "")),
    ),
  )
  return element("table", { ariaLabel: "Steps by runs" }, head, element("tbody", {}, ...steps))
}

function legend({ columns, rows, colors }) {
  const cells = [...columns, ...rows.flatMap((row) => row.cells)]
  const used = new Set(cells.map((cell) => cell?.status))
  return Object.keys(SYMBOLS)
    .filter((status) => used.has(status))
    .map((status) => element("li", {}, square(status, colors), status))
}

const positionOf = (anchor) => [anchor.closest("tr").rowIndex, anchor.parentElement.cellIndex]
const cellAt = (frame, [row, column]) => frame.firstChild.rows[row]?.cells[column]

// The grid is a single tab stop, and the arrow keys move within it.
function setTabStop(frame, anchor) {
  frame.querySelector("a[tabindex='0']")?.setAttribute("tabindex", "-1")
  anchor.tabIndex = 0
}

function listen(frame, view) {
  frame.addEventListener("click", (event) => {
    const cell = event.target.closest("a")?.cell
    if (!cell || event.ctrlKey || event.metaKey || event.shiftKey) return
    event.preventDefault()
    clearTimeout(view.timer)
    view.send("go", { page: cell.page, params: cell.params })
  })
  frame.addEventListener("focusin", ({ target }) => target.cell && setTabStop(frame, target))
  frame.addEventListener("keydown", (event) => {
    const move = MOVES[event.key]
    if (!move || !event.target.cell || event.altKey) return
    event.preventDefault()
    let position = positionOf(event.target)
    let cell
    do {
      position = position.map((value, axis) => value + move[axis])
      cell = cellAt(frame, position)
    } while (cell && !cell.querySelector("a"))
    cell?.querySelector("a").focus()
  })
}

function draw(root, frame, data) {
  const focused = root.activeElement?.cell && positionOf(root.activeElement)
  const fromEnd = frame.scrollWidth - frame.clientWidth - frame.scrollLeft
  frame.replaceChildren(table(data))
  root.querySelector(".legend").replaceChildren(...legend(data))
  frame.scrollLeft = frame.scrollWidth - frame.clientWidth - fromEnd
  setTabStop(frame, frame.querySelector("thead th:last-child a"))
  if (focused) cellAt(frame, focused)?.querySelector("a")?.focus({ preventScroll: true })
}

function poll(view, ms) {
  clearTimeout(view.timer)
  if (!ms) return
  view.timer = setTimeout(() => {
    if (!document.hidden) view.send("poll", Date.now())
    poll(view, ms)
  }, ms)
}

export default function ({ data, parentElement, setTriggerValue }) {
  const frame = parentElement.querySelector(".frame")
  let view = views.get(frame)
  if (!view) {
    views.set(frame, (view = {}))
    listen(frame, view)
  }
  view.send = setTriggerValue
  const drawn = JSON.stringify(data)
  if (drawn !== view.drawn) draw(parentElement, frame, data)
  view.drawn = drawn
  poll(view, data.poll_ms)
  return () => clearTimeout(view.timer)
}
