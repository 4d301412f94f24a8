import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { storeDepartureRequest } from '../../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { intactSnapshots } from '../checkers/change-log.ts';
import { memberOn, requestSnapshot } from '../damage-faults.ts';
import { differs } from '../damage-ledger.ts';
import type { RaftMember } from '../etcd/member.ts';
import { expectedMachines } from '../health.ts';
import { noop } from '../injection.ts';
import { isOneHealthyCluster, type Repair } from '../repair.ts';
import { backupHealthOf } from '../status-of.ts';
import type { World } from '../world.ts';

const operatorAddress = '10.0.9.4';
const limitMs = 400_000;
const stepMs = 5_000;
/** Status must stay clean for this long, which is enough for every node to read the store again. */
const cleanMs = 65_000;
const bounds = { timeoutMs: 3_000 };

/**
 * S28, S38: ends what status says about damage, or returns null if it says nothing. This operator
 * knows which keys are correct, as after `e2d etcd check`. It replaces the wrong members one at a
 * time, and then accepts what the cluster has.
 */
export async function repairDamage(
  world: World,
  onLogLine: (line: string) => void,
): Promise<Repair | null> {
  const { time, machines, damage } = world;
  const isComplete = expectedMachines(world).length === machines.length;
  if (!damage.exists || !isComplete || !isOneHealthyCluster(world) || isClean(world)) return null;
  const log: string[] = [];
  const deadlineMs = time.nowMs() + limitMs;
  for (let sinceMs = time.nowMs(); time.nowMs() - sinceMs < cleanMs;) {
    if (time.nowMs() >= deadlineMs) {
      const sentence = `status still reports damage or a dispute after: ${log.join('; ')}`;
      return { isHealthy: false, log, violations: [{ rule: 'S28', sentence, atMs: time.nowMs() }] };
    }
    const isHealthy = isOneHealthyCluster(world);
    if (!isHealthy || !isClean(world)) sinceMs = time.nowMs();
    const step = isHealthy && !isClean(world) ? takeStep(world) : null;
    if (step !== null) {
      log.push(step);
      onLogLine(`operator: ${step}`);
    }
    await time.runUntil(time.nowMs() + stepMs);
  }
  return { isHealthy: true, log, violations: [] };
}

function isClean({ machines }: World): boolean {
  return machines.map(backupHealthOf).every((one) => !one?.isDisputed && !one?.damagedMembers);
}

function takeStep(world: World): string | null {
  const members = world.machines.flatMap((one) => memberOn(one) ?? []);
  const named = world.machines.flatMap((one) => backupHealthOf(one)?.damagedMembers ?? []);
  const intact = members.find((one) => !differs(one) && !named.includes(one.name));
  // A member stays named for a while after its damaged key was written again.
  const wrong =
    members.find(differs) ??
    members.find(({ name, id }) => named.includes(name) && world.damage.hasHit(id));
  const leader = members.find(({ isLeader }) => isLeader);
  const source = intact ?? members.find((one) => !differs(one));
  if (wrong === undefined || source === undefined || leader === undefined)
    return accept(world, members);
  if (differs(leader) || leader === wrong) {
    call(world, leader, (etcd) => etcd.moveLeader(source.id, bounds));
    return `e2d switchover --to ${source.name}`;
  }
  const member = { id: wrong.id, name: wrong.name, mayReturn: true } as const;
  const request = { by: 'ann@db1', member, at: new Date(world.time.nowMs()) };
  world.askedToLeave.add(wrong.id);
  call(world, leader, (etcd) => storeDepartureRequest(etcd, request, bounds));
  return `e2d node replace ${wrong.name}`;
}

type Request = (etcd: ReturnType<World['etcd']['endpoint']>) => Promise<unknown>;

/** A request that fails is repeated at the next step. */
function call({ etcd }: World, { clientUrl }: RaftMember, request: Request): void {
  const endpoint = etcd.endpoint(operatorAddress, clientUrl);
  void request(endpoint).catch(noop).then(endpoint.close);
}

/** Accepts the later history, once that is the one that the members have. */
function accept(world: World, members: readonly RaftMember[]): string | null {
  const { store, damage, machines } = world;
  const dispute = store && openDispute(store.entries, machines[0]?.identity?.lineage ?? '');
  if (!dispute || store.objects.has(settledDisputeKey(dispute.snapshotId))) return null;
  const isDamaged = members.some(differs);
  const [newest] = intactSnapshots(store).filter(
    ({ record }) => record.lineage === dispute.since.record.lineage,
  );
  if (newest === undefined) return null;
  // A client has written the only member's damaged key again, which causes no snapshot.
  if (machines.length === 1 && !isDamaged && damage.isIn(newest.keyspace)) {
    requestSnapshot(machines[0]);
    return 'e2d snapshot save';
  }
  if (damage.isIn(newest.keyspace) !== isDamaged) return null;
  damage.wasChosen ||= isDamaged;
  store.put(settledDisputeKey(dispute.snapshotId), { kind: 'text', text: '{}' });
  return `e2d snapshot verify --accept ${dispute.since.id}`;
}
