// Elements without a framework. Text is always text: nothing from the cluster becomes HTML.

/**
 * Return a new element. `attributes` may have `class`, any attribute, and handlers as `onclick`; a value of null or
 * false leaves an attribute out. Children are elements, texts, or lists of them; null and false are skipped.
 */
export function h(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (name === "value") element.value = value;
    else element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...flat(children));
  return element;
}

/** Replace the children of an element. */
export function fill(element, ...children) {
  element.replaceChildren(...flat(children));
  return element;
}

function flat(children) {
  return children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false);
}

/** Return a new SVG element. */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes ?? {})) element.setAttribute(name, value);
  element.append(...flat(children));
  return element;
}

/** Ask a question in a dialog; `content` may have inputs. Resolves to true if the user agrees. */
export function ask(title, content, action, isDangerous = false) {
  return new Promise((resolve) => {
    const dialog = h(
      "dialog",
      { onclose: () => { resolve(dialog.returnValue === "yes"); dialog.remove(); } },
      h("form", { method: "dialog" },
        h("h2", {}, title),
        content,
        h("div", { class: "buttons" },
          // Not the one that the Enter key presses.
          h("button", { type: "button", onclick: () => dialog.close("no") }, "Cancel"),
          h("button", { value: "yes", class: isDangerous ? "danger" : "primary" }, action))),
    );
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Show something in a dialog until the user closes it. */
export function tell(title, content) {
  const dialog = h("dialog", { onclose: () => dialog.remove() },
    h("form", { method: "dialog" }, h("h2", {}, title), content, h("div", { class: "buttons" }, h("button", {}, "Close"))));
  document.body.append(dialog);
  dialog.showModal();
}

/** Show a short message at the bottom of the page. */
export function notify(text, isError = false) {
  const note = h("div", { class: isError ? "note bad" : "note", role: "status" }, text);
  document.body.append(note);
  setTimeout(() => note.remove(), isError ? 10000 : 4000);
}
