import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';

test.each([
  ['--max-txn-ops=256', 0, /^Configuration: valid/],
  ['--max-txn-opps=256', 2, /Error: etcd \S+ has no flag --max-txn-opps\./],
  ['--max-txn-ops=hunter2', 2, /Error: .*max-txn-ops/],
])('config check has the real etcd parse %s', async (flag, code, message) => {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-check-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const flags = ['--data-dir', directory, `--etcd-extra-args=${flag}`];
  const { exit, out } = await callE2d('config', 'check', ...flags);
  expect(out).toMatch(message);
  expect(out).not.toMatch(/hunter2|not checked/);
  expect(exit).toBe(code);
  expect(readdirSync(directory)).toEqual([]);
});
