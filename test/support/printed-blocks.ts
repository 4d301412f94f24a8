import { readFiles } from '../architecture/project-files.ts';

/**
 * Returns the shell blocks of all pages by location, such as `docs/tutorial.md: Restore`. Further
 * blocks under one heading are numbered: `docs/tutorial.md: Restore, 2`.
 */
export function docsShellBlocks(): ReadonlyMap<string, string> {
  const blocks = new Map<string, string>();
  for (const { path, text } of readFiles(/^([A-Z]+|docs\/.*)\.md$/)) {
    let heading = '';
    let count = 0;
    const parts = text.matchAll(/^#+ (.+)$|^ *```(\w+)\n([\s\S]*?)^ *```$/gm);
    for (const [, title, language, code = ''] of parts) {
      if (title !== undefined) {
        heading = title;
        count = 0;
      }
      if (language !== 'sh') continue;
      count += 1;
      blocks.set(`${path}: ${heading}${count === 1 ? '' : `, ${count}`}`, code);
    }
  }
  return blocks;
}

let cached: ReadonlyMap<string, string> | undefined;

/** Returns the block at a location. Throws if there is none. */
export function printed(location: string): string {
  cached ??= docsShellBlocks();
  const code = cached.get(location);
  if (code === undefined) throw new Error(`no shell lines are printed at ${location}`);
  return code;
}
