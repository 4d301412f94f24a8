import { describe, expect, test } from 'vitest';
import type { PodFacts, Release, UpgradeFacts } from '../../../../machines/helm-upgrade/facts.ts';
import { judgeUpgrade } from '../../../../machines/helm-upgrade/judge-upgrade.ts';
import { blockersIn, findingText } from '../../../../machines/preflight/finding.ts';

interface Change extends Partial<Omit<UpgradeFacts, 'pods'>> {
  /** One character for each installed pod: `+` serves, `-` is down, and `?` is silent. */
  readonly pods: string;
  readonly pod?: Partial<PodFacts>;
  readonly to?: Partial<Release>;
}

const values = { image: 'e2d:1', persistence: '8Gi', 'config.zone': 'a' };
const recorded = { podChecksum: 'old', override: '', values };
const restart = { podChecksum: 'new' };
const changing = (name: string) => ({ ...restart, values: { ...values, [name]: 'other' } });

function factsOf({ pods, pod, to, ...rest }: Change): UpgradeFacts {
  const size = pods.length;
  const podOf = (sign: string, ordinal: number): PodFacts => ({
    name: `e2d-${ordinal}`,
    state: sign === '+' ? 'serving' : sign === '-' ? 'down' : 'silent',
    detail: 'is like that',
    schemes: sign === '?' ? [] : ['http'],
    etcdVersion: sign === '+' ? '3.5.30' : null,
    clusterSize: sign === '?' ? null : size,
    voters: sign === '+' ? size : null,
    hasDifferingData: false,
    ...pod,
  });
  return {
    installed: { size, attempted: recorded, applied: recorded },
    wanted: { ...recorded, size, ...to },
    pods: [...pods].map(podOf),
    access: pods.includes('+') ? { kind: 'granted' } : null,
    valueProblems: [],
    etcdVersion: '3.5.30',
    ...rest,
  };
}

const judge = (change: Change) => judgeUpgrade(factsOf(change));
const refusalOf = (change: Change) => blockersIn(judge(change).findings).map(findingText).join();
const problem = (value: string, isTolerated: boolean) => ({
  valueProblems: [{ value, cause: 'It is wrong.', isTolerated }],
});
const wrongPassword = { access: { kind: 'password', cause: 'rejected' } } as const;
const retry = { size: 3, attempted: { ...recorded, ...restart }, applied: recorded };
const oldChart = { size: 3, attempted: { ...recorded, values: null }, applied: null };

