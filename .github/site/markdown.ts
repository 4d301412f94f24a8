import type { MarkdownEnv, MarkdownOptions, MarkdownRenderer } from 'vitepress';
import { breakCodeBetweenWords, labelTableCells, markFlags } from './layout.ts';
import { addressOf, type Site, sitePathOf, targetOf } from './site.ts';

type Token = ReturnType<MarkdownRenderer['parse']>[number];

/** Makes VitePress read Markdown as GitHub does, without its own extensions. */
export function markdownOptions(site: Site): MarkdownOptions {
  return {
    html: false,
    linkify: false,
    attrs: { disable: true },
    anchor: { slugify: githubAnchorOf },
    codeTransformers: [{ postprocess: markFlags }],
    config: (md) => {
      md.disable('emoji');
      allowAnchorsAndComments(md);
      rewriteLinks(md, site);
      breakCodeBetweenWords(md);
      labelTableCells(md);
      passToVueAsString(md);
    },
  };
}

/** As a template, a page would be slow to compile, and Vue would evaluate {{ .Values }} in it. */
function passToVueAsString(md: MarkdownRenderer): void {
  const render = md.renderer.render.bind(md.renderer);
  md.renderer.render = (tokens, options, env) => {
    const html = render(tokens, options, env);
    if (env.isForSearch) return html;
    return `<div v-html="${md.utils.escapeHtml(JSON.stringify(html))}"></div>`;
  };
}

/** The search index needs no syntax highlighting, so this drops the language of code blocks. */
export function renderForSearch(markdown: string, env: MarkdownEnv, md: MarkdownRenderer): string {
  return md.render(markdown.replace(/^( *```)\w+$/gm, '$1'), { ...env, isForSearch: true });
}

function githubAnchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

/** These are the only HTML in the manual. Anything else in angle brackets stays text. */
function allowAnchorsAndComments(md: MarkdownRenderer): void {
  md.inline.ruler.before('autolink', 'anchor_or_comment', (state, silent) => {
    if (state.src[state.pos] !== '<') return false;
    const [html, id] =
      /^(?:<a id="([^"]+)"><\/a>|<!--.*?-->)/s.exec(state.src.slice(state.pos)) ?? [];
    if (html === undefined) return false;
    if (!silent && id !== undefined) {
      state.push('anchor_open', 'a', 1).attrSet('id', id);
      state.push('anchor_close', 'a', -1);
    }
    state.pos += html.length;
    return true;
  });
}

function rewriteLinks(md: MarkdownRenderer, site: Site): void {
  const sources = new Map(site.pages.map((path) => [sitePathOf(path), path]));
  md.core.ruler.push('site_links', ({ tokens, env }) => {
    const page = sources.get((env as MarkdownEnv).relativePath);
    if (page === undefined) return;
    for (const token of flatten(tokens)) {
      const attribute = token.type === 'image' ? 'src' : 'href';
      const href = token.attrGet(attribute);
      const target = href === null || href.startsWith('#') ? undefined : targetOf(page, href);
      if (target === undefined) continue;
      const address = addressOf(site, target);
      // VitePress adds the base to links, but not to images.
      token.attrSet(attribute, token.type === 'image' ? site.base + address.slice(1) : address);
    }
  });
}

/** Returns the tokens of blocks together with those of their text. */
export function flatten(tokens: readonly Token[]): readonly Token[] {
  return tokens.flatMap((token) => [token, ...(token.children ?? [])]);
}
