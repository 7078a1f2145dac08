// Loads the bundle when its first component is rendered. The browser caches it until it changes.
const drawn = new WeakMap()

export default function (component) {
  const place = component.parentElement
  const script = import(new URL(component.data.script, location.origin))
  // A dialog is outside the element that has the theme's colour scheme.
  const dialog = place.host?.closest("[role=dialog]")
  if (dialog) dialog.style.colorScheme = getComputedStyle(document.querySelector(".stApp")).colorScheme
  drawn.set(place, component)
  script.then(({ FUNCTION: draw }) => drawn.has(place) && draw(drawn.get(place)))
  return () => {
    drawn.delete(place)
    script.then(({ hide }) => hide(place))
  }
}
