import { joinWithAnd } from '../../../machines/phrases.ts';
import { quorumOf } from '../../../machines/quorum.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import {
  answerOf,
  hasServed,
  isOfCluster,
  type PeerAnswer,
  type ProbedPeer,
  peersInTheWay,
} from '../../../machines/unmanaged-restore/answers.ts';
import { sharesAddress } from '../../../machines/unmanaged-restore/members.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { holdUnit } from './etcd-service.ts';
import { blockEtcd, isStaged, moveDataIn, moveDataOut, unblockEtcd } from './exchange-data.ts';
import type { PeerProbe } from './probe-peers.ts';
import { hasReached, type RestoreRecord, type Stage, writeRecord } from './record.ts';
import { runningPrograms, withdrawManifest } from './static-pods.ts';
import { forcesNewCluster, isEtcdRunning, isKubeletRunning, startMember } from './supervise.ts';

export interface RestoreHost {
  readonly probe: PeerProbe;
  /** Shows a step, or what the restore is waiting for. */
  readonly say: (message: string) => void;
  /** The deadline of each wait. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

/** `written`: an operator has to start etcd. `started`: it runs, but its quorum is not known. */
export type Outcome = 'serving' | 'started' | 'written';

const pollMs = 500;

/** Continues a confirmed restore from its last complete stage. Every step can be repeated. */
export async function carryOut(confirmed: RestoreRecord, host: RestoreHost): Promise<Outcome> {
  let record = await exchangeData(confirmed, host);
  const { member } = record;
  if (record.stage === 'installed') {
    await unblockEtcd(member);
    if (member.supervisor.kind !== 'other') {
      await waitUntilClear(host, () => otherClusterIn(record, host));
      // Holding the unit has made systemd read its files again.
      if (await forcesNewCluster(member, host.signal))
        throw new Error('etcd is now configured with --force-new-cluster. Remove that flag');
      host.say('Starting etcd.');
      await startMember(record);
    }
    record = await writeRecord({ ...record, stage: 'started' });
  }
  const outcome = await awaitQuorum(record, host);
  await writeRecord({ ...record, stage: 'finished' });
  return outcome;
}

/** Stops the member, and replaces its data, up to the stage `last`. etcd stays stopped. */
export async function exchangeData(
  confirmed: RestoreRecord,
  host: RestoreHost,
  last: Stage = 'installed',
): Promise<RestoreRecord> {
  const steps: readonly (readonly [Stage, (record: RestoreRecord) => Promise<void>])[] = [
    ['stopped', (record) => stopMember(record, host)],
    ['cleared', moveDataOut],
    ['installed', moveDataIn],
  ];
  let record = confirmed;
  for (const [stage, step] of steps) {
    if (hasReached(record, stage) || hasReached(record, last)) continue;
    // An operator may have started etcd since an earlier attempt stopped it.
    if (stage !== 'stopped' && (await isEtcdRunning(record.member))) await stopMember(record, host);
    await step(record);
    record = await writeRecord({ ...record, stage });
  }
  return record;
}

/** Kubernetes requires that the API server stops before etcd does. */
async function stopMember(record: RestoreRecord, host: RestoreHost): Promise<void> {
  const { member, manifests } = record;
  if (record.stage === 'confirmed' && !(await isStaged(record)))
    throw new Error(`the data in ${member.dataDir}/${record.incoming} is missing`);
  if (manifests.controlPlane.length > 0) host.say('Stopping the control plane.');
  await stopPods(manifests.controlPlane, host);
  if (member.supervisor.kind !== 'other') host.say('Stopping etcd.');
  if (member.supervisor.kind === 'unit') await holdUnit(member.supervisor.name, member);
  await stopPods(manifests.etcd, host);
  // An etcd that starts after the next check must find the block.
  await blockEtcd(member);
  await waitUntilClear(host, async () =>
    (await isEtcdRunning(member))
      ? `Waiting for the etcd in ${member.dataDir} to exit. If that takes minutes, stop it yourself.`
      : null,
  );
}

async function stopPods(paths: readonly string[], host: RestoreHost): Promise<void> {
  if (paths.length === 0) return;
  for (const path of paths) await withdrawManifest(path);
  await waitUntilClear(host, async () => {
    const running = await runningPrograms(paths);
    if (running.length === 0) return null;
    return `Waiting for the kubelet to stop ${joinWithAnd(running)}. If no kubelet runs, use "crictl stop".`;
  });
}

/** S2: two clusters must never serve at the addresses of one. */
async function otherClusterIn(record: RestoreRecord, { probe }: RestoreHost) {
  const { peers, clusterId, calledOff } = record;
  // The restore may be called off because it waits for a cluster that has to keep running.
  const others = peersInTheWay(await probe.all(peers), clusterId).filter(
    ({ answer }) => calledOff === undefined || isOfCluster(answer, calledOff),
  );
  if (others.length === 0) return null;
  const list = others.map(({ name, url, answer }) => `${name} (${url}, ${describeAnswer(answer)})`);
  return `Waiting for ${joinWithAnd(list)} to stop. ${adviceOn(others, record)}`;
}

function adviceOn(inTheWay: readonly ProbedPeer[], { kind, members, old }: RestoreRecord): string {
  if (kind === 'call-off') return 'Call the restore off there too.';
  const listed = inTheWay.filter(({ url }) =>
    members.some((one) => sharesAddress(one, { peerUrls: [url] })),
  );
  const mayBeRestored = listed.some(
    ({ answer }) => answer.kind === 'etcd' && answer.clusterId !== old?.clusterId,
  );
  return [
    mayBeRestored &&
      'If another command has already restored a member, leave that member running: press Ctrl-C, ' +
        'and run the command that it printed here.',
    listed.length > 0 && 'Run the command above on each member that is not restored yet.',
    listed.length < inTheWay.length && 'Permanently stop each etcd that is left out.',
  ]
    .filter(Boolean)
    .join(' ');
}

export function describeAnswer(answer: PeerAnswer): string {
  if (answer.kind === 'none') return 'does not answer';
  return answer.kind === 'etcd'
    ? `runs in cluster ${answer.clusterId}`
    : `cluster unknown: ${answer.problem}`;
}

async function awaitQuorum(record: RestoreRecord, host: RestoreHost): Promise<Outcome> {
  const { member, own, members, clusterId } = record;
  const { supervisor } = member;
  if (supervisor.kind === 'other') return 'written';
  if (supervisor.kind === 'manifest' && !(await isKubeletRunning(host.signal))) return 'written';
  const unit = supervisor.kind === 'unit' ? supervisor.name : 'kubelet';
  let outcome: Outcome = 'started';
  let unidentified = 0;
  await waitUntilClear(host, async () => {
    const answer = await host.probe.own(own.peerUrls);
    // Nothing else uses the peer certificate of a single member, so it may be unusable.
    unidentified = answer.kind === 'unidentified' ? unidentified + 1 : 0;
    if (members.length === 1 && unidentified > 10) return null;
    if (answer.kind === 'etcd' && answer.clusterId !== clusterId) {
      throw new Error(
        `etcd runs in cluster ${answer.clusterId} instead of ${clusterId}, so it does not use ` +
          `the data in ${member.dataDir}`,
      );
    }
    if (answer.kind !== 'etcd')
      return `Waiting for etcd to start. If it does not, run "journalctl -u ${shellQuote(unit)}".`;
    // Old data has its client URLs from before.
    if (record.kind === 'call-off') return null;
    outcome = 'serving';
    if (hasServed(own, clusterId, answer)) return null;
    const probed = await host.probe.all(members);
    const missing = members.filter((one) => !isOfCluster(answerOf(one, probed), clusterId));
    if (members.length - missing.length >= quorumOf(members.length) || members.length === 1)
      return 'Waiting for quorum.';
    const list = missing.map((one) => `${one.name} (${describeAnswer(answerOf(one, probed))})`);
    return `Waiting for quorum. Run the command above on ${joinWithAnd(list)}.`;
  });
  return outcome;
}

/** Polls until `obstacle` returns null. Shows each obstacle that lasts. */
async function waitUntilClear(
  { say, waitMs, signal }: RestoreHost,
  obstacle: () => Promise<string | null>,
): Promise<void> {
  const untilMs = systemClock.nowMs() + waitMs;
  let [previous, shown] = ['', ''];
  for (let found = await obstacle(); found !== null; found = await obstacle()) {
    if (systemClock.nowMs() > untilMs) throw new Error(`--wait has passed. ${found}`);
    if (found === previous && found !== shown) {
      say(found);
      shown = found;
    }
    previous = found;
    await pause(pollMs, systemClock, signal);
  }
}
