import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import {
  launchBrowser,
  type OpenedPage,
  openPage,
  type PageServer,
  readText,
  serve,
} from './open-page.ts';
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
interface TestState {
  nodes: readonly ScriptedNode[];
  served: PageServer | null;
  opened: OpenedPage | null;
}

/**
 * Gives each test its own nodes and serves the page of the first one. All tests of a file share one
 * browser, and are skipped if no browser is available.
 */
export function usePageFixture(start: () => Promise<readonly ScriptedNode[]>) {
  let browser: Browser | null = null;
  let skipReason = '';
  let state: TestState = { nodes: [], served: null, opened: null };
  let isShared = false;

  beforeAll(async () => {
    const launched = await launchBrowser();
    if ('reason' in launched) skipReason = launched.reason;
    else browser = launched;
  });
  afterAll(() => browser?.close());

  beforeEach(async (context) => {
    if (browser === null) return context.skip(skipReason);
    if (state.served !== null) return;
    state.nodes = await start();
    state.served = await serve(nodeAt(0).ask, 0, {
      readRanges: async () => rangesWithGap,
      askCertificates: async () => [certificate],
    });
  });
  afterEach(() => (isShared ? undefined : stop()));

  async function stop(): Promise<void> {
    const ended = state;
    state = { nodes: [], served: null, opened: null };
    await ended.opened?.close();
    await ended.served?.end();
    for (const node of ended.nodes) await node.stop();
  }
  /** Lets a suite's tests use the same nodes and page in turn. Loading one takes seconds of CPU. */
  function sharePage(): void {
    beforeAll(() => {
      isShared = true;
    });
    afterAll(() => {
      isShared = false;
      return stop();
    });
  }
  function nodeAt(index: number): ScriptedNode {
    const node = state.nodes[index];
    if (node === undefined) throw new Error(`this test has no node ${index}`);
    return node;
  }
  function opened(): OpenedPage {
    if (state.opened === null) throw new Error('the page is not open yet');
    return state.opened;
  }
  async function open(options: BrowserContextOptions = {}): Promise<Page> {
    if (browser === null || state.served === null) throw new Error('there is no browser');
    if (state.opened !== null) {
      if (Object.keys(options).length > 0) throw new Error('an open page cannot take options');
      return state.opened.page;
    }
    state.opened = await openPage(browser, state.served, options);
    const { page, complaints } = state.opened;
    await page
      .getByText('Live', { exact: true })
      .waitFor()
      .catch(async (cause: unknown) => {
        const shown = await readText(page, '#source, #problem');
        throw new Error(`the page is not live: ${[shown, ...complaints].join('\n')}`, { cause });
      });
    return page;
  }
  return { nodeAt, open, opened, sharePage };
}
