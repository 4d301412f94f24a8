import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

/** The transitive static imports of a module. */
function loadedBy(path: string, found = new Set<string>()): Set<string> {
  if (found.has(path)) return found;
  found.add(path);
  const source = readFileSync(path, 'utf8');
  for (const [, kind, from = ''] of source.matchAll(/^import (type )?[^;]*?'([^']+)';/gms)) {
    if (kind !== undefined) continue;
    if (from.startsWith('.')) loadedBy(fileURLToPath(new URL(from, `file://${path}`)), found);
    else found.add(from);
  }
  return found;
}

const cli = fileURLToPath(new URL('../../../src/cli/', import.meta.url));

test.each(['main.ts', 'commands/version.ts', 'status/status.ts', 'help.ts'])(
  '%s starts fast: it loads no package but cac, which is small',
  (file) => {
    const loaded = [...loadedBy(cli + file)];
    const packages = loaded.filter((name) => !name.startsWith('/') && !name.startsWith('node:'));
    expect(packages.filter((name) => name !== 'cac')).toEqual([]);
  },
);

test('reading a config file loads yaml but not zod', () => {
  const loaded = [...loadedBy(`${cli}../base/config/config-file.ts`)];
  expect(loaded).toContain('yaml');
  expect(loaded).not.toContain('zod');
});

test.each(['main.ts', 'status/status.ts', 'snapshot/list.ts', 'restore/recover.ts'])(
  '%s loads TLS only on first use',
  (file) => {
    const loaded = [...loadedBy(cli + file)];
    expect(loaded.filter((name) => /^node:(tls|https|http2)$/.test(name))).toEqual([]);
  },
);
