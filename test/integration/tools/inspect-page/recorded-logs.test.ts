import { readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { beforeEach, expect, test } from 'vitest';
import { encodeBundle } from '../../../../src/cli/bundle/write-bundle.ts';
import { readText, showInternalNames } from './open-page.ts';
import { usePageFixture } from './page-of-nodes.ts';
import { ScriptedNode } from './scripted-node.ts';

const { nodeAt, open, opened, sharePage } = usePageFixture(async () => {
  const nodes = [await ScriptedNode.start('a'), await ScriptedNode.start('b')];
  for (const node of nodes) node.prepare().becomeHealthy();
  nodes[1]?.loseQuorum();
  return nodes;
});
sharePage();
beforeEach(async () => {
  const page = await open();
  const backToLive = page.getByRole('button', { name: 'Back to live' });
  if (await backToLive.isEnabled()) await backToLive.click();
  await page.getByText('Live', { exact: true }).waitFor();
});

interface DroppedFile {
  readonly name: string;
  readonly content: Buffer;
}

/** Simulates dragging files from the desktop onto the page. */
async function drop(...files: readonly DroppedFile[]): Promise<void> {
  const encoded = files.map(({ name, content }) => ({ name, base64: content.toString('base64') }));
  const dataTransfer = await opened().page.evaluateHandle(`(() => {
    const carried = new DataTransfer();
    for (const { name, base64 } of ${JSON.stringify(encoded)}) {
      const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
      carried.items.add(new File([bytes], name));
    }
    return carried;
  })()`);
  await opened().page.dispatchEvent('body', 'dragover', { dataTransfer });
  expect(await opened().page.getByText('Drop recorded logs here').isVisible()).toBe(true);
  await opened().page.dispatchEvent('body', 'drop', { dataTransfer });
}

async function logOf(index: number): Promise<DroppedFile> {
  return { name: `log${index}.jsonl`, content: await readFile(nodeAt(index).logFile) };
}

const text = (selector: string) => readText(opened().page, selector);

test('a dropped log can be browsed, with the node’s view at each step', async () => {
  const { page } = opened();
  await drop(await logOf(1));
  await page.getByText('Recorded log', { exact: true }).waitFor();
  expect(await text('h1')).toBe('e2d b');
  await showInternalNames(page);
  expect(await text('#tree')).toContain('lost');
  expect(await text('#peers')).toMatch(/c\s+alive\s+running/);
  expect(await text('#members')).toMatch(/c\s+learner\s+healthy\s+600/);
  await page.getByRole('slider').press('Home');
  expect(await text('#tree')).toMatch(/preparing/);
  expect(await text('#actors')).toMatch(/prepare\s*S18: /);
  await page.getByRole('button', { name: 'Back to live' }).click();
  await page.getByText('Live', { exact: true }).waitFor();
  expect(await text('h1')).toBe('e2d a');
  expect(opened().complaints).toEqual([]);
});

test('a bundle is shown as one timeline, with the warnings and etcd log of each node', async () => {
  const { page } = opened();
  const nodes = await Promise.all(
    ['a', 'b'].map(async (name, index) => ({
      name,
      source: name,
      headline: 'healthy',
      clockOffsetMs: 0,
      warnings: [`Warning of ${name}.`],
      status: null,
      config: null,
      etcdLog: [{ ts: null, level: 'warn', msg: `slow disk on ${name}`, fields: {} }],
      segments: [await logOf(index)],
    })),
  );
  const period = { createdAt: '2026-01-01T00:00:00.000Z', sinceMs: 1 };
  const content = gzipSync(Buffer.concat(encodeBundle(period, nodes)));
  await drop({ name: 'cut.gz', content: content.subarray(0, -20) });
  await page.getByText(/cut\.gz.*damaged/).waitFor();
  await drop({ name: 'incident.gz', content });
  await page.getByText('Recorded log', { exact: true }).waitFor();
  expect(await page.locator('#node option').allTextContents()).toEqual(['All nodes', 'a', 'b']);
  expect(await text('#bundles')).toContain('Warning of b.');
  await page.getByText('etcd log of b').click();
  await page.getByText('warn: slow disk on b').waitFor();
  expect(opened().complaints).toEqual([]);
});

test('logs of several nodes form one timeline that can be filtered by node', async () => {
  const { page } = opened();
  const packed = await logOf(0);
  const files = [
    { name: 'a.jsonl.gz', mimeType: 'application/gzip', buffer: gzipSync(packed.content) },
    { name: 'b.jsonl', mimeType: 'text/plain', buffer: (await logOf(1)).content },
  ];
  await page.locator('#files').setInputFiles(files);
  await page.getByText('Recorded log', { exact: true }).waitFor();
  const slider = page.getByRole('slider', { name: 'Timeline' });
  const all = Number(await slider.getAttribute('max'));
  const times = await page
    .locator('#steps time')
    .evaluateAll((ones) => ones.map((one) => one.getAttribute('datetime') ?? ''));
  expect(times).toEqual([...times].sort().reverse());
  expect(await text('#steps')).toMatch(/a · [\s\S]*b · |b · [\s\S]*a · /);
  await page.getByLabel('Node', { exact: true }).selectOption('a');
  expect(Number(await slider.getAttribute('max'))).toBeLessThan(all);
  expect(await text('h1')).toBe('e2d a');
});

test('a run that ends without a stop is marked as killed', async () => {
  const { page } = opened();
  const first = await logOf(0);
  const later = first.content
    .toString()
    .replace(/"run":"[^"]*"/, '"run":"second"')
    .replace(/"begunAt":"\d+/, '"begunAt":"2999');
  await drop(first, { name: 'later.jsonl', content: Buffer.from(later) });
  await page.getByRole('button', { name: /^e2d on a was killed/ }).click();
  expect(await text('#steps [aria-current]')).toContain('killed after this step');
});

test.each([
  ['of another tool', 'pod.log', '{"level":"info","msg":"hi"}\n', /not an e2d event log/],
  ['that are no text', 'x.jsonl', '\u0000\u0001\u0002', /not an e2d event log/],
  ['that are empty', 'x.jsonl', '', /x\.jsonl is empty/],
  ['of a later version', 'x.jsonl', '{"format":"e2d-events","version":9}\n', /format version is 9/],
])('files %s are refused with a clear message', async (_, name, content, message) => {
  await drop({ name, content: Buffer.from(content) });
  await opened().page.getByRole('alert').getByText(message).waitFor();
  expect(await text('#source')).toBe('Live');
  await opened().page.getByRole('button', { name: 'Dismiss' }).click();
  expect((await text('#problem')).trim()).toBe('');
});

test('a truncated log is shown up to the cut, and a corrupt one is refused', async () => {
  const { content } = await logOf(0);
  await drop({ name: 'torn.jsonl', content: content.subarray(0, content.length - 20) });
  await opened()
    .page.getByRole('alert')
    .getByText('last line of torn.jsonl is truncated')
    .waitFor();
  expect(await text('#source')).toBe('Recorded log');
  await drop({ name: 'cut.gz', content: gzipSync(content).subarray(0, 300) });
  await opened().page.getByRole('alert').getByText('Cannot decompress cut.gz').waitFor();
  const lines = content.toString().split('\n');
  const damaged = [...lines.slice(0, 2), 'rubbish', ...lines.slice(2)].join('\n');
  await drop({ name: 'bad.jsonl', content: Buffer.from(damaged) });
  await opened().page.getByRole('alert').getByText('bad.jsonl is damaged: line 3').waitFor();
});
