/** `npm run site`: builds the manual into `dist/site`. See docs/development/site.md. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { preview } from 'vite';
import { build } from 'vitepress';
import { checkLinks } from './check-links.ts';
import { findUnlistedPages, firstPage, pagesIn, readNavigation } from './navigation.ts';
import { type Site, sitePathOf, withOwner } from './site.ts';

const usage =
  'Usage: npm run site -- --repository URL [--ref COMMIT] [--base PATH] [--source DIR] [--preview]';
const tools = import.meta.dirname;

function refuse(problems: readonly string[]): never {
  process.stderr.write(`${problems.join('\n')}\n`);
  process.exit(2);
}

function readFlags() {
  const options = {
    repository: { type: 'string', default: '' },
    ref: { type: 'string', default: 'HEAD' },
    base: { type: 'string', default: '/' },
    source: { type: 'string', default: '.' },
    preview: { type: 'boolean', default: false },
  } as const;
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return refuse([error instanceof Error ? error.message : String(error), usage]);
  }
}

function siteOf(flags: ReturnType<typeof readFlags>): Site {
  const repository = flags.repository.replace(/(\.git)?\/*$/, '');
  if (!/^https?:\/\/[\w.:-]+\/[\w.-]+\/[\w.-]+$/.test(repository)) {
    refuse(['--repository needs an address such as https://github.com/OWNER/REPO.', usage]);
  }
  const source = resolve(tools, '../..', flags.source);
  const base = join('/', flags.base, '/');
  return { source, repository, ref: flags.ref, base, pages: pagesIn(readNavigation(source)) };
}

/** Keeps only the introduction, because the tables after it become the sidebar. */
function asHomePage(markdown: string): string {
  return `---\nlayout: home\n---\n\n${markdown.split(/^## /m)[0]}`;
}

/** VitePress reads one directory, so this copies the pages and images into one. */
function collect(site: Site, images: Iterable<string>): void {
  const directory = join(tools, 'dist/pages');
  rmSync(directory, { recursive: true, force: true });
  for (const page of site.pages) {
    const copy = join(directory, sitePathOf(page));
    mkdirSync(dirname(copy), { recursive: true });
    const text = withOwner(readFileSync(join(site.source, page), 'utf8'), site.repository);
    writeFileSync(copy, page === firstPage ? asHomePage(text) : text);
  }
  for (const image of images) {
    cpSync(join(site.source, image), join(directory, 'public', sitePathOf(image)));
  }
}

const flags = readFlags();
const site = siteOf(flags);
const links = await checkLinks(site);
const problems = [...findUnlistedPages(site.source), ...links.problems];
if (problems.length > 0) refuse(problems);

collect(site, links.images);
const outDir = join(site.source, 'dist/site');
// VitePress loads .vitepress/config.ts itself, and has no way to pass arguments to it.
process.env['SITE'] = JSON.stringify(site);
await build(tools, { outDir });
process.stdout.write(`Built ${site.pages.length} pages in ${outDir}\n`);

if (flags.preview) {
  // VitePress's own preview listens on all addresses.
  const { resolvedUrls } = await preview({
    configFile: false,
    appType: 'mpa',
    base: site.base,
    build: { outDir },
    preview: { host: '127.0.0.1' },
  });
  process.stdout.write(`Serving ${resolvedUrls?.local[0]} until you press Ctrl-C\n`);
}
