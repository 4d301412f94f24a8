import type { RuleId } from '../../machines/rules.ts';
import { adoptionGuards } from './adoption-guards.ts';
import { autoScalingGuards } from './auto-scaling-guards.ts';
import { backupOnlyGuards } from './backup-only-guards.ts';
import { builderGuards } from './builder-guards.ts';
import { compactionGuards } from './compaction-guards.ts';
import { copyGuards } from './copy-guards.ts';
import { corpusGuards } from './corpus-guards.ts';
import { dataLossGuards } from './data-loss-guards.ts';
import { disputeGuards } from './dispute-guards.ts';
import { encryptionGuards } from './encryption-guards.ts';
import { etcdGuards } from './etcd-guards.ts';
import { etcdRunGuards } from './etcd-run-guards.ts';
import { exportGuards } from './export-guards.ts';
import { forkGuards } from './fork-guards.ts';
import { formatGuards } from './format-guards.ts';
import { gateGuards } from './gate-guards.ts';
import type { Guard } from './guard.ts';
import { hashingGuards } from './hashing-guards.ts';
import { helmUpgradeGuards } from './helm-upgrade-guards.ts';
import { keyDigestGuards } from './key-digest-guards.ts';
import { lifecycleGuards } from './lifecycle-guards.ts';
import { membershipGuards } from './membership-guards.ts';
import { memoryGuards } from './memory-guards.ts';
import { nodeGuards } from './node-guards.ts';
import { operationGuards } from './operation-guards.ts';
import { orderGuards } from './order-guards.ts';
import { peerGuards } from './peer-guards.ts';
import { planGuards } from './plan-guards.ts';
import { readinessGuards } from './readiness-guards.ts';
import { repairGuards } from './repair-guards.ts';
import { replacementGuards } from './replacement-guards.ts';
import { restartGuards } from './restart-guards.ts';
import { restoreFromGuards } from './restore-from-guards.ts';
import { restoreGuards } from './restore-guards.ts';
import { secretGuards } from './secret-guards.ts';
import { shutdownGuards } from './shutdown-guards.ts';
import { sizeGuards } from './size-guards.ts';
import { splitGuards } from './split-guards.ts';
import { streamGuards } from './stream-guards.ts';
import { undoGuards } from './undo-guards.ts';
import { undoneRestoreGuards } from './undone-restore-guards.ts';
import { unmanagedRestoreGuards } from './unmanaged-restore-guards.ts';
import { usageGuards } from './usage-guards.ts';
import { verificationGuards } from './verification-guards.ts';
import { versionGuards } from './version-guards.ts';
import { wiringGuards } from './wiring-guards.ts';
import { writerGuards } from './writer-guards.ts';

/** All guards. Each is removed in turn to check that a test fails without it. */
export const guards: readonly Guard[] = [
  ...lifecycleGuards,
  ...planGuards,
  ...orderGuards,
  ...restartGuards,
  ...restoreGuards,
  ...restoreFromGuards,
  ...exportGuards,
  ...builderGuards,
  ...verificationGuards,
  ...compactionGuards,
  ...membershipGuards,
  ...memoryGuards,
  ...replacementGuards,
  ...keyDigestGuards,
  ...nodeGuards,
  ...etcdGuards,
  ...etcdRunGuards,
  ...peerGuards,
  ...secretGuards,
  ...forkGuards,
  ...gateGuards,
  ...hashingGuards,
  ...usageGuards,
  ...undoGuards,
  ...corpusGuards,
  ...sizeGuards,
  ...helmUpgradeGuards,
  ...shutdownGuards,
  ...autoScalingGuards,
  ...operationGuards,
  ...versionGuards,
  ...wiringGuards,
  ...writerGuards,
  ...disputeGuards,
  ...repairGuards,
  ...streamGuards,
  ...adoptionGuards,
  ...unmanagedRestoreGuards,
  ...backupOnlyGuards,
  ...dataLossGuards,
  ...splitGuards,
  ...readinessGuards,
  ...copyGuards,
  ...undoneRestoreGuards,
  ...encryptionGuards,
  ...formatGuards,
];

/** Rules that no code enforces yet, and why. */
export const rulesWithoutGuards: Partial<Record<RuleId, string>> = {};
