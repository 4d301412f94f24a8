import type { ECharts } from 'echarts/core';
import type { PrefixUsage } from '../../../cluster/usage/report.ts';
import { byId, element } from '../../inspect-page/page/elements.ts';
import { bytes } from '../../inspect-page/page/format-text.ts';

/** The page opens inside a prefix that holds nearly everything, such as `/registry/`. */
const dominantShare = 0.95;
/** If the first view still has such a part, it gets only this share of the area. */
const maxDrawnShare = 0.7;
const shownLevels = 2;

/** From the root to a prefix. */
type Path = readonly PrefixUsage[];

interface Tile {
  readonly title: string;
  readonly prefix: string;
  readonly liveBytes: number;
  readonly oldBytes: number;
  readonly keys: number;
  /** Where a click leads. */
  readonly target: Path;
}

const sizeOf = ({ liveBytes, oldBytes }: Pick<Tile, 'liveBytes' | 'oldBytes'>) =>
  liveBytes + oldBytes;

/** Shows two levels of the tree, and opens a prefix when it is clicked. */
export function drawTreemap(chart: ECharts, root: PrefixUsage): void {
  const start = startOf(root);
  const first = start.at(-1) ?? root;
  const note = byId('treemap-note');
  if (bytesBesideLargest(first) === 0) {
    const only = dominantParts(root).at(-1);
    note.textContent = only ? `All data is in ${only.prefix}` : 'There are no keys.';
    byId('treemap').hidden = true;
    return;
  }
  let tiles: Tile[] = [];
  const show = (path: Path) => {
    tiles = [];
    const data = dataOf(path, tiles, shownLevels);
    const [shrunk] = path.at(-1) === first ? dominantParts(first) : [];
    if (shrunk !== undefined && data[0] !== undefined) {
      data[0].value = (bytesBesideLargest(first) * maxDrawnShare) / (1 - maxDrawnShare);
    }
    note.textContent = shrunk
      ? `Not to scale: ${shrunk.prefix} holds ${percentOf(shrunk, first)}%, and is drawn smaller.`
      : '';
    chart.setOption(
      optionOf(data, (item) => tileOf(item, tiles)),
      { notMerge: true },
    );
    showNavigation(path, show);
  };
  chart.on('click', (item) => {
    const target = tileOf(item, tiles)?.target;
    if (target !== undefined) show(target);
  });
  show(start);
}

function percentOf(part: PrefixUsage, whole: PrefixUsage): number {
  return Math.floor((100 * sizeOf(part)) / sizeOf(whole));
}

/** Returns the part that holds nearly all of a prefix, the one that holds nearly all of it, etc. */
function dominantParts(node: PrefixUsage): PrefixUsage[] {
  const [largest] = node.children;
  const isDominant = largest !== undefined && sizeOf(largest) >= dominantShare * sizeOf(node);
  return isDominant ? [largest, ...dominantParts(largest)] : [];
}

function bytesBesideLargest(node: PrefixUsage): number {
  return sizeOf(node) - sizeOf(node.children[0] ?? node);
}

/** Follows the dominant parts to the one that has the most to show besides its largest block. */
function startOf(root: PrefixUsage): Path {
  const path = [root, ...dominantParts(root)];
  const others = path.map(bytesBesideLargest);
  return path.slice(0, others.indexOf(Math.max(...others)) + 1);
}

/** The library gets only numbers, because it reads names as templates and as HTML. */
function dataOf(path: Path, tiles: Tile[], levels: number): { value: number }[] {
  const node = path.at(-1);
  if (node === undefined || node.children.length === 0 || levels === 0) return [];
  const datumOf = (tile: Tile, children: readonly object[] = []) => ({
    tile: tiles.push(tile) - 1,
    value: sizeOf(tile),
    ...(children.length > 0 ? { children } : { itemStyle: { color: colorOf(tile) } }),
  });
  const data = node.children.map((child) => {
    const target = child.children.length > 0 ? [...path, child] : path;
    const children = dataOf([...path, child], tiles, levels - 1);
    return datumOf({ ...child, title: child.name, target }, children);
  });
  const restOf = (field: 'liveBytes' | 'oldBytes' | 'keys') =>
    node.children.reduce((rest, child) => rest - child[field], node[field]);
  const rest = {
    ...{ title: '(all others)', prefix: `The rest of ${node.prefix || 'the keys'}`, target: path },
    ...{ liveBytes: restOf('liveBytes'), oldBytes: restOf('oldBytes'), keys: restOf('keys') },
  };
  return sizeOf(rest) > 0 ? [...data, datumOf(rest)] : data;
}

function colorOf(tile: Tile): string {
  const oldShare = tile.oldBytes / sizeOf(tile);
  const name = oldShare < 1 / 3 ? 'live' : oldShare < 2 / 3 ? 'mixed' : 'old';
  return getComputedStyle(document.body).getPropertyValue(`--${name}`).trim();
}

interface Item {
  readonly data?: unknown;
}

function tileOf({ data }: Item, tiles: readonly Tile[]): Tile | undefined {
  return tiles[Number(Object(data).tile)];
}

function optionOf(data: readonly object[], tileFor: (item: Item) => Tile | undefined) {
  const labelWith = (separator: string) => (item: Item) => {
    const tile = tileFor(item);
    return tile === undefined ? '' : `${tile.title}${separator}${bytes(sizeOf(tile))}`;
  };
  const upperLabel = { show: true, height: 24, color: '#1c2430', formatter: labelWith('  ') };
  return {
    animation: false,
    tooltip: { confine: true, formatter: (item: Item) => tooltipOf(tileFor(item)) },
    series: {
      ...{ type: 'treemap', data, left: 0, right: 0, top: 0, bottom: 0 },
      ...{ roam: false, nodeClick: false, breadcrumb: { show: false } },
      label: { formatter: labelWith('\n'), fontSize: 13, lineHeight: 17 },
      levels: [
        { itemStyle: { gapWidth: 4 } },
        { upperLabel, itemStyle: { borderColor: '#e3e8ef', borderWidth: 2, gapWidth: 1 } },
      ],
    },
  };
}

function tooltipOf(tile: Tile | undefined): HTMLElement | string {
  if (tile === undefined) return '';
  const { prefix, keys, liveBytes, oldBytes } = tile;
  return element(
    'div.tooltip',
    element('b', prefix),
    element('div', `Keys: ${keys.toLocaleString('en')}`),
    element('div', `Live data: ${bytes(liveBytes)}`),
    element('div', `Old revisions: ${bytes(oldBytes)}`),
  );
}

/** The list offers the same steps as the tiles, for the keyboard and for tiles too small to hit. */
function showNavigation(path: Path, show: (path: Path) => void): void {
  const prefixes = path.at(-1)?.children.filter(({ children }) => children.length > 0) ?? [];
  const steps = path.map((node, at) =>
    element(
      'button',
      { onclick: () => show(path.slice(0, at + 1)), disabled: at === path.length - 1 },
      node.name || 'All keys',
    ),
  );
  const onchange = ({ target }: Event) => {
    const chosen = target instanceof HTMLSelectElement && prefixes[target.selectedIndex - 1];
    if (chosen) show([...path, chosen]);
  };
  const list = element(
    'select',
    { 'aria-label': 'Open a prefix', onchange },
    ['Open…', ...prefixes.map(({ name }) => name)].map((name) => element('option', name)),
  );
  byId('path').replaceChildren(...steps, ...(prefixes.length > 0 ? [list] : []));
}
