import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import { launchBrowser, type Opened, openPage, type Served, serve } from './open-page.ts';
import type { ScriptedNode } from './scripted-node.ts';

const at = (time: string) => Date.parse(`2026-01-02T${time}Z`);
const certificate = {
  role: 'peer',
  path: '/p',
  subject: 'a',
  notAfter: '2027-01-01T00:00:00Z',
  leftMs: 864e6,
};
const rangesWithGap = [
  { lineage: 'l1', fromRevision: 1, toRevision: 400, fromMs: at('00:00'), toMs: at('09:00') },
  { lineage: 'l1', fromRevision: 420, toRevision: 900, fromMs: at('09:01'), toMs: at('23:00') },
];

/** The state of one test: its nodes, and the first node's page once it is opened. */
interface Staged {
  nodes: readonly ScriptedNode[];
  served: Served | null;
  opened: Opened | null;
}

/**
 * Gives each test its own nodes and serves the page of the first one. All tests of a file share one
 * browser, and are skipped if no browser is available.
 */
export function pageOfNodes(start: () => Promise<readonly ScriptedNode[]>) {
  let browser: Browser | null = null;
  let noBrowser = '';
  let staged: Staged = { nodes: [], served: null, opened: null };

  beforeAll(async () => {
    const launched = await launchBrowser();
    if ('reason' in launched) noBrowser = launched.reason;
    else browser = launched;
  });
  afterAll(() => browser?.close());

  beforeEach(async (context) => {
    staged = { nodes: [], served: null, opened: null };
    if (browser === null) return context.skip(noBrowser);
    staged.nodes = await start();
    staged.served = await serve(nodeAt(0).ask, 0, {
      readRanges: async () => rangesWithGap,
      askCertificates: async () => [certificate],
    });
  });
  afterEach(async () => {
    await staged.opened?.close();
    await staged.served?.end();
    for (const node of staged.nodes) await node.stop();
  });

  function nodeAt(index: number): ScriptedNode {
    const node = staged.nodes[index];
    if (node === undefined) throw new Error(`this test has no node ${index}`);
    return node;
  }
  function opened(): Opened {
    if (staged.opened === null) throw new Error('the page is not open yet');
    return staged.opened;
  }
  async function open(options: BrowserContextOptions = {}): Promise<Page> {
    if (browser === null || staged.served === null) throw new Error('there is no browser');
    staged.opened = await openPage(browser, staged.served, options);
    const { page } = staged.opened;
    await page.getByText('Live', { exact: true }).waitFor();
    return page;
  }
  return { nodeAt, open, opened };
}
