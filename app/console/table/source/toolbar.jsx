// The bar above the rows. Its height never changes, so that a selection does not move them.
const number = (count) => count.toLocaleString("en")

export function Toolbar({ data, selected, send, clear, isBehind, release }) {
  const { total, first, next, rows, noun } = data
  const isPaged = first > 0 || next
  if (!data.actions.length && !isPaged) return null
  const range = isPaged && rows.length ? `${number(first + 1)}–${number(first + rows.length)} of ` : ""
  const most = Math.min(total, data.most)
  return (
    <div class={selected.length ? "bar selecting" : "bar"}>
      <span role="status">
        {selected.length ? `${number(selected.length)} selected` : `${range}${number(total)} ${noun[+(total !== 1)]}`}
      </span>
      {selected.length > 0 && (
        <span class="actions" role="toolbar" aria-label={`Actions for the selected ${noun[1]}`}>
          {data.actions.map((action) => (
            <ActionButton action={action} selected={selected} send={send} />
          ))}
          {isPaged && selected.length < most && (
            <button class="quiet" onClick={() => send({ select_all: true })}>
              {most < total ? `Select the first ${number(most)}` : `Select all ${number(most)}`}
            </button>
          )}
          <button class="quiet" onClick={clear}>
            Clear
          </button>
        </span>
      )}
      <span class="paging">
        {isBehind && (
          <button class="quiet" onClick={release}>
            Show changes
          </button>
        )}
        {isPaged && (
          <>
            <button aria-label="Previous page" disabled={!first} onClick={() => send({ previous: true })}>
              ‹
            </button>
            <button aria-label="Next page" disabled={!next} onClick={() => send({ next })}>
              ›
            </button>
          </>
        )}
      </span>
    </div>
  )
}

function ActionButton({ action, selected, send }) {
  const items = selected.filter(({ can }) => can.includes(action)).map(({ item }) => item)
  return (
    <button disabled={!items.length} onClick={() => send({ action, items })}>
      {action}
    </button>
  )
}
