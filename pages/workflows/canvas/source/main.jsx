// The entry point that the component calls whenever its data changes, and once when it is removed.
import { createRoot } from "react-dom/client"
import { ReactFlowProvider } from "@xyflow/react"
import { Canvas } from "./canvas.jsx"

const roots = new WeakMap()

export function show({ data, parentElement, setTriggerValue, setStateValue }) {
  let root = roots.get(parentElement)
  if (!root) {
    const style = document.createElement("style")
    style.textContent = STYLE
    const place = document.createElement("div")
    parentElement.append(style, place)
    root = createRoot(place)
    roots.set(parentElement, root)
  }
  root.render(
    <ReactFlowProvider>
      <Canvas
        data={data}
        send={(edits) => setTriggerValue("edits", edits)}
        choose={(id) => setStateValue("chosen", id)}
      />
    </ReactFlowProvider>,
  )
}

export function hide(parentElement) {
  roots.get(parentElement)?.unmount()
  roots.delete(parentElement)
}
