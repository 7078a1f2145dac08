// Draws the lines of logs. Their text only ever becomes text nodes.
const ESCAPE = /\x1b\[([0-?]*)[ -/]*([@-~])|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)?|\x1b[ -/]*[0-~]?|[\0-\x08\x0b-\x1f\x7f-\x9f]/g
const BASIC_COLORS = ["#555", "#e5484d", "#1fa971", "#d9a000", "#3b82f6", "#c04fd8", "#12a5b8", "#ccc"]
const STYLES = { 1: "bold", 2: "dim", 3: "italic", 4: "underline", 7: "inverse" }
const RESETS = { 22: ["bold", "dim"], 23: ["italic"], 24: ["underline"], 27: ["inverse"], 39: ["color"], 49: ["ground"] }
const LINE_LINK_EVENT = "chronos-line-link"

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties)
  made.append(...children)
  return made
}

const formatted = (number) => number.toLocaleString("en")

function paletteColor(index) {
  if (index < 16) return BASIC_COLORS[index % 8]
  const cube = [36, 6, 1].map((step) => Math.floor((index - 16) / step) % 6).map((level) => level && 55 + 40 * level)
  return `rgb(${index < 232 ? cube : Array(3).fill(10 * index - 2312)})`
}

// Returns the style after an SGR sequence, such as "1;31" or "38;2;255;128;0".
function styleAfter(before, parameters) {
  const codes = parameters.replaceAll("::", ":").split(/[;:]/).map(Number)
  let style = { ...before }
  while (codes.length) {
    const code = codes.shift()
    const layer = { 3: "color", 9: "color", 4: "ground", 10: "ground" }[Math.floor(code / 10)]
    if (code === 0) style = {}
    else if (STYLES[code]) style[STYLES[code]] = true
    else if (RESETS[code]) RESETS[code].forEach((name) => delete style[name])
    else if (code === 38 || code === 48) style[layer] = codes.shift() === 5 ? paletteColor(codes.shift()) : `rgb(${codes.splice(0, 3)})`
    else if (layer) style[layer] = BASIC_COLORS[code % 10]
  }
  return style
}

function styled(style, children) {
  const span = element("span", {}, ...children)
  for (const [name, value] of Object.entries(style)) {
    if (value) span.classList.add(name)
    if (typeof value === "string") span.style.setProperty(`--${name}`, value)
  }
  return span
}

// Returns a line's text in its ANSI colours, with marks on `query`, which may span several colours.
function coloredText(text, query) {
  const parts = []
  let [style, plain, position] = [{}, "", 0]
  for (const escape of `${text}\0`.matchAll(ESCAPE)) {
    parts.push({ style, start: plain.length, end: (plain += text.slice(position, escape.index)).length })
    if (escape[2] === "m") style = styleAfter(style, escape[1])
    position = escape.index + escape[0].length
  }
  const matches = query ? [...plain.matchAll(new RegExp(query.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "gi"))] : []
  return parts.filter(({ start, end }) => start < end).map(({ style, start, end }) => {
    const children = []
    for (const match of matches) {
      const [from, to] = [Math.max(match.index, start), Math.min(match.index + match[0].length, end)]
      if (from >= to) continue
      children.push(plain.slice(start, from), element("mark", {}, plain.slice(from, to)))
      start = to
    }
    return styled(style, [...children, plain.slice(start, end)])
  })
}

function textCell(line, query) {
  const cut = line.is_truncated ? [element("span", { className: "note" }, " … download the log for the rest of this line")] : []
  return element("span", { className: "text" }, ...coloredText(line.text, query), ...cut)
}

function lineUrl({ id, attempt }, line) {
  const sidebar = [...new URLSearchParams(location.search)].filter(([name]) => ["ns", "zone"].includes(name))
  return `execution?${new URLSearchParams([...sidebar, ...Object.entries({ id, attempt, line })])}`
}

const isPlainClick = (event) => !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey)
