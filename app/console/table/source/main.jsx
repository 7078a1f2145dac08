// The entry points that the console's component loader calls.
import { render } from "preact"

import { Table } from "./table.jsx"

export function show({ data, parentElement, setTriggerValue }) {
  // The time makes a repeated event differ from the one before.
  const send = (event) => setTriggerValue("event", { ...event, at: Date.now() })
  let root = parentElement.querySelector(".root")
  if (!root) {
    root = Object.assign(document.createElement("div"), { className: "root" })
    parentElement.append(Object.assign(document.createElement("style"), { textContent: STYLE }), root)
  }
  render(<Table data={data} send={send} host={parentElement.host} />, root)
}

export function hide(parentElement) {
  // Streamlit also calls this between two draws, when the table must keep its state.
  const root = parentElement.querySelector(".root")
  setTimeout(() => root && !root.isConnected && render(null, root))
}
