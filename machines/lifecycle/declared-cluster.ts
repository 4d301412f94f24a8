import { sayOn } from '../advice/render.ts';
import { option, words } from '../advice/wording.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { cite, type LifecycleFacts } from './lifecycle-facts.ts';

/** S7: the configuration outlives disks, markers and backups, so it can vouch for a cluster. */
export function askForDeclaredCluster(facts: LifecycleFacts, situation: string): Decision | null {
  if (!facts.clusterExists) return null;
  const say = sayOn(facts.platform);
  const backups =
    facts.store === 'none' ? 'There is no backup store' : 'The backup store has no snapshots';
  return {
    kind: 'ask',
    rule: 'S7',
    reason: say`${situation}. ${backups}, and ${option('cluster-exists')} forbids creating an empty cluster`,
    ...advise(
      takeAction('start-members', [{ action: 'find-cluster' }]),
      takeAction(
        'repair-backup-store',
        words`If the data is lost, set ${option('snapshot-backup-url')} to a store with the cluster's backups, and ${{ action: 'apply-to-waiting' }}.`,
      ),
      takeAction(
        'change-flags',
        words`Only if you want a new, empty cluster, set ${option('cluster-exists')}=false, and ${{ action: 'apply-to-waiting' }}.`,
      ),
    ),
    facts: cite(facts, { clusterExists: true }),
  };
}
