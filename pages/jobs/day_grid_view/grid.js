// A table of a job's steps by days. Each state that needs attention has a symbol as well as a colour.
const SYMBOLS = {
  failed: "M5 5l6 6M11 5l-6 6",
  missed: "M8 4v5M8 12v.1",
  out_of_date: "M8 4v4.5l3 1.5",
  open: "M6 4.5v7l5.5-3.5z",
  waiting: "M6 4.5v7M10 4.5v7",
  skipped: "M5 8h6",
  queued: "M4 8h.1M8 8h.1M12 8h.1",
}
const MOVES = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0] }
const views = new WeakMap()

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties)
  made.append(...children)
  return made
}

function link(cell, properties, ...children) {
  const href = `${cell.page}?${new URLSearchParams(cell.params)}`
  return element("a", { href, tabIndex: -1, cell, ...properties }, ...children)
}

function square(cell) {
  if (!cell) return element("span", { className: "square" })
  const made = link(cell, { className: `square ${cell.state}`, title: cell.label, ariaLabel: cell.label })
  const path = SYMBOLS[cell.state]
  if (path) made.innerHTML = `<svg viewBox="0 0 16 16" aria-hidden="true"><path d="${path}"/></svg>`
  return made
}

function dayHeader(day, column) {
  const date = new Date(day)
  const [weekday, , month] = date.toUTCString().split(" ")
  const hasMonth = date.getUTCDate() === 1 || column === 0
  const properties = { scope: "col", title: `${weekday} ${day}`, ariaLabel: day }
  return element("th", properties, element("b", {}, hasMonth ? month : ""), date.getUTCDate())
}

function row({ name, link: target, is_selected: isSelected, cells }) {
  const title = target ? link(target, { ariaCurrent: isSelected ? "true" : null }, name) : name
  return element(
    "tr",
    { className: isSelected ? "selected" : "" },
    name ? element("th", { scope: "row", title: name }, title) : "",
    ...cells.map((cell) => element("td", {}, square(cell))),
  )
}

function table({ days, rows }) {
  const corner = rows[0].name ? element("td", { className: "names" }) : ""
  const head = element("thead", {}, element("tr", {}, corner, ...days.map(dayHeader)))
  return element("table", { ariaLabel: "Results by day", style: `--days:${days.length}` }, head, element("tbody", {}, ...rows.map(row)))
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
  frame.scrollLeft = frame.scrollWidth - frame.clientWidth - fromEnd
  const latest = [...frame.querySelectorAll("tbody tr:first-child a")].at(-1) ?? frame.querySelector("a")
  if (latest) setTabStop(frame, latest)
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
