// Moves and resizes a report's tiles. The grid shows a change at once, until the page has saved it.
const COLUMNS = 12
const LIMITS = { width: [4, COLUMNS], height: [160, 800] }
const HEIGHT_STEP = 20
const SAVE_AFTER_MS = 700
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }
const TILE = "[class*=st-key-report_tile_]"
const state = { tiles: [] }

const boxOf = (tile) => document.querySelector(`[class*=st-key-report_tile_${tile.position}_]`)
const gripOf = (event) => event.composedPath().find((node) => node.matches?.(".grip"))
const tileAt = (position) => state.tiles.find((tile) => tile.position === Number(position))

function preview() {
  state.tiles.forEach((tile, order) => {
    const box = boxOf(tile)
    box.parentElement.style.order = order
    box.parentElement.style.setProperty("--span", tile.width)
    if (tile.growth) box.style.height = `${Math.max(tile.pixels + tile.growth, 80)}px`
  })
}

function clearPreview() {
  for (const box of document.querySelectorAll(TILE)) {
    box.parentElement.style.removeProperty("order")
    box.parentElement.style.removeProperty("--span")
    box.style.removeProperty("height")
  }
}

function move(tile, index) {
  if (index < 0 || index >= state.tiles.length) return
  state.tiles.splice(state.tiles.indexOf(tile), 1)
  state.tiles.splice(index, 0, tile)
}

function resize(tile, size) {
  tile.pixels ??= boxOf(tile).offsetHeight
  for (const [name, [least, most]] of Object.entries(LIMITS)) {
    tile[name] = Math.min(Math.max(size[name], least), most)
  }
  tile.growth = tile.height - state.saved[tile.position].height
}

function save() {
  const tiles = state.tiles.map((tile) => {
    const changed = Object.keys(LIMITS).filter((name) => tile[name] !== state.saved[tile.position][name])
    return { parts: tile.parts, size: Object.fromEntries(changed.map((name) => [name, tile[name]])) }
  })
  const isMoved = state.tiles.some((tile, index) => tile.position !== index)
  if (!isMoved && tiles.every(({ size }) => !Object.keys(size).length)) return clearPreview()
  state.isSaving = true
  state.send("event", { version: state.version, tiles })
}

function follow(tile, onMove) {
  const gesture = new AbortController()
  const options = { signal: gesture.signal }
  const end = () => {
    gesture.abort()
    boxOf(tile).removeAttribute("data-dragged")
    save()
  }
  clearTimeout(state.timer)
  boxOf(tile).setAttribute("data-dragged", "")
  addEventListener("pointermove", (pointer) => (onMove(pointer), preview()), options)
  addEventListener("pointerup", end, options)
  addEventListener("pointercancel", end, options)
}

function drag(tile) {
  let passed = null // a tile that has just made room may still be under the pointer
  follow(tile, ({ clientX, clientY }) => {
    const box = document.elementFromPoint(clientX, clientY)?.closest(TILE)
    const other = state.tiles.find((candidate) => boxOf(candidate) === box)
    if (other && other !== passed) move(tile, state.tiles.indexOf(other))
    passed = other
  })
}

function stretch(tile, start) {
  const { width, height } = tile
  const column = document.querySelector(".st-key-report_grid").offsetWidth / COLUMNS
  follow(tile, ({ clientX, clientY }) =>
    resize(tile, {
      width: width + Math.round((clientX - start.clientX) / column),
      height: height + HEIGHT_STEP * Math.round((clientY - start.clientY) / HEIGHT_STEP),
    }),
  )
}

function onPointerDown(pointer) {
  if (state.isSaving || pointer.button) return
  const grip = gripOf(pointer)
  const tile = grip ? tileAt(grip.dataset.tile) : state.tiles.find((one) => boxOf(one) === pointer.target)
  if (!tile) return
  const { right, bottom } = boxOf(tile).getBoundingClientRect()
  const isCorner = right - pointer.clientX < 24 && bottom - pointer.clientY < 24
  if (!grip && !isCorner) return
  pointer.preventDefault()
  if (grip) drag(tile)
  else stretch(tile, pointer)
}

function onKeyDown(key) {
  const tile = tileAt(gripOf(key)?.dataset.tile)
  if (!tile || !ARROWS[key.key]) return
  key.preventDefault()
  if (state.isSaving) return
  const [across, down] = ARROWS[key.key]
  if (key.shiftKey) resize(tile, { width: tile.width + across, height: tile.height + 2 * HEIGHT_STEP * down })
  else move(tile, state.tiles.indexOf(tile) + across + down)
  preview()
  state.focused = state.tiles.indexOf(tile)
  state.status.textContent = `Position ${state.focused + 1}, ${tile.width} of ${COLUMNS} columns, ${tile.height} pixels high`
  clearTimeout(state.timer)
  state.timer = setTimeout(save, SAVE_AFTER_MS)
}

// The focus follows a tile that the keyboard has moved, once its new panel is drawn.
function restoreFocus(position, tries = 20) {
  const nodes = boxOf({ position })?.querySelectorAll("*") ?? []
  const grip = [...nodes].map((node) => node.shadowRoot?.querySelector(".grip")).find(Boolean)
  if (grip) grip.focus()
  else if (tries) setTimeout(() => restoreFocus(position, tries - 1), 50)
}

export default function ({ data, parentElement, setTriggerValue }) {
  Object.assign(state, { send: setTriggerValue, status: parentElement.querySelector("[role=status]") })
  const drawn = JSON.stringify(data)
  if (drawn !== state.drawn) {
    clearTimeout(state.timer)
    clearPreview()
    if (state.isSaving && state.focused !== undefined) restoreFocus(state.focused)
    const tiles = data.tiles.map((tile, position) => ({ ...tile, position }))
    Object.assign(state, { drawn, tiles, saved: data.tiles, version: data.version, isSaving: false, focused: undefined })
  }
  addEventListener("pointerdown", onPointerDown)
  addEventListener("keydown", onKeyDown)
  return () => {
    removeEventListener("pointerdown", onPointerDown)
    removeEventListener("keydown", onKeyDown)
    state.drawn = null
  }
}
