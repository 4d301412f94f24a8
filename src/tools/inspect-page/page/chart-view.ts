// Shows the statechart diagrams ("pictures"), and highlights active states and transitions taken.

import type { ChartDescription, PictureDescription } from '../protocol.ts';
import { type Arrow, arrowsTaken } from './arrows.ts';
import { downloadText } from './download.ts';
import { byId, element } from './elements.ts';
import { splitCamelCase } from './format-text.ts';
import { leavesOf, shortId, supervisor } from './state-path.ts';

const flashMs = 1600;
/** Below this scale the small text in a picture is unreadable, so it is hidden. */
const legibleScale = 0.72;
const smallestScale = 0.5;
const followActive = 'follow';

interface Picture {
  readonly name: string;
  readonly state: string;
  readonly isOverview: boolean;
  readonly isDetail: boolean;
  readonly svg: SVGSVGElement;
  readonly scroller: HTMLElement;
  /** Only the lifecycle chart is open at first. */
  readonly fold: HTMLDetailsElement;
  readonly states: readonly { readonly id: string; readonly box: SVGGElement }[];
  readonly arrows: readonly (Arrow & { readonly group: SVGGElement })[];
}

export class ChartView {
  #pictures: readonly Picture[] = [];
  #shown: readonly Picture[] = [];
  #active: ReadonlySet<string> = new Set();
  #zoom = 1;
  /** The active states that were last scrolled into view. */
  #scrolledTo = '';
  readonly #flashTimers = new Map<SVGGElement, number>();

