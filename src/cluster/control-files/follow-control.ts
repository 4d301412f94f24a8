import type { ClusterSpec, ControlCommand } from '../../../machines/control-files/control-files.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import { checkShrinkData } from '../../../machines/preflight/membership.ts';
import { memberName } from '../../../machines/quorum.ts';
import { writeAgreedSpec } from '../../adapters/etcd/e2d-keys/agreed-spec.ts';
import {
  readClusterRequests,
  requestResize,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import type { SnapshotHost } from '../backup/host.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import { checkSize } from '../rolling-restart/preflight/check-request.ts';
import { requestVersion, type VersionHost } from '../rolling-restart/request-version.ts';
import type { NodeResources } from '../shared/resources.ts';
import {
  markCreated,
  removeCommand,
  writeCommandResponse,
  writeOwner,
  writeSpec,
} from './write-control.ts';

type ControlHost = SnapshotHost & VersionHost;

type Request = NodeEffects['followControl']['input'];

const timeoutMs = 5_000;
const onlyIfEncrypted = ', and runs only if the backup is encrypted (S34)';

/**
 * Performs one step of syncing the control files and the cluster. The agreed state is written last.
 * After an interruption, the next check either finds both equal or asks an operator.
 */
export async function followControl(
  resources: NodeResources<ControlHost>,
  { step, lineage }: Request,
  signal: AbortSignal,
): Promise<null> {
  const { own: localEtcd, clock, host } = resources;
  const objects = await requireBackupStore(host).openControl(signal);
  const bounds = { signal, timeoutMs };
  const recordAgreed = (spec: ClusterSpec | null) =>
    writeAgreedSpec(localEtcd, { lineage, spec }, bounds);
  /** Write the response first, so that it exists by the time the command disappears. */
  const respond = async (command: ControlCommand, message: string) => {
    const answeredAt = clock.wallTime().toISOString();
    await writeCommandResponse(
      objects,
      { backup: command.backup, sentence: message, answeredAt },
      { signal },
    );
    await removeCommand(objects, command, { signal });
  };
  switch (step.kind) {
    case 'claim':
      await writeOwner(objects, lineage, { signal });
      break;
    case 'begin':
      for (const command of step.commands) {
        const isDone = command.backup === step.restoredFrom;
        const ignoredMessage = `ignored, because the command is older than the cluster's lineage ${lineage}`;
        await respond(
          command,
          isDone ? 'the cluster was restored from this backup' : ignoredMessage,
        );
      }
      await recordAgreed(null);
      break;
    case 'mark':
      await markCreated(objects, clock.wallTime(), { signal });
      break;
    case 'write':
      await writeSpec(objects, step.spec, { signal });
      await recordAgreed(step.spec);
      break;
    case 'agree':
      await recordAgreed(step.spec);
      break;
    case 'order':
      await setDesiredState(resources, step.wanted, signal);
      await recordAgreed(step.spec);
      break;
    case 'refuse':
      await respond(step.command, `refused, because ${step.why}`);
      break;
    case 'restore':
      await respond(
        step.command,
        `the rollback was requested${step.order.requiresEncryption ? onlyIfEncrypted : ''}. Run "e2d status" to see its progress`,
      );
      break;
  }
  return null;
}

/** The requester's name in the cluster's request history. */
const by = 'the control store';

/** Sets the desired state, as "e2d cluster set" would. */
async function setDesiredState(
  resources: NodeResources<ControlHost>,
  { memberCount, etcdVersion }: Partial<ClusterSpec>,
  signal: AbortSignal,
): Promise<void> {
  const { own: localEtcd, endpoints, clock, host, voters, belonging } = resources;
  const bounds = { signal, timeoutMs };
  const at = clock.wallTime();
  const preflightDeps = { own: localEtcd, endpoints, signal };
  const { record } = await readClusterRequests(localEtcd, bounds);
  if (memberCount !== undefined && memberCount !== record.requiredSize) {
    const damaged = host.snapshots?.damagedAmong(voters, belonging).map(memberName);
    enforcePreflight([
      ...(await checkSize(memberCount, record, preflightDeps)),
      ...checkShrinkData({ size: memberCount }, voters, damaged),
    ]);
  }
  if (etcdVersion !== undefined)
    await requestVersion(resources, { version: etcdVersion, by }, signal);
  if (memberCount !== undefined)
    await requestResize(localEtcd, { by, at, size: memberCount }, bounds);
}
