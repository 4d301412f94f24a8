import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Etcd3 } from 'etcd3';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, type TestContext, test } from 'vitest';
import { preparePage } from '../../../src/cli/usage/write-page.ts';
import type { UsageOverTime } from '../../../src/cluster/usage/over-time/types.ts';
import type { PrefixUsage } from '../../../src/cluster/usage/report.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { oneEtcd } from '../../support/one-etcd.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { usageOf } from '../../support/usage.ts';
import { launchBrowser, readText } from './inspect-page/open-page.ts';

const markup = '<img src=x><!--<script>{b}{a|b}&amp;';
const { url } = oneEtcd();
const directory = temporaryDirectory('usage-page');
const file = join(directory, 'usage.html');
let browser: Browser | { readonly reason: string };

beforeAll(async () => {
  browser = await launchBrowser();
  const client = new Etcd3({ hosts: url() });
  const put = (key: string | Buffer, bytes: number) =>
    client.put(key).value(Buffer.alloc(bytes, 'secret-value'));
  await put(`/app/${markup}/</script>`, 60_000);
  await put('/app/users/1', 30_000);
  await put(Buffer.from('/\xff\x1b/key', 'latin1'), 30_000);
  client.close();
});

afterAll(async () => {
  if ('close' in browser) await browser.close();
});

/** Opens the page without a network. The test fails if it logs or requests anything. */
async function open({ skip }: TestContext): Promise<Page> {
  if ('reason' in browser) return skip(browser.reason);
  const context = await browser.newContext({
    viewport: { width: 1240, height: 1300 },
    offline: true,
  });
  context.setDefaultTimeout(90_000);
  const page = await context.newPage();
  const { href } = pathToFileURL(file);
  const complaints: string[] = [];
  page.on('console', (message) => complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(String(error)));
  page.on('request', (request) => request.url() !== href && complaints.push(request.url()));
  onTestFinished(async () => {
    await context.close();
    expect(complaints).toEqual([]);
  });
  await page.goto(href);
  return page;
}

async function unfold(page: Page): Promise<void> {
  for (const summary of await page.locator('summary').all()) await summary.click();
  await page.evaluate('scrollTo(0, 0)');
}

async function pointAt(page: Page, text: string): Promise<[x: number, y: number]> {
  const label = page.locator('#treemap svg text', { hasText: text }).first();
  const { x = 0, y = 0, height = 0 } = (await label.boundingBox()) ?? {};
  return [x + 10, y + height / 2];
}

test('the treemap can be clicked into, keys stay text, and there are no values', async (context) => {
  const result = await callE2d('usage', '--etcd-endpoints', url(), '--html', file);
  expect(result).toMatchObject({ exit: 0, err: `Wrote ${file}\n` });
  expect(readFileSync(file, 'utf8')).not.toContain('secret-value');
  const page = await open(context);
  expect(await readText(page, 'header.good')).toMatch(/has enough space\s+Under 1% of the quota/);
  expect(await page.locator('table:visible').count()).toBe(0);
  await unfold(page);
  expect(await readText(page, 'table')).toContain(`/app/${markup}/</script>`);
  expect(await page.locator('#treemap').textContent()).toContain('escaped:/%FF%1B/');

  await page.mouse.move(...(await pointAt(page, markup)));
  await expect.poll(() => readText(page, '.tooltip')).toContain(`/app/${markup}/\n`);
  await page.mouse.click(...(await pointAt(page, markup)));
  const path = () => page.locator('#path button').allTextContents();
  await expect.poll(path).toEqual(['All keys', '/app/', `${markup}/`]);
  expect(await page.locator('img').count()).toBe(0);
  expect(await page.locator('script').count()).toBe(2);

  await page.getByRole('button', { name: '/app/' }).click();
  await page.getByRole('combobox').selectOption({ label: 'users/' });
  await expect.poll(path).toEqual(['All keys', '/app/', 'users/']);
  expect(await page.locator('#treemap').textContent()).not.toContain(markup);

  await page.setViewportSize({ width: 375, height: 800 });
  expect((await page.locator('td:last-child').first().boundingBox())?.width).toBeGreaterThan(300);
});

