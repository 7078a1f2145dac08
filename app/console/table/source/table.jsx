// The table. TanStack Table manages the selection by ID and the order; the server sorts and pages.
import { rowSelectionFeature, rowSortingFeature, tableFeatures, useTable } from "@tanstack/preact-table"
import { useEffect, useMemo, useReducer, useRef, useState } from "preact/hooks"

import { content } from "./cells.jsx"
import { handleKey } from "./keyboard.js"
import { useSteadyRows } from "./steady_rows.js"
import { Toolbar } from "./toolbar.jsx"
import { useWayBack } from "./way_back.js"

const features = tableFeatures({ rowSelectionFeature, rowSortingFeature })
const CLOCK_MS = 5000
const DIALOG_CLOSED_MS = 800
const DIRECTIONS = { asc: "ascending", desc: "descending" }

export function Table({ data, send, host }) {
  const [rowSelection, setRowSelection] = useState({})
  const [isPointedAt, setPointedAt] = useState(false)
  const [focused, setFocused] = useState("")
  const ids = Object.keys(rowSelection)
  const { rows, isBehind, release } = useSteadyRows(data, isPointedAt || ids.length > 0)

  // A selected row keeps the `item` that the user saw, and is remembered after it has left the page.
  const items = useRef(new Map())
  const known = [...(data.everything?.items ?? []), ...items.current.values()].filter(({ id }) => rowSelection[id])
  items.current = new Map(known.map((item) => [item.id, item]))
  for (const row of rows) items.current.set(row.id, { ...row, item: (items.current.get(row.id) ?? row).item })
  useEffect(() => setRowSelection({}), [data.selection])
  useEffect(() => {
    if (data.everything) setRowSelection(Object.fromEntries(data.everything.items.map(({ id }) => [id, true])))
  }, [data.everything?.name])

  // The page's stylesheet hides other buttons that could be mistaken for those of the toolbar.
  useEffect(() => void host.toggleAttribute("data-selecting", ids.length > 0), [ids.length > 0])

  const [, tick] = useReducer((count) => count + 1, 0)
  useEffect(() => {
    const timer = setInterval(tick, CLOCK_MS)
    return () => clearInterval(timer)
  }, [])

  const sorting = useMemo(
    () => (data.sort ? [{ id: data.sort.replace(/^-/, ""), desc: data.sort.startsWith("-") }] : []),
    [data.sort],
  )
  const columns = useMemo(() => data.columns.map(defineColumn), [JSON.stringify(data.columns)])
  const table = useTable({
    features,
    columns,
    data: rows,
    getRowId: (row) => row.id,
    state: { rowSelection, sorting },
    manualSorting: true,
    enableMultiSort: false,
    enableSortingRemoval: !data.has_default_sort,
    onRowSelectionChange: setRowSelection,
    onSortingChange: (update) => {
      const [order] = update(sorting)
      send({ sort: order ? `${order.desc ? "-" : ""}${order.id}` : "" })
    },
  })

  // A dialog takes the focus, so it returns to the row whose button opened that dialog.
  const frame = useRef()
  const opener = useRef(false)
  useEffect(() => {
    if (!opener.current) return
    opener.current = false
    setTimeout(() => frame.current?.querySelector("tr[tabindex='0']")?.focus({ preventScroll: true }), DIALOG_CLOSED_MS)
  }, [data.selection])

  const rememberRow = useWayBack(data, frame, send)
  const clear = () => setRowSelection({})
  const isSelectable = data.actions.length > 0
  const tabStop = rows.some(({ id }) => id === focused) ? focused : rows[0]?.id
  const selected = ids.map((id) => items.current.get(id)).filter(Boolean)
  return (
    <div class="table" onKeyDown={(event) => (event.key === "Escape" ? clear() : handleKey(event))}>
      <Toolbar {...{ data, selected, send, clear, isBehind, release }} />
      <div
        class="frame"
        ref={frame}
        onClick={(event) => (opener.current = event.target.matches(".action"))}
        onClickCapture={rememberRow}
        onPointerEnter={() => setPointedAt(true)}
        onPointerLeave={() => setPointedAt(false)}
      >
        {rows.length === 0 ? (
          <p class="empty">{data.empty || `No ${data.noun[1]}.`}</p>
        ) : (
          <table aria-label={data.noun[1]}>
            <Head table={table} isSelectable={isSelectable} />
            <tbody>
              {table.getRowModel().rows.map((row) => (
                <Row
                  key={row.id}
                  {...{ row, send, isSelectable }}
                  isCurrent={row.id === data.current}
                  tabIndex={row.id === tabStop ? 0 : -1}
                  onFocus={() => setFocused(row.id)}
                />
              ))}
            </tbody>
          </table>
        )}
      </div>
    </div>
  )
}

function defineColumn(column, index) {
  return {
    id: column.sort || `column ${index}`,
    accessorFn: (row) => row.cells[index],
    enableSorting: Boolean(column.sort),
    sortDescFirst: column.style === "number",
    meta: { title: column.title, class: `${column.style} ${column.minor ? "minor" : ""}` },
  }
}

function Head({ table, isSelectable }) {
  const isAll = table.getIsAllPageRowsSelected()
  return (
    <thead>
      <tr>
        {isSelectable && (
          <th class="tick">
            <label>
              <input
                type="checkbox"
                aria-label="Select this page"
                checked={isAll}
                indeterminate={!isAll && table.getIsSomePageRowsSelected()}
                onClick={table.getToggleAllPageRowsSelectedHandler()}
              />
            </label>
          </th>
        )}
        {table.getFlatHeaders().map(({ column }) => {
          const { meta } = column.columnDef
          return (
            <th key={column.id} scope="col" class={meta.class} aria-sort={DIRECTIONS[column.getIsSorted()]}>
              {column.getCanSort() ? <button onClick={() => column.toggleSorting()}>{meta.title}</button> : meta.title}
            </th>
          )
        })}
      </tr>
    </thead>
  )
}

function Row({ row, send, isSelectable, isCurrent, ...props }) {
  const { item, label, gone } = row.original
  const start = (action) => send({ action, items: [item] })
  const classes = [row.getIsSelected() && "selected", gone && "gone"].filter(Boolean).join(" ")
  return (
    <tr class={classes} data-id={row.id} aria-current={isCurrent || undefined} {...props}>
      {isSelectable && (
        <td class="tick">
          <label>
            <input
              type="checkbox"
              aria-label={`Select ${label}`}
              tabIndex={-1}
              checked={row.getIsSelected()}
              onClick={row.getToggleSelectedHandler()}
            />
          </label>
        </td>
      )}
      {row.getAllCells().map((cell) => (
        <td key={cell.id} class={cell.column.columnDef.meta.class}>
          {content(cell.getValue(), start)}
        </td>
      ))}
    </tr>
  )
}
