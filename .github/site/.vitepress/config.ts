import { type DefaultTheme, defineConfig } from 'vitepress';
import { markdownOptions, renderForSearch } from '../markdown.ts';
import { type Entry, readNavigation } from '../navigation.ts';
import { allowLongQueries, miniSearch } from '../search.ts';
import { type Site, sitePathOf } from '../site.ts';

const settings = process.env['SITE'];
if (settings === undefined) throw new Error('Build the site with "npm run site".');
const site: Site = JSON.parse(settings);
const shortRef = /^[\da-f]{40}$/.test(site.ref) ? site.ref.slice(0, 7) : site.ref;

function sidebarItemOf({ title, path, children }: Entry): DefaultTheme.SidebarItem {
  return {
    // The theme inserts this as HTML.
    text: title.replaceAll('&', '&amp;').replaceAll('<', '&lt;'),
    link: `/${sitePathOf(path).replace(/(^|\/)index\.md$|\.md$/, '$1')}`,
    ...(children.length > 0 && { collapsed: true, items: children.map(sidebarItemOf) }),
  };
}

export default defineConfig({
  title: 'e2d',
  description: 'Run and back up etcd clusters',
  base: site.base,
  srcDir: 'dist/pages',
  cacheDir: 'dist/cache',
  // An empty icon keeps browsers from requesting /favicon.ico outside the base path.
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  metaChunk: true,
  markdown: markdownOptions(site),
  vite: {
    // The search index is one large chunk, which is loaded only when somebody searches.
    build: { chunkSizeWarningLimit: 2000 },
    plugins: [
      allowLongQueries,
      {
        // The server bundle runs once, during the build, so its size does not matter.
        name: 'whole-server-bundle',
        apply: (_config, { isSsrBuild }) => isSsrBuild === true,
        config: () => ({ build: { rollupOptions: { treeshake: false } } }),
      },
    ],
  },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/install' },
      { text: `Built from ${shortRef}`, link: `${site.repository}/tree/${site.ref}` },
      { text: 'Repository', link: site.repository },
    ],
    sidebar: readNavigation(site.source).map(({ title, entries }) => ({
      text: title,
      items: entries.map(sidebarItemOf),
    })),
    search: {
      provider: 'local',
      options: { detailedView: true, _render: renderForSearch, miniSearch },
    },
  },
});
