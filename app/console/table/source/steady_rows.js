// Keeps rows in place while the user points at them or has selected some.
import { useMemo, useRef, useState } from "preact/hooks"

// Returns the rows to show, the number of changes that are held back, and a function that shows them.
// A held row still gets its new content. One that has left the list stays, and is marked as gone.
export function useSteadyRows(data, isHeld) {
  const [releases, setReleases] = useState(0)
  const view = JSON.stringify([data.selection, data.sort, data.first, releases])
  const shown = useRef({ view: "", rows: [] })
  const rows = useMemo(() => {
    const keeps = isHeld && shown.current.view === view && shown.current.rows.length > 0
    const latest = new Map(data.rows.map((row) => [row.id, row]))
    const rows = keeps ? shown.current.rows.map((row) => latest.get(row.id) ?? { ...row, gone: true }) : data.rows
    shown.current = { view, rows }
    return rows
  }, [data.rows, isHeld, view])
  const isBehind = rows.length !== data.rows.length || rows.some((row, index) => row.id !== data.rows[index].id)
  return { rows, isBehind, release: () => setReleases(releases + 1) }
}
