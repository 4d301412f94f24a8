import type { DrawnFault } from '../drawn-fault.ts';
import { type DamageSite, type InjectDamage, silentDamage } from '../silent-damage.ts';
import { clientUrlOf } from './cluster-data.ts';
import type { BackupWorld } from './world.ts';

/** The cluster may be replaced during a fault, so each call looks it up again. */
function siteOf({ original: site, store, time, machine, damage }: BackupWorld): DamageSite {
  const memberAtUrl = (url = '') => site.cluster.model.listenerAt(url)?.member ?? undefined;
  const { hosts } = site.cluster.data;
  const leader = () => site.cluster.runningMembers.find(({ isLeader }) => isLeader);
  return {
    store,
    time,
    leader,
    memberAt: (index) => memberAtUrl(clientUrlOf(hosts[index % hosts.length] ?? '')),
    source: () => memberAtUrl(machine.running?.connection?.url),
    crash: ({ host }) => {
      const [{ cluster }, index] = [site, hosts.indexOf(host)];
      cluster.member(index)?.kill();
      time.setTimeout(() => cluster.startMember(index), 1_000);
    },
    compact: () => void site.cluster.propose({ kind: 'compact' }, 0),
    save: () => machine.running?.save(),
    // Below strength 0.2, the client writes a damaged key again.
    onDamage: (added, { strength }) => {
      if (added.kind === 'value' && strength >= 0.2) site.sparedKey = added.key;
      damage.observe(site.cluster.dataDirs, time.nowMs());
    },
  };
}

function onSite(inject: InjectDamage) {
  return (world: BackupWorld, fault: DrawnFault) => inject(siteOf(world), fault);
}

export const damageFaults = {
  'value-damaged': onSite(silentDamage['value-damaged']),
  'writes-skipped': onSite(silentDamage['writes-skipped']),
  'members-damaged': onSite(silentDamage['members-damaged']),
  'damage-in-gap': onSite(silentDamage['damage-in-gap']),
};

export const backupDamageKinds = Object.keys(damageFaults) as (keyof typeof damageFaults)[];
