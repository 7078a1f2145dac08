// Entry points that components call whenever their data changes, and once when they are removed.
import { TextEditor } from "./editor.js"
import { People } from "./people.js"

const shown = new WeakMap()

function place(parent, name) {
  const style = document.createElement("style")
  style.textContent = STYLE
  const made = document.createElement(name)
  parent.append(style, made)
  return made
}

export function write({ data, parentElement, setStateValue }) {
  let known = shown.get(parentElement)
  const say = (said) => setStateValue("said", said)
  if (known && known.data.room !== data.room) {
    known.close()
    known.place.remove()
    known = null
  }
  if (known) {
    known.send = say
    known.hear(data)
    return
  }
  const made = place(parentElement, "section")
  made.className = "text"
  made.style.setProperty("--height", `${data.height}px`)
  shown.set(parentElement, new TextEditor(made, data, say))
}

export function meet({ data, parentElement }) {
  const known = shown.get(parentElement)
  if (known?.name === data.room) return
  known?.close()
  const made = known?.place ?? place(parentElement, "ul")
  made.className = "people"
  made.setAttribute("aria-label", "Also here")
  shown.set(parentElement, new People(made, data))
}

export function hide(parentElement) {
  shown.get(parentElement)?.close()
  shown.delete(parentElement)
}
