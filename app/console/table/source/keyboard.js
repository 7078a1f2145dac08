// Keyboard use. The rows are one tab stop, and the arrow keys move between and within them.
const ROW_MOVES = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1, End: Infinity, Home: -Infinity }
const CONTROL_MOVES = { ArrowRight: 1, ArrowLeft: -1 }

function focusNeighbour(elements, current, step) {
  const index = elements.indexOf(current) + step
  elements[Math.max(0, Math.min(elements.length - 1, index))].focus()
}

export function handleKey(event) {
  const row = event.target.closest("tbody tr")
  if (!row || event.ctrlKey || event.metaKey || event.altKey) return
  const isOnRow = event.target === row
  const button = [...row.querySelectorAll(".action")].find((action) => action.ariaKeyShortcuts === event.key.toUpperCase())
  if (event.key in ROW_MOVES) {
    focusNeighbour([...row.parentElement.children], row, ROW_MOVES[event.key])
  } else if (event.key in CONTROL_MOVES) {
    focusNeighbour([row, ...row.querySelectorAll("input,a,button")], event.target, CONTROL_MOVES[event.key])
  } else if (event.key === "x" || (event.key === " " && isOnRow)) {
    row.querySelector("input")?.dispatchEvent(new MouseEvent("click", { shiftKey: event.shiftKey }))
  } else if (event.key === "Enter" && isOnRow) {
    row.querySelector("a")?.click()
  } else if (button) {
    button.click()
  } else {
    return
  }
  event.preventDefault()
  event.stopPropagation() // the page's own shortcuts
}
