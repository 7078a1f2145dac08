// The grid of jobs by days. Only the rows in view are in the document.
// A position is [row, column], where -1 is the header that stands for all rows or all columns.
const ROW_PX = 28
const SPARE_ROWS = 2
const LABELS = {
  succeeded: "succeeded",
  repaired: "repaired",
  failed: "failed",
  missed: "missed",
  out_of_date: "out of date",
  open: "in progress",
  queued: "queued",
  skipped: "skipped or cancelled",
}
const MOVES = {
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  PageUp: [-15, 0],
  PageDown: [15, 0],
  Home: [0, -Infinity],
  End: [0, Infinity],
}
const grids = new WeakMap()

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties)
  made.append(...children)
  return made
}

const number = (value) => String(value).replace(/\B(?=(\d{3})+$)/g, ",")
const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`
const outstanding = ({ counts }) => (counts.failed ?? 0) + (counts.missed ?? 0) + (counts.out_of_date ?? 0)
const succeeded = ({ counts }) => (counts.succeeded ?? 0) + (counts.repaired ?? 0)
const describe = ({ counts }) =>
  Object.entries(counts).map(([state, count]) => `${number(count)} ${LABELS[state]}`).join(", ") || "no runs"
const between = (list, a, b) => (a < 0 || b < 0 ? list : list.slice(Math.min(a, b), Math.max(a, b) + 1))
const positionOf = (event) => event.target.closest("[id]")?.position
const idOf = (position) => `at${position.join("_")}`
const cellAt = (position, properties, ...children) =>
  element("div", { id: idOf(position), position, ...properties }, ...children)

function dayHeader(day, column) {
  const date = new Date(day)
  const [weekday, , month] = date.toUTCString().split(" ")
  const hasMonth = date.getUTCDate() === 1 || (column === 0 && date.getUTCDate() < 28)
  const className = date.getUTCDay() % 6 ? "" : "weekend"
  const properties = { role: "columnheader", className, title: `${weekday} ${day}`, ariaLabel: day }
  return cellAt([-1, column], properties, hasMonth ? element("b", {}, month) : "", date.getUTCDate())
}

class Grid {
  selected = new Map() // the selected dates, by job ID
  rows = new Map() // the elements in the document, by row

  constructor(root) {
    this.find = (selector) => root.querySelector(selector)
    this.frame = this.find(".frame")
    this.frame.style.setProperty("--row", `${ROW_PX}px`)
    for (const [state, label] of Object.entries(LABELS)) {
      this.find("ul").append(element("li", {}, element("span", { className: `cell ${state}` }), label))
    }
    this.find(".bar").onclick = ({ target }) => target.name && this.act(target.name)
    this.frame.onscroll = () => this.drawRows()
    this.frame.onkeydown = (event) => this.onKey(event)
    this.frame.ondblclick = (event) => positionOf(event) && this.open(positionOf(event))
    this.frame.onmousedown = (event) => {
      if (event.button || !positionOf(event)) return
      this.isDragging = true
      addEventListener("mouseup", () => (this.isDragging = false), { once: true })
      if (event.shiftKey && this.stroke) this.extend(positionOf(event))
      else this.toggle(positionOf(event))
    }
    this.frame.onmouseover = (event) => {
      if (this.isDragging && this.stroke && positionOf(event)) this.extend(positionOf(event))
    }
  }

  update(data) {
    const previous = this.data
    this.data = data
    if (data.selection !== previous?.selection) this.select(new Map())
    if (data.grid !== previous?.grid) this.load(JSON.parse(data.grid))
    this.refresh()
  }

  load({ jobs, days, cells, total }) {
    const hasNewDays = String(days) !== String(this.days)
    const hasNewJobs = jobs.length !== this.jobs?.length || jobs.some((job, row) => job.job_id !== this.jobs[row].job_id)
    Object.assign(this, { jobs, days, cells, total, texts: cells.map(describe), lost: cells.map(outstanding) })
    this.allLost = jobs.reduce((sum, job) => job.cells.reduce((inner, cell) => inner + this.lost[cell], sum), 0)
    if (hasNewDays || hasNewJobs) Object.assign(this, { active: [0, days.length - 1], stroke: null })
    this.frame.ariaRowCount = jobs.length + 1
    this.frame.style.setProperty("--days", days.length)
    this.find(".head").replaceChildren(cellAt([-1, -1], { role: "columnheader" }, "Job"), ...days.map(dayHeader))
    this.find(".body").style.height = `${jobs.length * ROW_PX}px`
    this.find(".body").replaceChildren()
    this.rows.clear()
    if (hasNewDays) requestAnimationFrame(() => (this.frame.scrollLeft = this.frame.scrollWidth))
  }

  row(index) {
    const job = this.jobs[index]
    const [namespace, name] = job.job.split("/")
    const className = job.depth ? "dependent" : ""
    const properties = { role: "rowheader", className, title: `${job.job} · ${job.timezone}` }
    const header = cellAt([index, -1], properties, name, element("small", {}, namespace))
    header.style.setProperty("--indent", Math.min(5, Math.max(0, job.depth - 1)))
    const cells = job.cells.map((cell, column) => {
      const title = `${job.job} on ${this.days[column]}: ${this.texts[cell]}`
      return cellAt([index, column], { role: "gridcell", className: `cell ${this.cells[cell].state ?? ""}`, title })
    })
    const row = element("div", { role: "row", ariaRowIndex: index + 2 }, header, ...cells)
    const above = this.jobs[index - 1]
    row.classList.toggle("first", above?.depth > 0 && above.chain !== job.chain)
    row.style.top = `${index * ROW_PX}px`
    this.markSelected(row, index)
    return row
  }

  drawRows() {
    const { scrollTop, clientHeight } = this.frame
    const first = Math.max(0, Math.floor(scrollTop / ROW_PX) - SPARE_ROWS)
    const end = Math.min(this.jobs.length, (scrollTop + (clientHeight || innerHeight)) / ROW_PX + SPARE_ROWS)
    const wanted = new Set([Math.max(0, this.active[0])])
    for (let index = first; index < end; index++) wanted.add(index)
    for (const [index, row] of this.rows) {
      if (wanted.delete(index)) continue
      row.remove()
      this.rows.delete(index)
    }
    for (const index of wanted) this.rows.set(index, this.find(".body").appendChild(this.row(index)))
  }

  markSelected(row, index) {
    const days = this.selected.get(this.jobs[index].job_id)
    this.days.forEach((day, column) => {
      const [cell, value] = [row.children[column + 1], String(days?.has(day) ?? false)]
      if (cell.ariaSelected !== value) cell.ariaSelected = value
    })
  }

  // Returns the selected cells that are still in the grid, also as ranges of days for the API.
  selection() {
    const found = { ranges: [], size: 0, lost: 0, succeeded: 0, last: null }
    this.jobs.forEach((job, row) => {
      const days = this.selected.get(job.job_id)
      if (!days) return
      this.days.forEach((day, column) => {
        if (!days.has(day)) return
        if (!days.has(this.days[column - 1])) found.ranges.push({ job: job.job_id, at: day })
        found.ranges.at(-1).through = day
        found.size += 1
        found.lost += this.lost[job.cells[column]]
        found.succeeded += succeeded(this.cells[job.cells[column]])
        found.last = [row, column]
      })
    })
    return found
  }

  summary({ size, lost, last }) {
    if (size > 1) return `${counted(size, "cell")} selected · ${number(lost)} outstanding`
    if (size) {
      const job = this.jobs[last[0]]
      return `${job.job} on ${this.days[last[1]]}: ${this.texts[job.cells[last[1]]]}`
    }
    const part = this.jobs.length < this.total ? `The first ${number(this.jobs.length)} of ` : ""
    return `${part}${counted(this.total, "job")} · ${this.allLost ? number(this.allLost) : "nothing"} outstanding`
  }

  refresh() {
    this.rows.forEach((row, index) => this.markSelected(row, index))
    this.drawRows()
    this.find(".active")?.classList.remove("active")
    this.find(`#${idOf(this.active)}`).classList.add("active")
    this.frame.setAttribute("aria-activedescendant", idOf(this.active))
    const selection = this.selection()
    const button = (name) => this.find(`[name=${name}]`)
    this.find(".summary").textContent = this.summary(selection)
    button("outstanding").hidden = !this.allLost
    button("clear").hidden = !selection.size
    button("job").hidden = selection.ranges.length !== 1
    button("runs").hidden = selection.size !== 1
    button("wrong").hidden = !(this.data.mayRepair && selection.succeeded)
    for (const name of ["done", "repair"]) {
      Object.assign(button(name), { hidden: !this.data.mayRepair, disabled: !selection.size })
    }
  }

  select(selected) {
    Object.assign(this, { selected, stroke: null })
  }

  // A stroke selects a rectangle, or clears it if it starts on cells that are selected.
  toggle(from) {
    const days = between(this.days, from[1], from[1])
    const isSelected = (job) => days.every((day) => this.selected.get(job.job_id)?.has(day))
    this.stroke = { from, before: this.selected, adds: !between(this.jobs, from[0], from[0]).every(isSelected) }
    this.extend(from)
  }

  extend(to) {
    const { from, before, adds } = this.stroke
    const days = between(this.days, from[1], Math.max(0, to[1]))
    this.selected = new Map(before)
    for (const { job_id } of between(this.jobs, from[0], Math.max(0, to[0]))) {
      const chosen = new Set(before.get(job_id))
      for (const day of days) chosen[adds ? "add" : "delete"](day)
      this.selected.set(job_id, chosen)
    }
    this.active = to
    this.refresh()
  }

  open([row, column]) {
    const job = this.jobs[row]
    if (job) this.send({ action: column < 0 ? "job" : "runs", job: job.job_id, name: job.job, day: this.days[column] })
  }

  act(action) {
    const { ranges, lost, last } = this.selection()
    const lostDays = (job) => new Set(this.days.filter((_, column) => this.lost[job.cells[column]]))
    if (action === "clear") this.select(new Map())
    else if (action === "outstanding") this.select(new Map(this.jobs.map((job) => [job.job_id, lostDays(job)])))
    else if (action === "runs") this.open(last)
    else if (action === "job") this.open([last[0], -1])
    else this.send({ action, selection: ranges, outstanding: lost })
    this.refresh()
  }

  move(steps, isSelecting) {
    const sizes = [this.jobs.length, this.days.length]
    const to = this.active.map((at, axis) => Math.max(-1, Math.min(sizes[axis] - 1, at + steps[axis])))
    if (isSelecting) {
      this.stroke ??= { from: this.active, before: this.selected, adds: true }
      this.extend(to)
    } else {
      Object.assign(this, { active: to, stroke: null })
      this.refresh()
    }
    this.find(".active").scrollIntoView({ block: "nearest", inline: "nearest" })
  }

  onKey(event) {
    if (event.altKey || event.ctrlKey || event.metaKey) return
    if (event.key in MOVES) this.move(MOVES[event.key], event.shiftKey)
    else if (event.key === " ") this.toggle(this.active)
    else if (event.key === "Enter") this.open(this.active)
    else if (event.key === "Escape") this.act("clear")
    else return
    event.preventDefault()
  }
}

export default function ({ data, parentElement, setTriggerValue }) {
  const root = parentElement.querySelector(".work")
  if (!grids.has(root)) grids.set(root, new Grid(root))
  const grid = grids.get(root)
  grid.send = (event) => setTriggerValue("event", event)
  grid.update(data)
}
