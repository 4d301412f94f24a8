import { describe, expect, test } from 'vitest';
import { statesActiveIn } from '../../../../machines/state-names.ts';
import { withDescendants } from '../../../../src/node/chart-model/chart.ts';
import { definitionHash } from '../../../../src/node/chart-model/definition-hash.ts';
import { ownCharts } from '../../../../src/node/chart-model/own-charts.ts';
import { readChart } from '../../../../src/node/chart-model/read-chart.ts';
import { renderDot } from '../../../../src/tools/visualize/dot.ts';
import { highlightSvg } from '../../../../src/tools/visualize/highlight.ts';
import { readPicture } from '../../../../src/tools/visualize/pictures.ts';
import { subjectsOf } from '../../../../src/tools/visualize/views.ts';
import { doorMachine, stillOpen } from './door-chart.ts';

const active = statesActiveIn('active.running.(etcd.up.healthy quorum.held backup.taking)');

function markedIn(svg: string): ReadonlySet<string> {
  const found = svg.matchAll(/<g [^>]*class="[^"]*\bactive\b[^"]*" data-state="([^"]*)"/g);
  return new Set([...found].map(([, id]) => id ?? ''));
}

describe('the bundled diagrams', () => {
  test('are read by name, and match the current chart version', async () => {
    for (const { name, chart } of ownCharts().flatMap(subjectsOf)) {
      expect(await readPicture(name)).toContain(`data-definition-hash="${definitionHash(chart)}"`);
    }
  });

  test('show every state except the frame of child charts', async () => {
    for (const chart of ownCharts()) {
      const pictures = await Promise.all(subjectsOf(chart).map(({ name }) => readPicture(name)));
      const missing = withDescendants(chart.root)
        .filter(({ id }) => !pictures.some((svg) => svg.includes(`data-state="${id}"`)))
        .map(({ key }) => key);
      expect([[], [chart.name, 'inactive']]).toContainEqual(missing);
    }
    expect(await readPicture('backup')).toMatch(/<text[^>]*>[^<]*done: takeSnapshot/);
  });

  test('of the supervisor fit on one screen and name the five paths', async () => {
    const svg = await readPicture('node');
    const [, width, height] = /width="(\d+)" height="(\d+)"/.exec(svg) ?? [];
    expect(Number(width)).toBeLessThanOrEqual(1920);
    expect(Number(height)).toBeLessThanOrEqual(1000);
    const paths = [
      'restart-existing',
      'join',
      'bootstrap-new',
      'remove-dead-then-rejoin',
      'restore-from-snapshot',
    ];
    for (const path of paths) expect(svg.replaceAll('&#45;', '-')).toContain(`>${path}</text>`);
  });

  test.each(['node', 'deciding'])('of %s say when each path is chosen', async (name) => {
    const arrows = (await readPicture(name))
      .split('<g ')
      .filter((group) => /\[(decidedTo\(|isAdmitted)/.test(group));
    expect(arrows).toHaveLength(7);
    for (const arrow of arrows) expect(arrow).toMatch(/<text[^>]*>[^<[]*\w+ \w+/);
  });

  test('name an effect as replay does', async () => {
    expect(await readPicture('shutdown')).toMatch(/<text[^>]*>[^<]*takeLastSnapshot/);
    expect(await readPicture('shutdown')).toMatch(/<text[^>]*>[^<]*uploadLastChanges/);
  });

  test('of the parts of the member fit on one screen', async () => {
    const parts = ownCharts()
      .flatMap(subjectsOf)
      .filter(({ isDetail }) => isDetail);
    expect(parts.map(({ name }) => name)).toContain('member-etcd');
    for (const { name } of parts) {
      const [, width, height] = /width="(\d+)" height="(\d+)"/.exec(await readPicture(name)) ?? [];
      expect(Number(width), name).toBeLessThanOrEqual(1920);
      expect(Number(height), name).toBeLessThanOrEqual(1080);
    }
  });

  test.each(['unheard-of', '../package', '', 'a/b'])('are not found as "%s"', async (name) => {
    await expect(readPicture(name)).rejects.toMatchObject({
      code: 'E2D_NO_PICTURE',
      message: expect.stringContaining(`Cannot read the diagram "${name}" from`),
    });
  });
});

describe('highlighting a diagram', () => {
  test.each([
    ['node', ['node.active', 'node.active.running']],
    ['backup', ['backup.active.snapshots', 'backup.active.snapshots.taking']],
    ['join', []],
  ])('marks the active states of %s, and no other', async (name, ids) => {
    expect(markedIn(highlightSvg(await readPicture(name), active))).toEqual(new Set(ids));
  });

  test('changes only classes, and can be repeated for other states', async () => {
    const plain = await readPicture('node');
    expect(markedIn(plain)).toEqual(new Set());
    const once = highlightSvg(plain, active);
    const stopped = statesActiveIn('stopped');
    expect(highlightSvg(once, stopped)).toBe(highlightSvg(plain, stopped));
    const withoutMarks = once.replaceAll(' active"', '"').replace(' at-one-moment"', '"');
    expect(withoutMarks).toBe(plain);
  });

  test('adds the wrapped caption below, and enlarges the image for it', async () => {
    const plain = await readPicture('join');
    const wide = 'and so on, and so forth, '.repeat(12).trim();
    const caption = `at 12:00 <decides> because "the facts" are & stay unknown, ${wide}`;
    const svg = highlightSvg(plain, active, { caption });
    const lines = [
      ...svg.matchAll(/<text class="moment" x="20" y="(\d+)" font-size="13">([^<]*)</g),
    ];
    expect(lines.map(([, , text]) => text).join(' ')).toBe(
      `at 12:00 &lt;decides&gt; because &quot;the facts&quot; are &amp; stay unknown, ${wide}`,
    );
    expect(lines.length).toBeGreaterThan(1);
    const heightOf = (text: string) => Number(/ height="(\d+)"/.exec(text)?.[1]);
    expect(heightOf(svg)).toBeGreaterThan(Number(lines.at(-1)?.[1]));
    expect(Number(lines[0]?.[1])).toBeGreaterThan(heightOf(plain));
    expect(svg).toContain(`viewBox="0 0 ${/ width="(\d+)"/.exec(svg)?.[1]} ${heightOf(svg)}"`);
  });
});

describe('the Graphviz source', () => {
  const door = readChart('door', doorMachine);
  const dot = renderDot(door, { active: stillOpen });

  test('has a cluster for each state with children, and a box for every other', () => {
    const states = withDescendants(door.root).slice(1);
    const [parents, leaves] = [
      states.filter((state) => state.states.length > 0),
      states.filter((state) => state.states.length === 0),
    ];
    expect([...dot.matchAll(/subgraph "cluster_([^"]*)" \{/g)].map(([, id]) => id)).toEqual(
      parents.map(({ id }) => id),
    );
    for (const { id } of leaves) {
      expect(dot).toContain(`"${id}" [label="`);
    }
  });

  test('marks the active states', () => {
    const marked = [...dot.matchAll(/id="state-([^"]*)", class="\w+ active"/g)];
    expect(marked.map(([, id]) => id)).toEqual([
      'door.open',
      'door.open.leaf',
      'door.open.leaf.still',
    ]);
  });

  test('clips arrows at the edge of a cluster, and reverses those that lead back', () => {
    expect(dot).toMatch(/"door.opening" -> "door.open.leaf.still\.\(initial\)" .*lhead="cluster_/);
    expect(dot).toMatch(/"door.locked" -> "door.opening" .*error: latch.*dir="back"/);
  });

  test('escapes quotes and backslashes', () => {
    const root = { ...door.root.states[0], description: 'says "no\\way"' };
    const chart = { ...door, root: { ...door.root, states: [{ ...door.root, ...root }] } };
    expect(renderDot(chart)).toContain('says \\"no\\\\way\\"');
  });
});
