// Renders the cells that cells.py describes.
import { follow, urlOf } from "./links.js"

const UNITS = [
  [86400, "d"],
  [3600, "h"],
  [60, "min"],
  [1, "s"],
]

function relative(time) {
  const seconds = (Date.now() - Date.parse(time)) / 1000
  const [size, unit] = UNITS.find(([size]) => Math.abs(seconds) >= size) ?? []
  if (!size) return "now"
  const count = `${Math.floor(Math.abs(seconds) / size)} ${unit}`
  return seconds > 0 ? `${count} ago` : `in ${count}`
}

function Linked({ link, children, ...props }) {
  if (!link) return <span {...props}>{children}</span>
  return (
    <a href={urlOf(link)} onClick={(event) => follow(event, link)} {...props} tabIndex={-1}>
      {children}
    </a>
  )
}

const PARTS = {
  text: ({ text, link, tooltip }) => (
    <Linked link={link} title={tooltip ?? (text.length > 24 ? text : undefined)}>
      {text}
    </Linked>
  ),
  badge: ({ text, link, color, tooltip }) => (
    <Linked link={link} class={`badge ${color}`} title={tooltip}>
      {text}
    </Linked>
  ),
  lines: ({ first, second }, start) => (
    <span class="lines">
      <span>{content(first, start)}</span>
      <span class="muted">{content(second, start)}</span>
    </span>
  ),
  time: ({ text, time, exact, relative: isRelative, link }) => (
    <time dateTime={time} title={exact}>
      <Linked link={link}>{isRelative ? relative(time) : text}</Linked>
    </time>
  ),
  // The bars are a shortcut for the pointer. The job's page lists the same runs for the keyboard.
  bars: ({ text, bars, slots }) => (
    <span class="bars" role="img" aria-label={text} title={text} style={{ "--slots": slots }}>
      {bars.map(({ height, failed, link }) => (
        <i class={failed ? "failed" : ""} style={{ "--height": height }} onClick={(event) => follow(event, link)} />
      ))}
    </span>
  ),
  button: ({ text }, start) => (
    <button class="action" aria-keyshortcuts={text[0]} title={`Key: ${text[0]}`} tabIndex={-1} onClick={() => start(text)}>
      {text}
    </button>
  ),
  switch: ({ text, on, action }, start) => (
    <button
      class="switch"
      role="switch"
      aria-checked={on}
      aria-label={text}
      title={text}
      tabIndex={-1}
      onClick={() => start(action)}
    />
  ),
}

// `start` starts an action for the cell's row.
export function content(cell, start) {
  if (Array.isArray(cell)) return <span class="parts">{cell.map((part) => content(part, start))}</span>
  if (cell === null || cell === "") return <span class="muted">–</span>
  if (typeof cell === "number") return cell.toLocaleString("en")
  return typeof cell === "string" ? PARTS.text({ text: cell }) : PARTS[cell.type](cell, start)
}
