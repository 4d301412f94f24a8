import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import {
  afterAll,
  beforeAll,
  describe,
  expect,
  onTestFinished,
  type TestContext,
  test,
} from 'vitest';
import { sitePathOf } from '../../../.github/site/site.ts';
import { projectDirectory, projectFiles } from '../../architecture/project-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { launchBrowser, openPage, readText } from '../tools/inspect-page/open-page.ts';
import { type Question, questions } from './search-questions.ts';

const repository = 'https://git.example/Some-Owner/some-repo';
const base = '/some-repo/';
const phone = { width: 375, height: 740 };
const directory = temporaryDirectory('site');
const npmRunSite = ['run', '--silent', 'site', '--', '--repository', repository];

/** Text that Vue, HTML or VitePress's own extensions would otherwise interpret. */
const literal = '{{ 1 + 1 }} <time> <script>alert(1)</script> :100: {#id}';
const extraPage = `# Odd <b> text

<!-- A comment. -->

${literal}

\`${literal}\`

If an address shows \`OWNER\`, replace it. Pull \`oci://ghcr.io/OWNER/charts/e2d\`.

## 3.6: \`--wal_dir\` & more

[heading](#36---wal_dir--more) [manifest](../deploy/daemonset.yaml) [changes](../../CHANGELOG.md)
`;

function writeFiles(source: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    fs.mkdirSync(join(source, path, '..'), { recursive: true });
    fs.writeFileSync(join(source, path), text);
  }
}

