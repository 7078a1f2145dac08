// Loads the bundle when the first canvas is rendered. The browser caches it until it changes.
const canvases = new WeakMap()

export default function (component) {
  const place = component.parentElement
  const script = import(new URL(component.data.script, location.origin))
  canvases.set(place, component)
  script.then(({ show }) => canvases.has(place) && show(canvases.get(place)))
  return () => {
    canvases.delete(place)
    script.then(({ hide }) => hide(place))
  }
}