describe('the upgrade check', () => {
  test.each<[string, Change, string]>([
    ['a shrink to a member that is down', { pods: '-++', to: { size: 1 } }, 'from 3 to 1'],
    ['a shrink to a silent member', { pods: '++?++', to: { size: 3 } }, 'network policies'],
    ['a shrink while all pods are down', { pods: '---', to: { size: 1 } }, 'replicaCount=3'],
    ['a shrink of what never started', { pods: '---', to: { size: 1 } }, 'uninstall the release'],
    [
      'a restart of unknown voters',
      { pods: '+++', pod: { voters: null, clusterSize: null }, to: restart },
      'the voters',
    ],
    [
      'a restart of three pods that remember five members',
      { pods: '+++', pod: { voters: null, clusterSize: 5 }, to: restart },
      'is not safe',
    ],
    ['any upgrade while a majority is silent', { pods: '-??' }, 'Cannot tell whether'],
    ['growth of a silent member', { pods: '?', to: { size: 3 } }, 'Cannot tell whether'],
    ['growth without quorum', { pods: '---', to: { size: 5 } }, 'replicaCount=3'],
    [
      'growth that starts too few members',
      { pods: '-', pod: { clusterSize: 7 }, to: { size: 3 } },
      'replicaCount=7',
    ],
    [
      'a restart with stalled members',
      { pods: '+++', pod: { problem: 'behind' }, to: restart },
      'not caught up',
    ],
    [
      'a shrink to a stalled member',
      { pods: '+++', pod: { problem: 'behind' }, to: { size: 1 } },
      'not caught up',
    ],
    [
      'a restart without a database',
      { pods: '+', pod: { problem: 'missing-files' }, to: restart },
      'cannot start again',
    ],
    [
      'a restart with a damaged member',
      { pods: '+++', pod: { isDamaged: true }, to: restart },
      'e2d-0 is damaged',
    ],
    [
      'a shrink to a damaged member',
      { pods: '+++', pod: { isDamaged: true }, to: { size: 1 } },
      'has damaged data',
    ],
    ['a restart that loses quorum', { pods: '-++', to: restart }, 'Restarting e2d-2'],
    ['a restart that may lose quorum', { pods: '+??', to: restart }, 'Restarting e2d-2'],
    ['a restart that leaves two of five', { pods: '+-+-+', to: restart }, 'has only 3'],
    [
      'a restart while members without pods count',
      { pods: '+++', pod: { voters: 5 }, to: restart },
      'quorum needs 3',
    ],
    [
      'a restart while the data differs',
      { pods: '+++', pod: { hasDifferingData: true }, to: restart },
      'differs',
    ],
    [
      'the retry of a restart that Kubernetes rejected',
      { pods: '-++', installed: retry, to: restart },
      'Restarting e2d-2',
    ],
    ['what may be a restart', { pods: '-++', installed: oldChart }, 'Restarting e2d-2'],
    ['a wrong password', { pods: '+++', ...wrongPassword, to: restart }, 'auth.existingSecret'],
    [
      'another CA',
      { pods: '+++', access: { kind: 'certificate', cause: 'unknown' }, to: restart },
      'tls.existingSecret',
    ],
    [
      'a resize that it cannot request',
      { pods: '+++', access: { kind: 'failed', cause: 'late' }, to: { size: 1 } },
      'Cannot request the new size',
    ],
    ['a fatal value', { pods: '---', ...problem('etcdFlags', false), to: restart }, 'etcdFlags'],
    [
      'growth with a missing Secret',
      { pods: '+', ...problem('auth.existingSecret', false), to: { size: 3 } },
      'Correct auth.existingSecret',
    ],
    [
      'a new mistake that a member would tolerate',
      { pods: '+++', ...problem('config.zonne', true), to: changing('config.zonne') },
      'Correct config.zonne',
    ],
    [
      'a resize together with a TLS step',
      { pods: '+++', to: { ...changing('tlsStep'), size: 1 } },
      'both replicaCount and the TLS step',
    ],
    [
      'a resize while the record of the last success is outdated',
      {
        pods: '+++',
        installed: { ...retry, applied: { ...recorded, ...changing('persistence') } },
        to: { size: 1 },
      },
      'delete the ConfigMap e2d-applied',
    ],
    ...['persistence', 'gossip.existingSecret'].map((name): [string, Change, string] => [
      `a resize together with ${name}`,
      { pods: '+++', to: { ...changing(name), size: 1 } },
      `both replicaCount and ${name}`,
    ]),
    ...['3.7.4', '3.4.38'].map((etcdVersion): [string, Change, string] => [
      `an image with etcd ${etcdVersion} after 3.5`,
      { pods: '+++', etcdVersion, to: changing('image') },
      'Correct image.tag',
    ]),
    [
      'etcd 3.6 after an early 3.5',
      { pods: '+', pod: { etcdVersion: '3.5.16' }, etcdVersion: '3.6.14', to: changing('image') },
      'known problem',
    ],
  ])('refuses %s', (_, change, text) => {
    expect(refusalOf(change)).toContain(text);
  });

  test.each<[string, Change]>([
    ['a shrink that removes a silent member', { pods: '+++-?', to: { size: 3 } }],
    ['growth while a member is down', { pods: '-++', to: { size: 5 } }],
    ['growth that restores quorum', { pods: '-', pod: { clusterSize: 3 }, to: { size: 3 } }],
    ['a repair without quorum', { pods: '--?', to: restart }],
    ['a restart that begins with the broken pod', { pods: '++-', to: restart }],
    ['a restart while one of five is silent', { pods: '?++++', to: restart }],
    [
      'a restart of members that e2d only remembers',
      { pods: '+++', pod: { voters: null, clusterSize: 3 }, to: restart },
    ],
    ['the restart of a single member', { pods: '+', to: restart }],
    ['the restart of one pod without e2d', { pods: '+', pod: { voters: null }, to: restart }],
    ['the repair of an unfinished shrink', { pods: '+--', pod: { voters: 1 }, to: restart }],
    [
      'a change that starts no pod, whatever is broken',
      { pods: '-++', ...wrongPassword, ...problem('etcdFlags', false) },
    ],
    ['an old mistake', { pods: '+++', ...problem('config.zone', true), to: restart }],
    [
      'a mistake that may be old',
      { pods: '+++', ...problem('config.zonne', true), installed: oldChart },
    ],
    ['larger volumes', { pods: '+++', to: changing('persistence') }],
    ['the next minor version', { pods: '+++', etcdVersion: '3.6.14', to: changing('image') }],
    [
      'a downgrade that etcd supports',
      { pods: '+++', pod: { etcdVersion: '3.6.14' }, to: changing('image') },
    ],
    ['an unsuitable image that stays', { pods: '+++', etcdVersion: '3.7.4', to: restart }],
  ])('allows %s', (_, change) => {
    expect(refusalOf(change)).toBe('');
  });

  test('asks again while the pods may answer better, but not for a wrong value', () => {
    const retries = (change: Change) => judge(change).isWorthRetrying;
    expect(retries({ pods: '???' })).toBe(true);
    expect(retries({ pods: '-++', to: restart })).toBe(true);
    expect(retries({ pods: '---', pod: { schemes: [] } })).toBe(true);
    expect(retries({ pods: '---' })).toBe(false);
    expect(retries({ pods: '+++', to: restart })).toBe(false);
    expect(retries({ pods: '???', ...problem('etcdFlags', false), to: restart })).toBe(false);
  });

  test('accepts its override for one change, once', () => {
    const override = judge({ pods: '???', to: restart }).override ?? '';
    expect(refusalOf({ pods: '???', to: { ...restart, override } })).toBe('');
    expect(refusalOf({ pods: '???', to: { podChecksum: 'third', override } })).not.toBe('');
    const again = { size: 3, attempted: { ...recorded, override }, applied: recorded };
    expect(refusalOf({ pods: '???', installed: again, to: { ...restart, override } })).not.toBe('');
  });

  test('S1: does not let an override lift a refusal that came later', () => {
    const wrong = { ...wrongPassword, to: restart };
    const to = { ...restart, override: judge({ pods: '+++', ...wrong }).override ?? '' };
    expect(refusalOf({ pods: '+++', ...wrong, to })).toBe('');
    expect(refusalOf({ pods: '-++', ...wrong, to })).toContain('Restarting e2d-2');
  });

  test('S27: refuses a rollback to other volumes, but not one after a rejected upgrade', () => {
    const kindsOf = (change: Partial<Change>) =>
      judge({ pods: '+++', isRollback: true, ...change }).findings.map(({ kind }) => kind);
    const to = changing('persistence');
    const installed = { ...retry, attempted: { ...recorded, ...to } };
    expect(kindsOf({ to })).toEqual(['rollback-of-volumes']);
    expect(kindsOf({ to, installed })).toEqual(['rollback-of-volumes']);
    expect(kindsOf({ installed })).toEqual([]);
  });

  test('has no override for a shrink', () => {
    expect(judge({ pods: '???', to: { size: 1 } }).override).toBeNull();
  });
});
