import { describe, expect, test } from 'vitest';
import { isInspectReport } from '../../../../src/cli/inspect/report-shape.ts';
import { InspectedRun, needsOperatorRun, suspectingRun } from '../../../support/inspect-example.ts';
import { degraded } from '../status-example.ts';

describe('the inspect report schema', () => {
  const reports = [new InspectedRun(), needsOperatorRun(), suspectingRun()].map((run) =>
    run.report(),
  );
  test.each(reports)('accepts what a node builds, also after a JSON round trip', (report) => {
    expect(isInspectReport(JSON.parse(JSON.stringify(report)))).toBe(true);
    expect(isInspectReport({ ...report, later: 'addition' })).toBe(true);
    expect(isInspectReport({ ...report, verdicts: undefined })).toBe(true);
  });

  const report = suspectingRun().report();
  // Earlier versions do not send these.
  const { membersAgeMs: _, pause: __, charts: ___, verdicts: ____, ...always } = report;
  test.each(Object.keys(always))('rejects a wrong value of "%s"', (field) => {
    expect(isInspectReport({ ...report, [field]: Symbol.for('wrong') })).toBe(false);
    expect(isInspectReport({ ...report, [field]: undefined })).toBe(false);
  });

  const [step] = report.recent;
  test.each([
    ['a step', { recent: [{ ...step, times: 'often' }] }],
    ['an effect', { recent: [{ ...step, effects: [{ id: 'x', reason: 'so' }] }] }],
    ['a fact', { decision: { ...report.decision, facts: { cited: {} } } }],
    ['a rule of another version', { decision: { ...report.decision, rule: 'S99' } }],
    ['a state value', { state: { active: 7 } }],
    ['a chart', { charts: [{ name: 'join' }] }],
    ['the list of verdicts', { verdicts: null }],
    ['a missing verdict', { verdicts: { ...report.verdicts, quorum: undefined } }],
    ['a verdict without an age', { verdicts: { ...report.verdicts, etcd: { state: 'healthy' } } }],
    [
      'an unknown state without a cause',
      { verdicts: { ...report.verdicts, backup: { state: 'unknown', checkedAgoMs: 0 } } },
    ],
    ['an active state', { active: [{ id: 'node' }] }],
  ])('rejects a report where %s is invalid', (_, wrong) => {
    expect(isInspectReport({ ...report, ...wrong })).toBe(false);
  });

  test.each([[null], ['report'], [[]], [degraded]])('rejects %j', (value) => {
    expect(isInspectReport(value)).toBe(false);
  });
});
