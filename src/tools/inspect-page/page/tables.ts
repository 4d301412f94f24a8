// The member and peer tables.

import { type Content, element } from './elements.ts';
import { bytes } from './format-text.ts';
import type { View } from './view.ts';

type Column = readonly [title: string, className?: string];

export function table(columns: readonly Column[], rows: Content): HTMLElement {
  return element(
    'table',
    element(
      'thead',
      element(
        'tr',
        columns.map(([name, kind]) => element(cell('th', kind), { scope: 'col' }, name)),
      ),
    ),
    element('tbody', rows),
  );
}

function cell(tag: string, kind: string | undefined): string {
  return kind === undefined ? tag : `${tag}.${kind}`;
}

const memberColumns: readonly Column[] = [
  ['Member'],
  ['Role'],
  ['Health'],
  ['Lag', 'number'],
  ['Revision', 'number'],
  ['DB size', 'number'],
  ['Peer URL'],
  ['ID'],
];

export function membersTable(members: View['members']): HTMLElement {
  if (members === null || members.length === 0) {
    return element('p.quiet', 'The member list is unknown.');
  }
  return table(
    memberColumns,
    members.map((member) =>
      element(
        'tr',
        element('th', { scope: 'row' }, member.name || '(not started yet)'),
        element('td', member.leader ? 'leader' : member.learner ? 'learner' : 'follower'),
        element(cell('td', healthClass(member.health)), member.health),
        element('td.number', member.lagEntries ?? '–'),
        element('td.number', member.revision ?? '–'),
        element('td.number', member.dbSizeBytes === null ? '–' : bytes(member.dbSizeBytes)),
        element('td.mono', member.peerUrl),
        element('td.mono', member.id),
      ),
    ),
  );
}

const peerColumns: readonly Column[] = [
  ['Node'],
  ['Liveness'],
  ['Status'],
  ['Data'],
  ['Peer URL'],
  ['Cluster'],
];

export function peersTable(peers: View['peers']): HTMLElement {
  if (peers === null) return element('p.quiet', 'Unknown.');
  if (peers.length === 0) return element('p.quiet', 'No peers found.');
  return table(
    peerColumns,
    peers.map((peer) =>
      element(
        'tr',
        element('th', { scope: 'row' }, peer.name),
        element(cell('td', healthClass(peer.liveness)), peer.liveness),
        element('td', peer.liveness === 'alive' ? peer.status : `was ${peer.status}`),
        element('td', peer.data),
        element('td.mono', peer.peerUrl),
        element('td.mono', peer.clusterId ?? '–'),
      ),
    ),
  );
}

function healthClass(health: string): string | undefined {
  const classes: Readonly<Record<string, string>> = {
    healthy: 'is-good',
    alive: 'is-good',
    degraded: 'is-bad',
    leaderless: 'is-bad',
    unhealthy: 'is-bad',
    failed: 'is-bad',
    suspect: 'is-wait',
  };
  return classes[health];
}
