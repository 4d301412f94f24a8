import { expect, test } from 'vitest';
import { createLog } from '../../../src/log/create-log.ts';
import { logAdminRequest } from '../../../src/node/control.ts';

test('logs who made a request, in both log formats', async () => {
  const order = { kind: 'approve', snapshotId: null, lineage: null } as const;
  const caller = {
    ...({ kind: 'remote', name: 'olga', role: 'operator' } as const),
    address: '10.0.0.9',
    serialNumber: '01',
  };
  const asked = { method: 'restore', parameters: { order }, isOrder: true, refusal: null };
  for (const format of ['json', 'pretty'] as const) {
    const lines: string[] = [];
    const destination = { write: (line: string) => void lines.push(line) };
    const log = await createLog({ level: 'info', format, destination });
    logAdminRequest({ ...asked, caller }, log);
    const told = lines.join('');
    expect(told).toContain('request from olga (operator, 10.0.0.9): restore or recover.');
    expect(told).toMatch(/askedBy\W+kind\W+remote/);
    expect(told).not.toContain('[object');
  }
});
