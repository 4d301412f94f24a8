import { capitalize } from '../../../../machines/phrases.ts';
// The verdict and the labelled lines, in the order of `e2d status`.

import { describeUnknown, isUnknown, type Unknown } from '../../../../machines/verdict.ts';
import { backupVerdict } from './backups.ts';
import { type Content, element, pair } from './elements.ts';
import { duration, timeOfDay, utcTime } from './format-text.ts';
import type { GlanceView, View } from './view.ts';

export function verdictLines({ glance }: View): Content {
  if (!glance) return element('p.quiet', 'Cluster health is available only in the live view.');
  const { headline, health, reportedAt } = glance;
  return [
    element('p.headline', headline),
    health === 'restoring' ? element('p', 'Clients may have to wait until it ends.') : null,
    reportedAt === undefined
      ? null
      : element('p.quiet', `This node is unreachable. Last report: ${timeOfDay(reportedAt)}.`),
  ];
}

export function labelledLines({ glance, leader, next, waiting }: View): Content {
  const nextLine = next && !waiting ? pair('Next', next) : null;
  if (!glance) return [leader === null ? null : pair('Leader', leader), nextLine];
  const { mayStop, reportedAt } = glance;
  if (reportedAt !== undefined) {
    const text = `Unknown since ${timeOfDay(reportedAt)}, because this node is unreachable.`;
    const labels = ['Quorum', 'Backup', 'Certificates', 'Safe to stop a member'];
    return labels.map((label) => pair(label, text));
  }
  return [
    pair('Quorum', quorumText(glance, leader)),
    pair('Backup', backupVerdict(glance.backup)),
    pair('Certificates', certificatesText(glance)),
    pair('Safe to stop a member', `${mayStop.safe ? 'Yes' : 'No'}: ${mayStop.reason}`),
    nextLine,
  ];
}

function unknownText(verdict: Unknown): Content {
  return element('strong.is-wait', capitalize(describeUnknown(verdict, duration)));
}

function quorumText({ health, quorum, verdicts }: GlanceView, leader: string | null): Content {
  const { state, witnesses } = quorum;
  if (health === 'restoring' && state !== 'held') return 'Not confirmed during the restore.';
  if (isUnknown(verdicts?.quorum)) return unknownText(verdicts.quorum);
  if (witnesses.length > 0) return `Held, according to ${witnesses.join(', ')}.`;
  const level = { held: 'good', lost: 'bad', unknown: 'wait' }[state];
  return [
    element(`strong.is-${level}`, capitalize(state)),
    leader === null ? '. No leader is known.' : `. The leader is ${leader}.`,
  ];
}

function certificatesText({ certificates, verdicts }: GlanceView): Content {
  if (isUnknown(verdicts?.certificates)) return unknownText(verdicts.certificates);
  if (certificates === null) return 'Unknown.';
  const [first] = certificates.toSorted((a, b) => a.leftMs - b.leftMs);
  if (first === undefined) return 'None. TLS is not configured.';
  const { role, notAfter, leftMs } = first;
  const time = utcTime(Date.parse(notAfter));
  return leftMs <= 0
    ? element('strong.is-bad', `The ${role} certificate expired at ${time}.`)
    : `Valid for ${duration(leftMs)}. The ${role} certificate expires first, at ${time}.`;
}

/** Each warning's text includes its remedy, if it has one. */
export function warningLines({ warnings }: View): Content {
  if (warnings.length === 0) return null;
  return [
    element('h3', 'Warnings'),
    element(
      'ul.warnings',
      warnings.map((warning) => element('li', warning)),
    ),
  ];
}
