import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import type { UsageReport } from '../../src/cli/usage/sections.ts';
import type { Advice } from '../../src/cluster/usage/report.ts';
import { callE2dJson } from './call-e2d.ts';

interface UsageJson extends UsageReport {
  readonly advice: readonly (Advice & { readonly commands: readonly string[] })[];
}

export async function usageOf(...args: readonly string[]): Promise<UsageJson> {
  return (await callE2dJson('usage', ...args)) as unknown as UsageJson;
}

/** Runs lines as an operator would paste them. None may use etcdctl's default address. */
export async function paste(lines: readonly string[], variables: NodeJS.ProcessEnv = {}) {
  expect(variables['ETCDCTL_ENDPOINTS'] ?? lines[0]).toMatch(
    /^((export |alarms=\$\()?ETCDCTL_ENDPOINTS=)?https?:\/\/127\./,
  );
  const env = { PATH: `${process.env['E2D_ETCD_BIN_DIR']}:${process.env['PATH']}`, ...variables };
  await promisify(execFile)('sh', ['-ec', lines.join('\n')], { env });
}

export function expectFreed(advice: Advice | undefined, before: UsageReport, after: UsageReport) {
  const ratio = (before.databaseBytes - after.databaseBytes) / (advice?.freesBytes ?? 0);
  expect(ratio).toBeGreaterThan(0.8);
  expect(ratio).toBeLessThan(1.2);
}
