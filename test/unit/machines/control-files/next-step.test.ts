import { describe, expect, test } from 'vitest';
import type {
  ClusterSpec,
  ControlCommand,
  ControlFiles,
} from '../../../../machines/control-files/control-files.ts';
import { nextControlStep } from '../../../../machines/control-files/next-step.ts';

const cluster = { lineage: 'oak', ancestors: ['seed'], version: '3.5.7', refuse: () => null };
const spec = (memberCount = 3, etcdVersion = '3.5.7'): ClusterSpec => ({
  memberCount,
  etcdVersion,
});

function nextStepFor(
  files: Partial<ControlFiles>,
  { agreed = spec() as ClusterSpec | null, ordered = spec(3, ''), more = {} } = {},
) {
  const all = { spec: spec(), isMarkedCreated: true, commands: [], problems: [], ...files };
  return nextControlStep(
    { files: all, agreed: { spec: agreed }, ordered },
    { ...cluster, ...more },
  );
}

const command: ControlCommand = {
  key: 'control/1/_command.json',
  backup: 's1',
  timestamp: '1',
  clusterSpec: null,
  lineage: null,
};

describe('a cluster spec', () => {
  test.each<[string, ClusterSpec | null, ClusterSpec | null, ClusterSpec, object | null]>([
    ['that matches the cluster needs no step', spec(), spec(), spec(3, ''), null],
    [
      'that changed is a request',
      spec(5),
      spec(),
      spec(),
      { kind: 'order', wanted: { memberCount: 5 } },
    ],
    [
      'that changed in one field requests only that field',
      spec(3, '3.6.14'),
      spec(),
      spec(5),
      { kind: 'order', wanted: { etcdVersion: '3.6.14' } },
    ],
    [
      'is updated when the cluster changes',
      spec(),
      spec(),
      spec(5, '3.6.14'),
      { kind: 'write', spec: spec(5, '3.6.14') },
    ],
    ['that is missing is written again', null, spec(), spec(), { kind: 'write', spec: spec() }],
    [
      'is remembered once it matches the cluster',
      spec(5),
      spec(),
      spec(5),
      { kind: 'agree', spec: spec(5) },
    ],
    [
      'from kops without a version requests no version',
      spec(3, ''),
      spec(3, ''),
      spec(3, '3.6.14'),
      null,
    ],
  ])('%s', (_, file, agreed, ordered, step) => {
    const expected = step === null ? null : expect.objectContaining(step);
    expect(nextStepFor({ spec: file }, { agreed, ordered })).toEqual({
      step: expected,
      problem: null,
    });
  });

  test.each<[string, ClusterSpec | 'unreadable', ClusterSpec | null, RegExp]>([
    [
      'is not a request if the cluster has changed too',
      spec(7),
      spec(5),
      /file \(7 members.* cluster \(3 members/,
    ],
    [
      'is not a request until it has matched the cluster once',
      spec(5),
      null,
      /\(5 members, etcd 3.5.7\) and/,
    ],
    ['with an even size is refused', spec(4), spec(), /the size must be 1, 3, 5 or 7/],
    [
      'with a version that does not exist is refused',
      spec(3, '9.9.9'),
      spec(),
      /not a full version such as/,
    ],
    ['that is damaged is refused', 'unreadable', spec(), /damaged/],
  ])('%s', (_, file, agreed, problem) => {
    expect(nextStepFor({ spec: file }, { agreed })).toEqual({
      step: null,
      problem: expect.stringMatching(problem),
    });
  });

  test('is not written until the running etcd version is known', () => {
    const verdict = nextStepFor({ spec: null }, { more: { version: '' } });
    expect(verdict).toEqual({ step: null, problem: null });
  });
});

test('only rewrites a missing cluster-created marker while the cluster is running', () => {
  expect(nextStepFor({ isMarkedCreated: false, spec: null }).step).toEqual({ kind: 'mark' });
});

test.each<[string | null | undefined, object | null]>([
  ['oak', null],
  [undefined, null],
  [null, { kind: 'claim' }],
  ['seed', { kind: 'claim' }],
])('control files owned by %s belong to this cluster', (owner, step) => {
  const given = owner === undefined ? {} : { owner };
  expect(nextStepFor(given)).toEqual({ step, problem: null });
});

test.each([
  ['elm', /another cluster \(lineage elm\)\. Give this cluster its own backup store/],
  ['unreadable', /does not name a valid cluster/],
])('control files owned by %s are ignored and left unchanged (S25)', (owner, problem) => {
  const others = nextStepFor({ owner, spec: spec(1), isMarkedCreated: false, commands: [command] });
  expect(others).toEqual({ step: null, problem: expect.stringMatching(problem) });
});

test('claims a lost cluster’s control files if their command restored this cluster', () => {
  const files = { spec: spec(1), isMarkedCreated: true, commands: [command], problems: [] };
  const reading = { files: { ...files, owner: 'elm' }, agreed: null, ordered: spec() };
  expect(nextControlStep({ ...reading, restoredFrom: 's1' }, cluster).step).toEqual({
    kind: 'claim',
  });
  expect(nextControlStep({ ...reading, restoredFrom: 's2' }, cluster).step).toBeNull();
});

test('does not run commands that predate this lineage', () => {
  const files = { spec: spec(1), isMarkedCreated: true, commands: [command], problems: [] };
  const reading = { files, agreed: null, ordered: spec() };
  expect(nextControlStep(reading, cluster).step).toEqual({
    kind: 'begin',
    commands: [command],
    restoredFrom: null,
  });
});

describe('a restore command', () => {
  const given = { ...command, lineage: 'oak' };
  const order = { kind: 'goBack', snapshotId: 's1', lineage: 'oak' };

  test('is refused unless it names the running lineage that it discards (S2)', () => {
    const { step } = nextStepFor({ commands: [command, given] });
    const why = expect.stringContaining(
      'would discard the writes of lineage oak since that backup',
    );
    expect(step).toEqual({ kind: 'refuse', command, why });
  });

  test('that names the lineage becomes the same request as "e2d restore"', () => {
    expect(nextStepFor({ commands: [given] }).step).toEqual({
      kind: 'restore',
      command: given,
      order,
    });
  });

  test('that the node refuses is answered with the reason', () => {
    const { step } = nextStepFor(
      { commands: [given] },
      { more: { refuse: () => 'a node is away' } },
    );
    expect(step).toEqual({ kind: 'refuse', command: given, why: 'a node is away' });
  });
});

test('takes no action when the control files cannot be read', () => {
  const verdict = nextControlStep({ code: 'E2D_STORE_UNREACHABLE', message: 'no answer' }, cluster);
  expect(verdict).toEqual({ step: null, problem: 'they cannot be read (no answer)' });
});
