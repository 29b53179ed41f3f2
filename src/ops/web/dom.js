// Builds and updates elements. A string always becomes a text node, never HTML.

const SVG_TAGS = new Set(["svg", "path", "rect", "line"]);

export const byId = (id) => document.getElementById(id);

/** element("p.quiet", {title: "..."}, "text", child). Attributes are optional; empty children are left out. */
export function element(selector, ...rest) {
  const [tag, ...classes] = selector.split(".");
  const node = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  if (classes.length) node.setAttribute("class", classes.join(" "));
  if (rest[0]?.constructor === Object) {
    for (const [name, value] of Object.entries(rest.shift())) node.setAttribute(name, value);
  }
  node.append(...rest.flat().filter(Boolean));
  return node;
}

/** Sets the children of the element `id`. It changes only what differs, so that focus and selection survive. */
export function show(id, ...children) {
  updateChildren(byId(id), element("div", ...children));
}

function updateChildren(parent, model) {
  const wanted = [...model.childNodes];
  wanted.forEach((node, index) => {
    const present = parent.childNodes[index];
    if (!present) parent.append(node);
    else if (!present.isEqualNode(node)) update(present, node);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function update(node, model) {
  if (node.nodeName !== model.nodeName || node.nodeType === Node.TEXT_NODE) {
    node.replaceWith(model);
    return;
  }
  for (const name of node.getAttributeNames()) {
    if (!model.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const { name, value } of model.attributes) node.setAttribute(name, value);
  updateChildren(node, model);
}
