// Shows a job's HTML in a frame with an origin of its own. The frame must never get `allow-same-origin`,
// with which its scripts could read the console's session.
const HEIGHT_MAX = 640
const START = `<!doctype html><style>
html{font:14px system-ui,sans-serif}
body{margin:8px}
body>svg{display:block;margin:auto;max-width:100%;height:auto}
table.dataframe,table.dataframe :is(th,td){border:0;border-collapse:collapse}
table.dataframe :is(th,td){padding:.3em .7em;text-align:right;border-bottom:1px solid #8884}
</style><script>
addEventListener("DOMContentLoaded", () => new ResizeObserver(() =>
  parent.postMessage(document.documentElement.offsetHeight, "*")).observe(document.documentElement))
</script>`

export default function ({ data, parentElement }) {
  const source = START + data.html
  let frame = parentElement.querySelector("iframe")
  if (frame?.srcdoc !== source) {
    // A new frame, because loading another document into the old one would add to the browser's history.
    frame?.remove()
    frame = document.createElement("iframe")
    frame.sandbox = "allow-scripts"
    Object.assign(frame, { title: data.title, referrerPolicy: "no-referrer", srcdoc: source })
    frame.style.height = `${data.height ?? 0}px`
    parentElement.append(frame)
  }
  const fit = ({ source: sender, data: height }) => {
    if (sender === frame.contentWindow && !data.height && Number.isFinite(height)) {
      frame.style.height = `${Math.min(height + 1, HEIGHT_MAX)}px`
    }
  }
  addEventListener("message", fit)
  return () => removeEventListener("message", fit)
}
