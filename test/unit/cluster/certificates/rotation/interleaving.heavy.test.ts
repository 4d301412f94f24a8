import { firstValueFrom } from 'rxjs';
import { describe, expect, test } from 'vitest';
import type { Member } from '../../../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import type { NewFile } from '../../../../../src/adapters/x509/certificate-files.ts';
import { chainsTo } from '../../../../../src/adapters/x509/examine.ts';
import { readCertificates } from '../../../../../src/adapters/x509/read-certificates.ts';
import { RotationFollower } from '../../../../../src/cluster/certificates/rotation/follow-rotation.ts';
import type {
  FileAccess,
  NodeFiles,
} from '../../../../../src/cluster/certificates/rotation/node-files.ts';
import {
  abortRotation,
  advanceRotation,
  beginRotation,
  readRotationState,
} from '../../../../../src/cluster/certificates/rotation/rotation-operations.ts';
import { SeededRandom } from '../../../../../src/tools/simulation/seeded-random.ts';
import { randomRuns } from '../../../../support/samples.ts';
import { fingerprintOf, issue, now, type TestCa, testCa } from './authorities.ts';
import { FakeKeyspace, Interleaver } from './stage.ts';

const oldCa = await testCa('old');
const newCa = await testCa('new');
const peerCa = await testCa('peers');
const roles = ['server', 'peer', 'client'] as const;
const bounds = { timeoutMs: 1_000 };
const silentLog = { info: () => undefined, warn: () => undefined };
const clock = { wallTime: () => now, setTimeout: () => null, clearTimeout: () => undefined };

const indexes = [0, 1, 2];
const members: readonly Member[] = indexes.map((index) => ({
  id: `a${index}`,
  name: `n${index}`,
  peerUrls: [`https://127.0.0.${index + 1}:2380`],
  clientUrls: [`https://127.0.0.${index + 1}:2379`],
  learner: false,
}));

/** A node's disk, its running etcd, and its running e2d. */
class TestMachine {
  readonly disk = new Map<string, string>();
  readonly files: NodeFiles;
  etcd = { clients: '', peers: '' };
  e2d = { trusted: '', client: '' };

  private constructor(separatePeers: boolean) {
    this.files = {
      trusted: separatePeers ? ['ca', 'peer-ca'] : ['ca'],
      pairs: roles.map((role) => ({ role, certFile: role, keyFile: `${role}.key` })),
    };
  }

  static async make(index: number, { separatePeers }: { separatePeers: boolean }) {
    const machine = new TestMachine(separatePeers);
    machine.disk.set('ca', oldCa.certificate);
    machine.disk.set('peer-ca', peerCa.certificate);
    for (const role of roles) {
      const ca = separatePeers && role === 'peer' ? peerCa : oldCa;
      const pair = await issue(ca, role, [`127.0.0.${index + 1}`]);
      machine.disk.set(role, pair.certificate).set(`${role}.key`, pair.key);
    }
    machine.startEtcd();
    machine.reloadCertificates();
    return machine;
  }

  text(path: string): string {
    return this.disk.get(path) ?? '';
  }

  startEtcd(): void {
    this.etcd = { clients: this.text('ca'), peers: this.text(this.files.trusted.at(-1) ?? '') };
  }

  reloadCertificates(): void {
    this.e2d = { trusted: this.text('ca'), client: this.text('client') };
  }

  access(turn: () => Promise<void>): FileAccess {
    return {
      read: async (path) => this.text(path),
      replace: async (files: readonly NewFile[]) => {
        for (const { path, content } of files) {
          await turn();
          this.disk.set(path, content);
        }
      },
    };
  }
}

const trustCache = new Map<string, boolean>();
function trusts(trusted: string, certificate: string): boolean {
  const key = `${certificate}${trusted}`;
  const known = trustCache.get(key) ?? chainsTo(certificate, trusted);
  trustCache.set(key, known);
  return known;
}

/** Lists every case where one party presents a certificate that another does not trust. */
function refusals(machines: readonly TestMachine[]): readonly string[] {
  return machines.flatMap((one, i) =>
    machines.flatMap((other, j) => {
      const { clients, peers } = other.etcd;
      return [
        trusts(peers, one.text('peer')) ? [] : [`etcd ${j} refuses member ${i}`],
        trusts(clients, one.text('client')) ? [] : [`etcd ${j} refuses the client of ${i}`],
        trusts(clients, one.e2d.client) ? [] : [`etcd ${j} refuses the e2d of ${i}`],
        trusts(other.e2d.trusted, one.text('server')) ? [] : [`e2d ${j} refuses etcd ${i}`],
      ].flat();
    }),
  );
}

function addNode(
  stage: Interleaver,
  machine: TestMachine,
  { keys, index }: { keys: FakeKeyspace; index: number },
) {
  let follower: RotationFollower | null = null;
  let gate: () => Promise<void> = async () => undefined;
  const ids = (pem: string) => readCertificates(pem).map(({ fingerprint }) => fingerprint);
  const make = () =>
    new RotationFollower({
      files: machine.files,
      own: keys.endpoint(members, () => gate()),
      member: () => ({ id: `a${index}`, name: `n${index}` }),
      trustOfEtcd: () => ({ clients: ids(machine.etcd.clients), peers: ids(machine.etcd.peers) }),
      reloadCertificates: async () => machine.reloadCertificates(),
      clock,
      log: silentLog,
      access: machine.access(() => gate()),
    });
  stage.add(
    async (turn) => {
      gate = turn;
      follower ??= make();
      await follower.refresh();
      const demand = await firstValueFrom(follower.demand$);
      if (demand?.work) await follower.follow(demand.work);
    },
    () => {
      follower = null;
      machine.reloadCertificates();
    },
  );
}

