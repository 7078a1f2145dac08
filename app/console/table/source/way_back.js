// Returns the user to the same page and row of a table when the browser's Back button leads to it.
import { useEffect, useRef } from "preact/hooks"

const SETTLED_MS = 500
const positions = new Map()
let returnedTo = ""

// Links in the console send this event too, but only the browser's own is trusted.
addEventListener("popstate", (event) => (returnedTo = event.isTrusted ? location.href : ""))

const nameOf = (data) => `${data.key} ${location.href}`

// Returns the function that remembers a row just before one of its links is followed.
export function useWayBack(data, frame, send) {
  const pending = useRef()
  useEffect(() => {
    const position = returnedTo === location.href && positions.get(nameOf(data))
    if (!position) return
    positions.delete(nameOf(data))
    pending.current = position
    if (position.first !== data.first) send({ cursors: position.cursors })
  }, [])
  useEffect(() => {
    const position = pending.current
    if (position?.first !== data.first) return
    pending.current = undefined
    const show = () => {
      const row = frame.current?.querySelector(`tr[data-id="${CSS.escape(position.id)}"]`)
      row?.focus({ preventScroll: true })
      if (row) document.querySelector("[data-testid=stMain]").scrollBy(0, row.getBoundingClientRect().top - position.top)
    }
    show()
    setTimeout(show, SETTLED_MS) // the previous page's elements are removed a little later
  }, [data.first])
  return (event) => {
    const row = event.target.closest("a, .bars")?.closest("tr")
    const { first, cursors } = data
    if (row) positions.set(nameOf(data), { first, cursors, id: row.dataset.id, top: row.getBoundingClientRect().top })
  }
}
