import { checkStore, type StoreReport } from '../../adapters/object-stores/check-store.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type { Invocation } from '../command.ts';
import { table } from '../output/table.ts';
import { isOn } from '../own-flags.ts';
import { inStore } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inStore(invocation, async ({ snapshots: { catalogue }, signal }) => {
    // Fails for a missing bucket, and for the mount point of a share that is not mounted.
    await catalogue.mark({ signal });
    const report = await checkStore(catalogue.store.objects, { signal });
    const isJson = isOn('json', invocation);
    invocation.terminal.out(`${isJson ? JSON.stringify(report, null, 2) : render(report)}\n`);
    return report.result === 'failed' ? 1 : 0;
  });
}

const verdicts = {
  passed: 'passed all checks',
  warning: 'works, with warnings',
  failed: 'lacks behavior that e2d needs',
};

function render({ place, result, checks, leftBehind }: StoreReport): string {
  const rows = checks.map((check) => [check.title, check.result]);
  const lines = [
    `The backup store ${place} ${verdicts[result]}.`,
    '',
    ...table(['CHECK', 'RESULT'], rows),
  ];
  for (const { title, problem, consequence } of checks) {
    if (problem !== null) lines.push('', `${title}: ${problem}`, `Consequence: ${consequence}`);
  }
  const [directory] = leftBehind[0]?.split('/') ?? [];
  if (directory !== undefined) {
    lines.push('', `Could not delete the test objects in ${directory}/. e2d ignores them.`);
  }
  return lines.map((line) => sanitize(line)).join('\n');
}
