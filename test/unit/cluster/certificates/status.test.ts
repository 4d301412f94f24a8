import { expect, test } from 'vitest';
import type { CertificateReading } from '../../../../machines/certificates/facts.ts';
import { statusReport } from '../../../../src/node/reports/status.ts';
import { type ChartRun, settledVoter } from '../../../support/chart-run.ts';

const clock = { nowMs: () => 0, wallTime: () => new Date(0) };
const inputs = {
  processId: 1,
  stateSinceMs: 0,
  quorumSinceMs: 0,
  lastErrorAgeMs: 90_000,
  warnings: [],
  certificates: [],
  search: null,
  room: null,
  clock,
};
const refusal = {
  rule: 'S10',
  sentence: 'b does not show what the new authorities accept',
} as const;

function reading(changes: Partial<CertificateReading>): ChartRun {
  const same = { due: [], rotation: null, inFiles: 'x', inEtcd: 'x' };
  return settledVoter().send({
    type: 'certificates.read',
    atMs: 0,
    reading: { ...same, ...changes },
  });
}

const refused = () => reading({ inFiles: 'y' }).done('takeTurn', { kind: 'refused', refusal });
const warningsOf = ({ snapshot }: ChartRun) =>
  statusReport(snapshot, inputs).warnings.filter((one) => /\bCAs?\b|certificate/.test(one));

test('does not warn when the certificates are in order', () => {
  expect(warningsOf(reading({}))).toEqual([]);
  expect(warningsOf(reading({ inFiles: 'y', inEtcd: null }))).toEqual([]);
});

test('reports why the restart for new CAs is blocked, while etcd trusts the old ones', () => {
  const run = refused();
  expect(warningsOf(run)).toEqual([
    `etcd needs a restart to load the changed CAs, but ${refusal.sentence}`,
  ]);
  const same = { due: [], rotation: null, inFiles: 'x', inEtcd: 'x' };
  run.send({ type: 'certificates.read', atMs: 1, reading: same });
  expect(warningsOf(run)).toEqual([]);
});

test('reports why a certificate was not renewed', () => {
  expect(warningsOf(reading({ due: ['peer'] }).fails('renewCertificates'))).toEqual([
    'cannot update the certificates: renewCertificates failed',
  ]);
});
