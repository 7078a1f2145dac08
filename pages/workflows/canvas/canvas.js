// Loads the canvas when the first one is drawn; the browser keeps it until it is another.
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
