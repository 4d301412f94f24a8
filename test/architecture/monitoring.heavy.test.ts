import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { hasPromtool } from '../support/alerts.ts';

const directory = 'docs/deploy/monitoring';

test.each(['alerts.yaml', 'dashboard.json'])('%s uses only metrics that exist', (file) => {
  const usedMetrics = readFileSync(`${directory}/${file}`, 'utf8').match(/\be2d_\w+/g) ?? [];
  const metricsSource = readFileSync('src/node/reports/metrics-text.ts', 'utf8');
  expect(usedMetrics.length).toBeGreaterThan(5);
  expect([...new Set(usedMetrics)].filter((name) => !metricsSource.includes(`'${name}'`))).toEqual(
    [],
  );
});

test.runIf(hasPromtool)('each alert fires under its condition', () => {
  const result = spawnSync('promtool', ['test', 'rules', 'alerts_test.yaml'], { cwd: directory });
  expect(`${result.stdout}${result.stderr}`).toContain('SUCCESS');
});
