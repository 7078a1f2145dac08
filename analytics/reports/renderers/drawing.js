// Decompresses the embedded plotly.js, and draws each chart.
const places = document.querySelectorAll('.chart')
try {
  const text = document.getElementById('plotly').textContent
  const packed = new Blob([Uint8Array.from(atob(text), one => one.charCodeAt(0))])
  const unpacked = packed.stream().pipeThrough(new DecompressionStream('deflate'))
  const library = document.createElement('script')
  library.textContent = await new Response(unpacked).text()
  document.head.append(library)
  for (const place of places) Plotly.newPlot(place, JSON.parse(place.textContent))
} catch {
  for (const place of places) {
    place.textContent = 'This browser cannot draw the chart. The table holds its numbers.'
  }
}
