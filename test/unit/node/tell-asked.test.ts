import { expect, test } from 'vitest';
import { createLog } from '../../../src/base/log/create-log.ts';
import { logAdminRequest } from '../../../src/node/control.ts';

test.each([
  ['approve', 'restore'],
  ['rebuild', 'recover'],
])('logs who made a request to %s, in both log formats', async (kind, command) => {
  const order = { kind, snapshotId: null, lineage: null } as const;
  const caller = {
    ...({ kind: 'remote', name: 'olga', role: 'operator' } as const),
    address: '10.0.0.9',
    serialNumber: '01',
  };
  const request = { method: 'restore', parameters: { order }, isMutation: true, refusal: null };
  for (const format of ['json', 'pretty'] as const) {
    const lines: string[] = [];
    const destination = { write: (line: string) => void lines.push(line) };
    const log = await createLog({ level: 'info', format, destination });
    logAdminRequest({ ...request, caller }, log);
    const output = lines.join('');
    expect(output).toContain(`request from olga (operator, 10.0.0.9): ${command}.`);
    expect(output).toMatch(/askedBy\W+kind\W+remote/);
    expect(output).not.toContain('[object');
  }
});

test('logs a request for a snapshot once, however often the caller polls', async () => {
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };
  const log = await createLog({ level: 'info', format: 'json', destination });
  const request = { method: 'saveSnapshot', isMutation: true, refusal: null };
  for (const parameters of [{}, { since: 1 }, { since: 1 }])
    logAdminRequest({ ...request, parameters, caller: { kind: 'local' } }, log);
  expect(lines).toHaveLength(1);
});
