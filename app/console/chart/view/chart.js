// Draws a figure with Plotly, in the colors that style.css gives to its frame.
const charts = new WeakMap()

function themeOf(frame) {
  const style = getComputedStyle(frame)
  const [muted, rule, text, paper] = [style.color, style.borderTopColor, style.outlineColor, style.backgroundColor]
  const font = { family: style.fontFamily, size: 12, color: muted }
  const axis = {
    gridcolor: rule,
    linecolor: rule,
    zerolinecolor: rule,
    automargin: true,
    tickfont: { size: 11 },
    ticklabelstandoff: 6,
    title: { font: { size: 11 }, standoff: 10 },
  }
  return {
    font,
    title: { font: { color: text, size: 13 } },
    margin: { l: 8, r: 8, t: 48, b: 8 },
    paper_bgcolor: paper,
    plot_bgcolor: paper,
    xaxis: axis,
    yaxis: axis,
    hoverlabel: { bgcolor: paper, bordercolor: rule, font: { ...font, color: text } },
    modebar: { bgcolor: paper, color: muted, activecolor: text },
  }
}

function draw(frame, chart) {
  // A dialog is outside the element that has the theme's color scheme.
  if (frame.closest("[role=dialog]")) {
    frame.style.colorScheme = getComputedStyle(document.querySelector(".stApp")).colorScheme
  }
  const figure = JSON.parse(chart.data.figure)
  const own = figure.layout.template
  figure.layout.template = { data: own?.data, layout: { ...own?.layout, ...themeOf(frame) } }
  chart.drawn = chart.data.figure
  return Plotly.react(frame, figure)
}

function listen(frame, chart) {
  frame.on("plotly_click", ({ points: [point] }) => {
    if (!point || !chart.data.reports.includes("point")) return
    const { x, y, customdata, curveNumber, pointNumber } = point
    chart.send("event", { point: { x, y, customdata, curve_number: curveNumber, point_number: pointNumber } })
  })
  frame.on("plotly_selected", (selected) => {
    if (!selected?.range || !chart.data.reports.includes("box")) return
    const { x, ...ys } = selected.range
    const [[yref, y]] = Object.entries(ys)
    chart.send("event", { box: { x, y, yref } })
    setTimeout(() => draw(frame, chart)) // removes the box, because the page draws its own
  })
  // The frame's color has a transition, which ends when the theme has changed.
  frame.addEventListener("transitionend", ({ target }) => target === frame && draw(frame, chart))
  let width = frame.clientWidth
  const resizes = new ResizeObserver(() => {
    if (!frame.isConnected) {
      resizes.disconnect()
      Plotly.purge(frame)
      charts.delete(frame)
    } else if (frame.clientWidth && frame.clientWidth !== width) {
      width = frame.clientWidth
      Plotly.relayout(frame, { autosize: true, width: null, height: frame.layout.height })
    }
  })
  resizes.observe(frame)
}

async function update(frame, chart) {
  await import(new URL(chart.data.script, location.origin))
  if (!frame.isConnected || chart.drawn === chart.data.figure) return
  const isNew = !chart.drawn
  await draw(frame, chart)
  if (isNew) listen(frame, chart)
}

export default function ({ data, parentElement, setTriggerValue }) {
  const frame = parentElement.querySelector(".chart-frame")
  if (!charts.has(frame)) charts.set(frame, {})
  frame.ariaLabel = data.alt
  update(frame, Object.assign(charts.get(frame), { data, send: setTriggerValue })).catch((error) => {
    frame.textContent = `The chart could not be drawn: ${error.message}. Reload the page to try again.`
  })
}
