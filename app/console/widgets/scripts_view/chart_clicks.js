// Streamlit ignores clicks in a chart in which dragging selects, so they are passed on as selections.
addEventListener("pointerover", ({ target }) => {
  const plot = target.closest?.(".js-plotly-plot")
  if (!plot?.on || plot.passesClicks) return
  plot.passesClicks = true
  plot.on("plotly_click", ({ points: [{ customdata, data }] }) => {
    if (plot.layout.dragmode === "select" && customdata) {
      plot.emit("plotly_selected", { points: [{ customdata, data }] })
    }
  })
})
