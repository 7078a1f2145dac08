// A list of lines, each of which opens its run's log at that line.
function linkRow(line, query) {
  const row = element(
    "a",
    { className: `row ${line.stream ?? ""}`, href: lineUrl(line, line.number) },
    line.label ? element("span", { className: "label" }, line.label) : "",
    element("span", { className: "number" }, line.number),
    textCell(line, query),
    line.count > 1 ? element("span", { className: "note" }, `${formatted(line.count)} times`) : "",
  )
  row.onclick = (event) => {
    if (!isPlainClick(event)) return
    event.preventDefault()
    dispatchEvent(new CustomEvent(LINE_LINK_EVENT, { detail: line }))
    history.pushState({}, "", row.href)
    dispatchEvent(new PopStateEvent("popstate"))
  }
  return row
}

export default function ({ data, parentElement }) {
  const list = parentElement.querySelector(".links")
  const drawn = JSON.stringify(data)
  if (list.drawn === drawn) return
  list.drawn = drawn
  list.classList.toggle("cause", data.is_cause)
  list.style.setProperty("--digits", String(Math.max(...data.lines.map((line) => line.number))).length)
  list.replaceChildren(...data.lines.map((line) => linkRow(line, data.query)))
}