/** An operator who holds the key of the new CA and may abort the rotation. */
async function operate(endpoint: EtcdEndpoint, mayAbort: () => boolean): Promise<void> {
  const state = await readRotationState(endpoint, bounds);
  const { rotation } = state;
  const deps = { endpoint, now: () => now, bounds, ca: newCa.ca, mayDropOld: true };
  if (rotation === null) await beginRotation(state, oldCa, deps);
  else if (rotation.phase === 'trust-both' && mayAbort()) await abortRotation(state, deps);
  else await advanceRotation({ ...state, rotation }, deps);
}

async function world(seed: number, { separatePeers = false, aborts = false } = {}) {
  const random = new SeededRandom(seed);
  const draw = (below: number) => random.integer(0, Math.max(0, below - 1));
  const keys = new FakeKeyspace();
  const stage = new Interleaver();
  const machines = await Promise.all(indexes.map((i) => TestMachine.make(i, { separatePeers })));
  for (const [index, machine] of machines.entries()) {
    addNode(stage, machine, { keys, index });
    stage.add(async () => machine.startEtcd());
  }
  for (let count = 0; count < 2; count += 1) {
    stage.add((turn) => operate(keys.endpoint(members, turn), () => aborts && draw(8) === 0));
  }
  const readState = () =>
    readRotationState(
      keys.endpoint(members, async () => undefined),
      bounds,
    );
  const steps = async (count: number, crashes: boolean, phases: Set<string>) => {
    const allActors = Array.from({ length: stage.size }, (_, index) => index);
    let awake: readonly number[] = allActors;
    for (let step = 0; step < count; step += 1) {
      // Pausing some actors for a long time lets the others run far ahead.
      if (crashes && step % 40 === 0) awake = allActors.filter(() => draw(2) === 0);
      const index = awake[draw(awake.length)] ?? draw(stage.size);
      if (crashes && draw(20) === 0) stage.crash(index);
      else await stage.step(index);
      const { rotation } = await readState();
      if (rotation !== null) phases.add(rotation.phase);
      expect(refusals(machines), `seed ${seed}, step ${step}, ${rotation?.phase}`).toEqual([]);
      if (rotation?.phase === 'done' || rotation?.phase === 'aborted') return rotation.phase;
    }
    return 'unfinished';
  };
  return { machines, keys, steps };
}

async function simulate(seed: number, options: { separatePeers?: boolean; aborts?: boolean } = {}) {
  const { machines, keys, steps } = await world(seed, options);
  const phases = new Set<string>();
  const early = await steps(400, true, phases);
  const end = early === 'unfinished' ? await steps(3_000, false, phases) : early;
  return { machines, keys, end, phases: [...phases] };
}

function trustedIn(machine: TestMachine, path: string): readonly string[] {
  return readCertificates(machine.text(path)).map(({ fingerprint }) => fingerprint);
}

function countSignedBy(machines: readonly TestMachine[], ca: TestCa): number {
  const all = machines.flatMap((machine) => roles.map((role) => machine.text(role)));
  return all.filter((certificate) => trusts(ca.certificate, certificate)).length;
}

const seeds = Array.from({ length: randomRuns(3) }, (_, index) => index + 1);

describe('every presented certificate stays trusted, wherever a crash happens', () => {
  test.each(seeds)('and only the new CA remains (%i)', async (seed) => {
    const { machines, keys, end, phases } = await simulate(seed);
    expect(end).toBe('done');
    expect(phases).toEqual(['trust-both', 'reissue', 'drop-old', 'done']);
    for (const machine of machines) {
      expect(trustedIn(machine, 'ca')).toEqual([fingerprintOf(newCa.certificate)]);
    }
    expect(countSignedBy(machines, newCa)).toBe(9);
    expect(keys.texts.filter((text) => text.includes('PRIVATE KEY'))).toEqual([]);
  });

  test.each(seeds.slice(0, 2))('and a separate peer CA is kept (%i)', async (seed) => {
    const { machines, end } = await simulate(seed, { separatePeers: true });
    expect(end).toBe('done');
    for (const machine of machines) {
      expect(trustedIn(machine, 'ca')).toEqual([fingerprintOf(newCa.certificate)]);
      expect(trustedIn(machine, 'peer-ca')).toEqual([fingerprintOf(peerCa.certificate)]);
    }
    expect([countSignedBy(machines, newCa), countSignedBy(machines, peerCa)]).toEqual([6, 3]);
  });

  test.each(seeds.slice(0, 2))(
    'and only the old CA remains if the rotation is aborted (%i)',
    async (seed) => {
      const { machines, end } = await simulate(seed, { aborts: true });
      const only = end === 'done' ? newCa : oldCa;
      expect(['done', 'aborted']).toContain(end);
      for (const machine of machines) {
        expect(trustedIn(machine, 'ca')).toEqual([fingerprintOf(only.certificate)]);
        expect(readCertificates(machine.etcd.peers)).toHaveLength(1);
      }
      expect(countSignedBy(machines, only)).toBe(9);
    },
  );
});
