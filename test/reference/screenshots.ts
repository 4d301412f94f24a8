/**
 * Takes the manual's pictures of the two web pages from real runs. With a directory as its
 * argument, it also saves the whole pages there, at desktop and phone widths.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Etcd3 } from 'etcd3';
import type { Page } from 'playwright-core';
import { projectDirectory } from '../architecture/project-files.ts';
import isolate from '../support/isolation.ts';

const cleanUp = await isolate();
process.on('exit', () => cleanUp?.());
// These modules read the isolated environment when they load.
const { launchBrowser } = await import('../integration/tools/inspect-page/open-page.ts');
const { callE2d } = await import('../support/call-e2d.ts');
const { TestCluster } = await import('../support/cluster.ts');
const { startEtcdCluster } = await import('../support/etcd-launcher.ts');
const { temporaryDirectory } = await import('../support/temporary-directory.ts');
const { testedE2d } = await import('../support/test-node.ts');

const [reviewDirectory] = process.argv.slice(2);
const directory = temporaryDirectory('screenshots');

/** Saves the page from its top to the end of the element `last`. */
async function save(page: Page, name: string, path: string, last: string): Promise<void> {
  const box = await page.locator(last).boundingBox();
  assert(box, `The page does not show ${last}.`);
  const viewport = page.viewportSize();
  assert(viewport);
  const clip = { x: 0, y: 0, width: viewport.width, height: box.y + box.height + 8 };
  await page.screenshot({ path: projectDirectory + path, clip, animations: 'disabled' });
  if (reviewDirectory === undefined) return;
  for (const width of [viewport.width, 375]) {
    await page.setViewportSize({ width, height: 800 });
    await page.screenshot({ path: join(reviewDirectory, `${name}-${width}.png`), fullPage: true });
  }
}

/** Fills a small etcd with Kubernetes objects, and rewrites one of them until etcd is full. */
async function showUsage(page: Page): Promise<void> {
  const cluster = await startEtcdCluster(1, [`--quota-backend-bytes=${8 * 2 ** 20}`]);
  const url = cluster.member(0).clientUrl;
  const client = new Etcd3({ hosts: url });
  const put = (key: string, bytes: number, manager: string) => {
    const metadata = { managedFields: [{ manager, operation: 'Update' }] };
    const object = { apiVersion: 'v1', kind: 'Object', metadata, data: 'x'.repeat(bytes) };
    return client.put(`/registry/${key}`).value(JSON.stringify(object)).exec();
  };
  try {
    await client.put('compact_rev_key').value('1');
    for (const [kind, bytes] of Object.entries({ secrets: 64e3, pods: 40e3, deployments: 20e3 })) {
      for (const namespace of ['billing', 'blog', 'shop']) {
        await put(`namespaces/${namespace}`, 100, 'kubectl');
        for (const name of 'abcde') await put(`${kind}/${namespace}/${name}`, bytes, 'kubectl');
      }
    }
    await assert.rejects(async () => {
      for (let at = 0; at < 1000; at += 1) await put('configmaps/shop/state', 1e5, 'sync-operator');
    }, /database space exceeded/);
    const file = join(directory, 'usage.html');
    const { exit, err } = await callE2d('usage', '--etcd-endpoints', url, '--html', file);
    assert.equal(exit, 0, err);
    await page.goto(pathToFileURL(file).href);
    await save(page, 'usage', 'docs/operations/usage.png', 'section:has(#treemap)');
  } finally {
    client.close();
    await cluster.stop();
  }
}

async function showInspection(page: Page): Promise<void> {
  const store = join(directory, 'backups');
  mkdirSync(store);
  const flags = ['--snapshot-backup-url', `file://${store}`];
  const cluster = new TestCluster({ size: 3, flags, defaultTimeouts: true });
  try {
    await cluster.startHealthy();
    const [program = '', ...args] = testedE2d;
    const server = spawn(
      program,
      [...args, 'inspect', '--web', '--data-dir', cluster.node(0).dataDir],
      { stdio: ['ignore', 'pipe', 'inherit'], timeout: 180_000 },
    );
    try {
      const [url] = await once(server.stdout, 'data');
      await page.goto(String(url).trim());
      await page.locator('#glance[data-health="well"]').waitFor();
      await page.locator('#backup-verdict .is-good').waitFor();
      await page.locator('#ranges .range').first().waitFor();
      await save(page, 'inspect', 'docs/debugging/inspect-web.png', 'figure[data-picture="node"]');
    } finally {
      server.kill();
    }
  } finally {
    await cluster.destroy();
  }
}

const browser = await launchBrowser();
assert(!('reason' in browser), 'Chromium is not installed.');
try {
  for (const [show, width] of [
    [showUsage, 1240],
    [showInspection, 1600],
  ] as const) {
    const page = await browser.newPage({ viewport: { width, height: 1800 } });
    page.setDefaultTimeout(120_000);
    await show(page);
    await page.close();
  }
} finally {
  await browser.close();
}