test('the timeline shows a gap as a gap, and writers as text', async (context) => {
  const hour = (at: number) => new Date(Date.UTC(2026, 0, 1, at)).toISOString();
  const likelyWriters = [{ name: markup, writes: 7 }];
  const total = { writes: 7, deletions: 0, writtenBytes: 70, growthBytes: 0, likelyWriters };
  const overTime: UsageOverTime = {
    ...{ from: hour(0), to: hour(3), total, busiestKeys: [], hasForgottenKeys: false },
    kinds: [],
    groups: [{ name: '/app/', ...total }],
    timeline: [3, null, 4].map((writes, at) => ({
      ...{ from: hour(at), to: hour(at + 1), writes, writtenBytes: writes, growthBytes: writes },
      coverage: writes === null ? 'none' : 'full',
    })),
    gaps: [{ from: hour(1), to: hour(2), reason: 'not-recorded' }],
  };
  await (await preparePage(file))({ ...(await usageOf('--etcd-endpoints', url())), overTime });
  const page = await open(context);
  expect(await page.locator('#timeline').textContent()).toContain('Gap');
  await unfold(page);
  expect(await readText(page, 'pre')).toContain(markup);
  expect(await readText(page, 'pre')).not.toContain('Timeline:');
  const tooltipAt = async (x: number) => {
    await page.locator('#timeline').hover({ position: { x, y: 150 } });
    return readText(page, '#timeline .tooltip');
  };
  await expect.poll(() => tooltipAt(240)).toContain('Writes: 3');
  await expect.poll(() => tooltipAt(620)).toContain('Gap: unknown writes');
});

test('a full database is an emergency, and one huge key leaves room for the others', async (context) => {
  const report = await usageOf('--etcd-endpoints', url());
  const part = (prefix: string, liveBytes: number, ...children: PrefixUsage[]): PrefixUsage => ({
    ...{ prefix, name: prefix, isKey: children.length === 0, children },
    ...{ keys: 1, liveBytes, oldRevisions: 0, oldBytes: 0 },
  });
  const huge = part('/a/b/', 9_900, part(`/a/b/${markup}`, 9_900));
  const tree = part('', 10_000, part('/a/', 10_000, huge, part('/a/small', 100)));
  const write = await preparePage(file);
  await write({ ...report, tree, isFull: true, quotaBytes: report.largestMemberBytes });
  const page = await open(context);
  expect(await readText(page, 'header.emergency h1')).toContain('is full, and etcd rejects writes');
  expect(await page.getByRole('meter').getAttribute('aria-valuenow')).toBe('100');
  expect(await page.locator('#path button').allTextContents()).toEqual(['All keys', '/a/']);
  expect(await page.locator('#treemap').textContent()).toContain('/a/small');
  expect(await readText(page, '#treemap-note')).toMatch(/^Not to scale: \/a\/b\/ holds 99%/);

  await write({ ...report, tree: part('', 9_900, huge), quotaBytes: null });
  await page.reload();
  expect(await readText(page, 'header.unknown')).toContain('of the assumed quota');
  expect(await readText(page, '#treemap-note')).toBe(`All data is in /a/b/${markup}`);
  expect(await page.locator('#treemap').isVisible()).toBe(false);
});

test('the commands on a page name no cluster, because it is read on other machines', async () => {
  const report = await usageOf('--etcd-endpoints', url());
  const steps = [{ kind: 'defragment' }] as const;
  const advice = [
    { action: 'defragment', group: null, freesBytes: 1, needsOwner: false, steps },
  ] as const;
  const source = { ...report.source, isLocalNode: true };
  await (await preparePage(file))({ ...report, source, advice });
  expect(readFileSync(file, 'utf8')).toContain(
    '<pre>ETCDCTL_ENDPOINTS=&#60;MEMBER_URL&#62; etcdctl',
  );
});

test('--html replaces only a page, and checks its path first', async () => {
  const snapshot = join(directory, 'snapshot.db');
  writeFileSync(snapshot, 'precious');
  for (const path of [snapshot, directory, join(directory, 'missing/usage.html')]) {
    const { exit, out, err } = await callE2d('usage', '--etcd-endpoints', url(), '--html', path);
    expect({ exit, out }).toEqual({ exit: 1, out: '' });
    expect(err).toContain(`Cannot write ${path}`);
  }
  expect(readFileSync(snapshot, 'utf8')).toBe('precious');
});
