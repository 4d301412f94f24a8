import { withData } from '../runtime/params.ts';

/** Records what the child charts report about the facts that the supervisor owns. */
export const onReports = {
  'error.reported': { actions: withData('recordError') },
  'identity.written': { actions: withData('recordIdentity') },
  'rivals.recorded': { actions: withData('recordRivals') },
  'record.read': { actions: withData('applyClusterRecord') },
  'cluster.answered': { actions: withData('recordDesiredState') },
  'change.answered': { actions: withData('recordChangeOutcome') },
  'member.settled': { actions: 'becomeVoter' },
  'member.removed': { actions: 'recordRemoval' },
  'data.damaged': { actions: withData('recordDamage') },
  'data.cleared': { actions: 'forgetData' },
  'etcd.adopted': { actions: 'recordAdopted' },
  'etcd.launched': { actions: withData('recordLaunched') },
  'etcd.stopped': { actions: 'forgetPid' },
  'restart.etcdStopped': { actions: 'recordDataHasGrown' },
  'decision.outdated': { actions: 'decideUnlessBound' },
  'plan.stepped': { actions: withData('recordPlanStep') },
  'plan.orphaned': { actions: 'callOffPlan' },
  'restore.failed': { actions: withData('recordRestoreFailure') },
  'restore.installFailed': { actions: 'resumeLaunch' },
  'restore.installed': { actions: 'recordRestoreInstalled' },
} as const;
