// Creates and finds DOM elements. Text is always inserted as text, never as HTML.

type AttributeValue = string | number | boolean | null | undefined | EventListener;
type Attributes = Readonly<Record<string, AttributeValue>>;
type Child = Node | string | number | null | undefined;
export type Content = Child | readonly Content[];

/**
 * @param tag a tag name, optionally with classes: `span.rule.quiet`
 * @param args plain objects are attributes, and everything else is content
 */
export function element(tag: string, ...args: readonly (Content | Attributes)[]): HTMLElement {
  const [name = tag, ...classes] = tag.split('.');
  const created = document.createElement(name);
  if (classes.length > 0) created.className = classes.join(' ');
  for (const arg of args) {
    if (isAttributes(arg)) setAttributes(created, arg);
    else created.append(...toNodes(arg));
  }
  return created;
}

/** Returns a label and its value, for a `dl`. */
export function pair(name: string, value: Content): Content {
  return [element('dt', name), element('dd', value)];
}

function isAttributes(arg: Content | Attributes): arg is Attributes {
  if (typeof arg !== 'object' || arg === null) return false;
  return !(arg instanceof Node) && !Array.isArray(arg);
}

function setAttributes(target: HTMLElement, attributes: Attributes): void {
  for (const [key, value] of Object.entries(attributes)) {
    if (value === false || value === null || value === undefined) continue;
    if (typeof value === 'function') target.addEventListener(key.replace(/^on/, ''), value);
    else target.setAttribute(key, value === true ? '' : String(value));
  }
}

function toNodes(content: Content): readonly (Node | string)[] {
  if (content === null || content === undefined) return [];
  if (content instanceof Node) return [content];
  return Array.isArray(content) ? content.flatMap(toNodes) : [String(content)];
}

/** Returns an element of index.html. Pass its class to get the more specific type. */
export function byId(id: string): HTMLElement;
export function byId<Found extends HTMLElement>(id: string, type: new () => Found): Found;
export function byId(id: string, type: new () => HTMLElement = HTMLElement): HTMLElement {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`The page has no ${type.name} with id "${id}".`);
  return found;
}

const renderedData = new Map<string, string>();

/** Rebuilds an element's content only if its data changed, which keeps focus and selection. */
export function fill(id: string, data: unknown, build: () => Content): void {
  const key = JSON.stringify(data);
  if (renderedData.get(id) === key) return;
  renderedData.set(id, key);
  byId(id).replaceChildren(...toNodes(build()));
}
