import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const folder = 'docs/deploy/monitoring';
const hasPromtool = spawnSync('promtool', ['--version']).status === 0;

test.each(['alerts.yaml', 'dashboard.json'])('%s uses only metrics that exist', (file) => {
  const named = readFileSync(`${folder}/${file}`, 'utf8').match(/\be2d_\w+/g) ?? [];
  const known = readFileSync('src/node/reports/metrics-text.ts', 'utf8');
  expect(named.length).toBeGreaterThan(5);
  expect([...new Set(named)].filter((name) => !known.includes(`'${name}'`))).toEqual([]);
});

test.runIf(hasPromtool)('each alert fires under its condition', () => {
  const ran = spawnSync('promtool', ['test', 'rules', 'alerts_test.yaml'], { cwd: folder });
  expect(`${ran.stdout}${ran.stderr}`).toContain('SUCCESS');
});
