import type { Member, MemberId } from '../../../machines/facts.ts';
import { ownStatus } from '../../../machines/local-member/status.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';

type Step = Pick<DriverEntry, 'snapshot'>;

/**
 * Reports normal activity, so that a healthy log still shows the cluster working: where etcd
 * serves, which member is the leader, and which members joined.
 */
export function serviceEvents(): (step: Step) => readonly LogEvent[] {
  const reporters = [servingEvents(), leaderEvents(), joinEvents()];
  return (step) => reporters.flatMap((report) => report(step) ?? []);
}

type Reporter = (step: Step) => LogEvent | readonly LogEvent[] | null;

/** Reports once per etcd process, and not again after a short outage. */
function servingEvents(): Reporter {
  let reportedPid: number | null = null;
  return ({ snapshot }) => {
    const { pid, settings, probe } = snapshot.context;
    const isUp = snapshot.matches({ active: { running: { etcd: { up: 'healthy' } } } });
    if (!isUp || pid === reportedPid) return null;
    reportedPid = pid;
    const version = ownStatus({ probe })?.version;
    const etcd = version === undefined ? 'etcd' : `etcd ${version}`;
    const message = `${etcd} is serving clients at ${settings.clientUrl}`;
    return { level: 'info', news: 'etcd.serves', sentence: message };
  };
}

function leaderEvents(): Reporter {
  let reportedLeaderId: MemberId | null = null;
  return ({ snapshot: { context } }) => {
    const leaderId = ownStatus(context)?.leaderId ?? null;
    const leader = context.observation?.members.find(({ id }) => id === leaderId);
    if (leader === undefined || leaderId === reportedLeaderId) return null;
    reportedLeaderId = leaderId;
    return {
      level: 'info',
      news: 'leader.changed',
      sentence: `${leader.name || leader.id} is the leader`,
    };
  };
}

function joinEvents(): Reporter {
  let before: readonly Member[] = [];
  /** Includes removed members, because a list requested before a removal may arrive after it. */
  const seenMembers = new Map<MemberId, Member>();
  return ({ snapshot: { context } }) => {
    const members = context.observation?.members ?? before;
    if (members === before) return null;
    const isFirstObservation = seenMembers.size === 0;
    before = members;
    return members.flatMap((member): readonly LogEvent[] => {
      const who = `${member.name || 'a member'} at ${member.peerUrls[0]}`;
      const known = seenMembers.get(member.id);
      seenMembers.set(member.id, member);
      if (isFirstObservation) return [];
      // A voter that was added but has not started has no name.
      if (!member.learner && member.name === '') return [];
      const isKnown = known !== undefined && (known.learner || known.name !== '');
      if (isKnown && known.learner === member.learner) return [];
      const became = member.learner
        ? 'joined as a learner, and is catching up'
        : 'joined as a voter';
      return [{ level: 'info', news: 'member.joined', sentence: `${who} ${became}` }];
    });
  };
}
