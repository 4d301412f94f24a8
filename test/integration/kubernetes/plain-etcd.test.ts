import { expect, onTestFinished, test } from 'vitest';
import { BackupProcess } from '../../support/backup-process.ts';
import { hasKubernetes } from '../../support/kubernetes/binaries.ts';
import { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { kinds } from './accident-kinds.ts';
import {
  firstEncryptionFlags,
  refuseUnreadableObjects,
  restoreEncryptedClaim,
} from './changed-encryption.ts';
import { explainUsage } from './explain-usage.ts';
import { findWriters } from './likely-writers.ts';
import { recoverNamespace } from './namespace-recovery.ts';
import { undoRandomAccidents, undoSeeds } from './random-accidents.ts';

/** These choose Secrets, which the other control plane encrypts. */
const seeds = undoSeeds([0, 1, 2, 3, 4, 5].map((round) => round * (kinds.length + 1)));

test.skipIf(!hasKubernetes)(
  'a control plane on plain etcd gets a deleted namespace back from e2d backup, and its usage explained',
  async () => {
    const plane = new ControlPlane({ hasPlainEtcd: true, apiServerFlags: firstEncryptionFlags });
    onTestFinished(() => plane.destroy());
    await plane.start();
    const expectNamespaceKept = await recoverNamespace(plane);
    await findWriters(plane);
    await explainUsage(plane);
    await warnsOfSecrets(plane);
    await undoRandomAccidents(plane, seeds, { encryptsSecrets: false });
    await expectNamespaceKept();
    await refuseUnreadableObjects(plane);
    await restoreEncryptedClaim(plane);
  },
  600_000 + seeds.length * 10_000,
);

async function warnsOfSecrets({ etcdFlags }: ControlPlane): Promise<void> {
  const { shelf, remove } = fileTestStore();
  const flags = [...shelf.access, ...etcdFlags, '--snapshot-verify-interval', 'off'];
  const unencrypted = new BackupProcess(flags);
  onTestFinished(() => unencrypted.destroy().finally(remove));
  await unencrypted.hasStored(1);
  await expect.poll(() => unencrypted.log.match(/contains Kubernetes Secrets/g)).toHaveLength(1);
}