  static async load(chart: ChartDescription): Promise<ChartView> {
    const view = new ChartView();
    view.#pictures = await Promise.all(chart.pictures.map((picture) => view.#draw(picture)));
    view.#fillPictureMenu();
    byId('pictures').replaceChildren(...view.#pictures.map(({ fold }) => fold));
    new ResizeObserver(() => view.#resize()).observe(byId('pictures'));
    view.#updateVisible();
    return view;
  }

  constructor() {
    byId('picture').addEventListener('change', () => {
      this.#updateVisible();
      for (const { fold, isOverview } of this.#pictures) {
        fold.open = isOverview || (this.#shown.length === 1 && !fold.hidden);
      }
    });
    byId('smaller').addEventListener('click', () => this.#setZoom(this.#zoom / 1.25));
    byId('larger').addEventListener('click', () => this.#setZoom(this.#zoom * 1.25));
    byId('fit').addEventListener('click', () => this.#setZoom(1));
  }

  /** Highlights exactly the given states. */
  show(ids: readonly string[]): void {
    this.#active = new Set(ids);
    for (const { states } of this.#pictures) {
      for (const { id, box } of states) box.classList.toggle('active', this.#active.has(id));
    }
    for (const picture of this.#pictures) {
      const leaves = leavesOf(ids).filter((id) => id.startsWith(`${picture.state}.`));
      const active = leaves.map((id) => splitCamelCase(shortId(id))).join(', ') || 'nothing';
      picture.svg.setAttribute('aria-label', `The ${picture.name} chart. Active: ${active}.`);
    }
    this.#updateVisible();
    const activeKey = ids.join();
    if (activeKey !== this.#scrolledTo) this.#scrollToActive();
    this.#scrolledTo = activeKey;
  }

  /** Briefly highlights the arrows that a step took and the states that it entered. */
  flash(before: readonly string[], after: readonly string[], event: string, order = 0): void {
    const entered = after.filter((id) => !before.includes(id));
    for (const { arrows, states } of this.#pictures) {
      for (const arrow of arrowsTaken(arrows, before, after, event))
        this.#highlight(arrow.group, 'taken', order);
      for (const { id, box } of states) {
        if (entered.includes(id)) this.#highlight(box, 'entered', order);
      }
    }
  }

  #highlight(group: SVGGElement, name: 'taken' | 'entered', order: number): void {
    clearTimeout(this.#flashTimers.get(group));
    group.classList.remove(name);
    // Reading the size forces a layout, which lets the animation restart.
    group.getBoundingClientRect();
    group.style.setProperty('--order', String(Math.min(order, 5)));
    group.classList.add(name);
    const end = () => group.classList.remove(name);
    this.#flashTimers.set(group, setTimeout(end, flashMs + Math.min(order, 5) * 200));
  }

  async #draw({ name, state, description, isDetail }: PictureDescription): Promise<Picture> {
    const file = `${name}.svg`;
    const text = (await downloadText(`/${file}`)).replace(/<style>[\s\S]*?<\/style>/, '');
    const parsed = new DOMParser().parseFromString(text, 'image/svg+xml').documentElement;
    for (const decoration of parsed.querySelectorAll(
      ':scope > .paper, :scope > .heading, :scope > .subtitle, :scope > .caption, ' +
        ':scope > .legend, :scope > g:has(> .legend), :scope > title',
    )) {
      decoration.remove();
    }
    const svg = document.importNode(parsed, true);
    if (!(svg instanceof SVGSVGElement)) throw new Error(`${file} is not an SVG image.`);
    const scroller = element('section.scroller', { 'aria-label': `Diagram of ${name}` });
    scroller.append(svg);
    const figure = element('figure', scroller, { 'data-picture': name });
    const fold = document.createElement('details');
    fold.append(element('summary', element('strong', name), ` ${description}`), figure);
    fold.open = name === supervisor;
    fold.addEventListener('toggle', () => this.#resize());
    return {
      name,
      state,
      isOverview: name === supervisor,
      isDetail,
      svg,
      scroller,
      fold,
      states: [...svg.querySelectorAll<SVGGElement>('g[data-state]')].map((box) => ({
        id: box.dataset['state'] ?? '',
        box,
      })),
      arrows: [...svg.querySelectorAll<SVGGElement>('g[data-from]')].map((group) => ({
        group,
        from: group.dataset['from'] ?? '',
        to: group.dataset['to'] ?? '',
        events: group.dataset['event']?.split('|') ?? [],
      })),
    };
  }

  #fillPictureMenu(): void {
    byId('picture').replaceChildren(
      element('option', { value: followActive }, 'Active charts'),
      ...this.#pictures.map(({ name }, index) => element('option', { value: index }, name)),
    );
  }

  #updateVisible(): void {
    const { value } = byId('picture', HTMLSelectElement);
    const isShown = ({ isOverview, isDetail, state }: Picture, index: number) =>
      value === followActive
        ? isOverview || (!isDetail && this.#active.has(state))
        : Number(value) === index;
    const shown = this.#pictures.filter(isShown);
    for (const picture of this.#pictures) picture.fold.hidden = !shown.includes(picture);
    const changed =
      shown.length !== this.#shown.length || shown.some((one, i) => one !== this.#shown[i]);
    this.#shown = shown;
    if (changed) this.#resize();
  }

  #setZoom(zoom: number): void {
    this.#zoom = Math.min(6, Math.max(0.4, zoom));
    this.#resize();
  }

  #resize(): void {
    for (const { svg, scroller, fold, isOverview } of this.#shown) {
      if (!fold.open) continue;
      if (svg.dataset['width'] === undefined) cropToDrawing(svg);
      const width = Number(svg.dataset['width']);
      const isAlone = this.#shown.length === 1;
      const largest = isAlone ? 1.2 : isOverview ? 1 : 0.95;
      const fitting = Math.min(largest, scroller.clientWidth / width);
      const scale = Math.max(smallestScale, fitting) * this.#zoom;
      svg.style.width = `${Math.floor(width * scale)}px`;
      svg.classList.toggle('small', scale < legibleScale);
      const overflows = scroller.scrollWidth > scroller.clientWidth + 1;
      const isTall = scroller.scrollHeight > scroller.clientHeight + 1;
      if (overflows || isTall) scroller.tabIndex = 0;
      else scroller.removeAttribute('tabindex');
    }
    this.#scrollToActive();
  }

  /** Centers the active state in each picture that is wider than its container. */
  #scrollToActive(): void {
    for (const { scroller, states } of this.#shown) {
      const box = states.findLast(({ id }) => this.#active.has(id))?.box;
      if (box === undefined || scroller.scrollWidth <= scroller.clientWidth) continue;
      const [inner, outer] = [box.getBoundingClientRect(), scroller.getBoundingClientRect()];
      scroller.scrollBy({
        left: inner.left + inner.width / 2 - outer.left - outer.width / 2,
        top: inner.top + inner.height / 2 - outer.top - outer.height / 2,
      });
    }
  }
}

/** Crops the space of the removed heading and legend, whose text the page shows elsewhere. */
function cropToDrawing(svg: SVGSVGElement): void {
  for (const node of svg.querySelectorAll('g.node')) {
    const title = node.querySelector('text');
    const frame = node.querySelector<SVGGraphicsElement>('path, polygon')?.getBBox();
    if (title === null || frame === undefined) continue;
    const baseline = frame.y + frame.height / 2 + 6;
    title.style.setProperty('--shift', `${baseline - Number(title.getAttribute('y'))}px`);
  }
  const { x, y, width, height } = svg.getBBox();
  svg.setAttribute('viewBox', `${x - 8} ${y - 8} ${width + 16} ${height + 16}`);
  svg.removeAttribute('width');
  svg.removeAttribute('height');
  svg.dataset['width'] = String(Math.ceil(width + 16));
}