/** Describes each question that has none of its pages among the first three results. */
async function findMisses(
  page: Page,
  asked: readonly Omit<Question, 'source'>[],
): Promise<readonly string[]> {
  await page.getByRole('button', { name: 'Search' }).click();
  const input = page.getByRole('searchbox');
  const box = page.locator('.VPLocalSearchBox');
  const results = box.locator('a.result');
  const misses: string[] = [];
  for (const { text, pages } of asked) {
    // Results stay on the page until the next search has run, so clear them first.
    await input.fill('zzzzzzzz');
    await box.locator('.no-results').waitFor();
    await input.fill(text);
    expect(await input.inputValue()).toBe(text);
    await box.locator('a.result, .no-results').first().waitFor();
    const found = await results.evaluateAll((all) =>
      all.slice(0, 3).map((link) => String(link.getAttribute('href'))),
    );
    const paths = found.map((href) =>
      href.replace(/\/#.*/, '/index.md').replace(/\.html#.*/, '.md'),
    );
    if (pages.some((path) => paths.includes(base + sitePathOf(path)))) continue;
    misses.push(`${text}\n  wanted: ${pages.join(' or ')}\n  found: ${found.join(', ')}`);
  }
  return misses;
}

test('broken links and pages outside the navigation fail the build', () => {
  const source = join(directory, 'broken');
  writeFiles(source, {
    'docs/README.md': '# Manual\n\n| Page |\n| --- |\n| [A](a.md) |\n| [Gone](gone.md) |\n',
    'docs/a.md': `# A\n[1](#a) [2](#b) [3](../NOTES.md#b) [4](../src/x.ts) ![5](${repository}.png)`,
    'docs/unlisted.md': '# Unlisted\n',
    'NOTES.md': '# Notes\n',
  });
  const { status, stderr } = spawnSync('npm', [...npmRunSite, '--source', source], {
    cwd: projectDirectory,
    encoding: 'utf8',
    timeout: 500_000,
  });
  expect(
    stderr.split('\n').filter((line) => line.startsWith('docs/')),
    stderr,
  ).toEqual([
    'docs/unlisted.md is not in the navigation. Add it to a table in docs/README.md.',
    'docs/README.md: gone.md does not exist.',
    'docs/a.md: #b has no such heading.',
    'docs/a.md: ../NOTES.md#b has no such heading.',
    'docs/a.md: ../src/x.ts does not exist.',
    `docs/a.md: ${repository}.png is an image on another host.`,
  ]);
  expect(status).toBe(2);
  expect(fs.existsSync(join(source, 'dist'))).toBe(false);
});

describe('the site', () => {
  const source = join(directory, 'project');
  const output = join(source, 'dist/site');
  let server: ChildProcess | undefined;
  let browser: Browser | { readonly reason: string } | undefined;
  let url = '';

  beforeAll(async () => {
    fs.cpSync(join(projectDirectory, 'docs'), join(source, 'docs'), { recursive: true });
    for (const name of new Set(projectFiles().map((path) => path.replace(/\/.*/, '')))) {
      if (name !== 'docs') fs.symlinkSync(join(projectDirectory, name), join(source, name));
    }
    writeFiles(source, { 'docs/operations/odd.md': extraPage });
    const flags = ['--source', source, '--base', base, '--ref', 'v1', '--preview'];
    const child = spawn('npm', [...npmRunSite, ...flags], {
      cwd: projectDirectory,
      detached: true,
    });
    server = child;
    url = await new Promise<string>((resolve, reject) => {
      let printed = '';
      const read = (chunk: Buffer) => {
        printed += chunk;
        const [, address] = /Serving (\S+) /.exec(printed) ?? [];
        if (address !== undefined) resolve(address);
      };
      child.stdout.on('data', read);
      child.stderr.on('data', read);
      child.on('close', () => reject(new Error(`The build failed:\n${printed}`)));
    });
    browser = await launchBrowser();
  }, 600_000);

  afterAll(async () => {
    if (server?.pid !== undefined && server.exitCode === null) process.kill(-server.pid);
    if (browser !== undefined && 'close' in browser) await browser.close();
  });

  /** The test fails if the page logs anything, or requests anything outside the site. */
  async function open({ skip }: TestContext, path: string, viewport?: typeof phone): Promise<Page> {
    if (browser === undefined || 'reason' in browser) return skip(browser?.reason);
    const address = { url, loginUrl: url + path };
    const { page, complaints, close } = await openPage(browser, address, viewport && { viewport });
    onTestFinished(async () => {
      const seen = [...complaints];
      await close();
      expect(seen).toEqual([]);
    });
    // Buttons do nothing until Vue has taken over the page.
    await page.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
    return page;
  }

  const showsTitle = (page: Page, title: string) =>
    page.locator('main h1', { hasText: title }).waitFor();

  test('has every file and anchor that its pages link to', () => {
    const files = fs.readdirSync(output, { recursive: true, encoding: 'utf8' });
    const pages = new Map(
      files
        .filter((name) => name.endsWith('.html'))
        .map((name) => [name, fs.readFileSync(join(output, name), 'utf8')]),
    );
    expect(pages.size).toBeGreaterThan(100);
    const isBroken = (name: string, href: string) => {
      const { pathname, hash } = new URL(href, url + name);
      const file = pathname.replace(/\/$/, '/index.html').slice(base.length);
      if (!pathname.startsWith(base) || !files.includes(file)) return true;
      return hash !== '' && !pages.get(file)?.includes(` id="${hash.slice(1)}"`);
    };
    const broken = [...pages].flatMap(([name, html]) =>
      [...html.matchAll(/<(?:a [^>]*?href="(?!https?:)|\w+ [^>]*?src=")([^"]*)"/g)]
        .filter(([, href = '']) => isBroken(name, href))
        .map(([, href]) => `${name}: ${href}`),
    );
    expect(broken).toEqual([]);
  });

  test('opens with a promise, and has a sidebar that leads to every page', async (context) => {
    const page = await open(context, '');
    const count = (selector: string) => page.locator(`.VPHome :is(${selector})`).count();
    const counts = await Promise.all(['h1', 'li', 'img', 'h2, table, pre'].map(count));
    expect(counts).toEqual([1, 3, 1, 0]);
    await page.getByRole('link', { name: 'Get started' }).click();
    await showsTitle(page, 'Tutorial');
    const builtFrom = page.getByRole('link', { name: 'Built from v1' });
    expect(await builtFrom.getAttribute('href')).toBe(`${repository}/tree/v1`);
    const sidebar = page.locator('.VPSidebar');
    const pages = projectFiles().filter((path) => /^docs\/.*\.md$/.test(path));
    expect(await sidebar.locator('a').count()).toBeGreaterThanOrEqual(pages.length);

    await sidebar.getByRole('link', { name: 'Runbooks', exact: true }).click();
    await showsTitle(page, 'Runbooks');
    await sidebar.getByRole('link', { name: 'The database is full' }).click();
    await showsTitle(page, 'The database is full');
    expect(page.url()).toBe(`${url}runbooks/the-database-is-full.html`);
    await page.goBack();
    await showsTitle(page, 'Runbooks');
  });

  test('finds runbooks, flags and error codes', async (context) => {
    const page = await open(context, '');
    await page.getByRole('button', { name: 'Search' }).click();
    const results = page.locator('.VPLocalSearchBox a.result');
    const search = async (text: string, path: string) => {
      await page.getByRole('searchbox').fill(text);
      const firstFive = () =>
        results.evaluateAll((all) => all.slice(0, 5).map((link) => link.getAttribute('href')));
      await expect.poll(firstFive).toContainEqual(expect.stringContaining(base + path));
    };
    await search('E2D_BAD_CONFIG', 'reference/error-codes.html');
    await search('--wal-dir', 'operations/wal-disk.html');
    await search('database is full', 'runbooks/the-database-is-full.html');
    await results.and(page.locator('[href*="the-database-is-full.html"]')).first().click();
    await showsTitle(page, 'The database is full');
  });

  test('answers at least 18 of 20 questions from public reports', async (context) => {
    expect(questions).toHaveLength(20);
    const labels = questions.flatMap(({ pages }) => pages);
    expect(labels.filter((path) => !fs.existsSync(join(source, 'docs', path)))).toEqual([]);
    const misses = await findMisses(await open(context, ''), questions);
    expect(misses.length, `Misses:\n${misses.join('\n')}\n`).toBeLessThanOrEqual(2);
  });

  test('finds a runbook despite words that it does not have', async (context) => {
    const misses = await findMisses(await open(context, ''), [
      { text: 'etcd says database space exceeded', pages: ['runbooks/the-database-is-full.md'] },
      {
        text: 'two of three machines are gone for good',
        pages: ['runbooks/quorum-is-lost-permanently.md'],
      },
    ]);
    expect(misses).toEqual([]);
  });

  test('shows text as text, and keeps the links that work on GitHub', async (context) => {
    const page = await open(context, 'operations/odd.html');
    const text = await readText(page, 'main');
    expect(text.split('\n').filter((line) => line === literal)).toHaveLength(2);
    expect(text).not.toContain('A comment');
    expect(text.split('\n')).toContain('Pull oci://ghcr.io/some-owner/charts/e2d.');
    await page.locator('.VPSidebar').getByRole('link', { name: 'Odd <b> text' }).waitFor();
    expect(await page.locator('main h2').getAttribute('id')).toBe('36---wal_dir--more');
    const link = (name: string) => page.locator('main').getByRole('link', { name, exact: true });
    expect(await link('manifest').getAttribute('href')).toBe(
      `${repository}/blob/v1/docs/deploy/daemonset.yaml`,
    );
    await link('changes').click();
    await showsTitle(page, 'Changelog');
  });

  test('has a menu on a phone, and wide tables and commands do not widen it', async (context) => {
    const page = await open(context, '', phone);
    const width = () => page.evaluate('document.documentElement.scrollWidth');
    expect(await width()).toBe(phone.width);
    await page.getByRole('link', { name: 'Get started' }).click();
    await showsTitle(page, 'Tutorial');
    expect(await width()).toBe(phone.width);
    const flag = page.locator('main pre .flag', { hasText: '--snapshot-backup-url' });
    expect(await flag.evaluate((element) => element.getClientRects().length)).toBe(1);
    await page.getByRole('button', { name: 'Menu' }).click();
    await page
      .locator('.VPSidebar')
      .getByRole('link', { name: 'Configuration', exact: true })
      .click();
    await showsTitle(page, 'Configuration reference');
    expect(await width()).toBe(phone.width);
  });
});
