// Draws a panel's tree of elements. Text is only ever added as text.
const SVG = "http://www.w3.org/2000/svg"
const SIDEBAR_PARAMS = ["ns", "zone"]
const FOCUSABLE = "a:not([tabindex]),button,summary"
const FILLER_WORDS = ["a", "an", "and", "for", "if", "is", "my", "of", "our", "the", "to"]
const panels = new WeakMap()

function urlOf({ page, params }) {
  const here = new URL(location.href)
  const url = new URL(page || here, here)
  for (const name of SIDEBAR_PARAMS) {
    if (here.searchParams.has(name)) url.searchParams.set(name, here.searchParams.get(name))
  }
  for (const [name, value] of Object.entries(params)) {
    if (value) url.searchParams.set(name, value)
    else url.searchParams.delete(name)
  }
  return url.href
}

function build(content, isInSvg = false) {
  if (typeof content === "string") return content
  const [name, { link, event, ...attributes }, ...children] = content
  const isSvg = isInSvg || name === "svg"
  const made = isSvg ? document.createElementNS(SVG, name) : document.createElement(name)
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value)
  if (link) made.setAttribute("href", urlOf(link))
  made.append(...children.map((child) => build(child, isSvg)))
  return Object.assign(made, { link, event })
}

// Hides the searchable parts that lack a word of the search field, and the groups without any left.
function filter(root) {
  const field = root.querySelector("input.search")
  if (!field) return
  const typed = field.value.toLowerCase().split(/\s+/)
  const words = typed.filter((word) => word && !FILLER_WORDS.includes(word)).map((word) => word.replace(/(...)s$/, "$1"))
  const hasMatch = (group) => Boolean(group.querySelector("[data-words]:not([hidden])"))
  for (const part of root.querySelectorAll("[data-words]")) {
    part.hidden = !words.every((word) => part.dataset.words.includes(word))
  }
  for (const group of root.querySelectorAll(":is(section,details):has([data-words]):not(:has(input))")) {
    group.hidden = !hasMatch(group)
    if (words.length) group.open = true
  }
  root.querySelector(".no-match")?.toggleAttribute("hidden", hasMatch(root))
}

function listen(root, state) {
  root.addEventListener("input", ({ target }) => {
    filter(root)
    const { parameter } = target.dataset
    if (parameter) history.replaceState(history.state, "", urlOf({ params: { [parameter]: target.value } }))
  })
  root.addEventListener("click", (click) => {
    const { link, event } = click.target.closest("a,button") ?? {}
    for (const menu of root.querySelectorAll("details.menu[open]")) {
      if (link || event || !menu.contains(click.target)) menu.open = false
    }
    if (event) state.send("event", event)
    if (!link || click.ctrlKey || click.metaKey || click.shiftKey || click.altKey) return
    // Streamlit follows the browser's history, so the old page need not run again.
    click.preventDefault()
    history.pushState({}, "", urlOf(link))
    dispatchEvent(new PopStateEvent("popstate"))
  })
  root.addEventListener("keydown", ({ key, target }) => {
    if (key === "Escape") target.closest("details.menu")?.removeAttribute("open")
  })
}

function draw(root, data) {
  const focused = [...root.querySelectorAll(FOCUSABLE)].indexOf(root.getRootNode().activeElement)
  root.replaceChildren(...data.map((content) => build(content)))
  filter(root)
  root.querySelectorAll(FOCUSABLE)[focused]?.focus({ preventScroll: true })
}

export default function ({ data, parentElement, setTriggerValue }) {
  const root = parentElement.querySelector(".panel")
  if (!panels.has(root)) {
    panels.set(root, {})
    listen(root, panels.get(root))
  }
  const state = panels.get(root)
  state.send = setTriggerValue
  // A dialog is outside the element that has the theme's color scheme.
  if (parentElement.host?.closest("[role=dialog]")) {
    root.style.colorScheme = getComputedStyle(document.querySelector(".stApp")).colorScheme
  }
  const drawn = JSON.stringify(data)
  if (drawn !== state.drawn) draw(root, data)
  state.drawn = drawn
  parentElement.host.toggleAttribute("data-has-charts", Boolean(root.querySelector(".chart")))
}
