// The text part of the page: the node's state, its decision, and the cluster tables.

import type { ChartDescription, StateDescription } from '../protocol.ts';
import { byId, type Content, element, fill } from './elements.ts';
import { leavesOf, parentOf, shortId, supervisor } from './state-path.ts';
import type { View } from './view.ts';
import { bytes, duration, splitCamelCase, timeOfDay } from './words.ts';

export class Panel {
  readonly #states = new Map<string, StateDescription>();
  readonly #rules: ChartDescription['rules'];

  constructor({ charts, rules }: ChartDescription) {
    this.#rules = rules;
    const register = (state: StateDescription): void => {
      this.#states.set(state.id, state);
      state.states.forEach(register);
    };
    charts.forEach(register);
    const observer = new ResizeObserver((changes) => {
      for (const { target } of changes) updateTabStop(target);
    });
    for (const target of document.querySelectorAll('.table, #now')) observer.observe(target);
  }

  show(view: View): void {
    byId('glance').dataset['health'] = view.glance?.health ?? 'unknown';
    fill('glance', [view.glance, view.next], () => glanceAt(view));
    fill(
      'summary',
      [leavesOf(view.ids), view.path, view.next, view.warnings, view.errors, view.leader],
      () => this.#summary(view),
    );
    fill('tree', [view.ids, view.since], () => this.#tree(view));
    fill('decision', view.decision, () => this.#decision(view.decision));
    fill('waiting', view.waiting === undefined ? 'not known' : [view.waiting], () =>
      this.#waiting(view.waiting),
    );
    fill('timers', view.timers, () => this.#timers(view.timers));
    fill('actors', view.actors, () => this.#actors(view.actors));
    fill('as-of', view.asOf, () =>
      view.asOf === null ? '' : `As told at ${timeOfDay(view.asOf)}.`,
    );
    fill('members', view.members, () => membersTable(view.members));
    fill('members-at', view.membersAt, () =>
      view.membersAt ? `As the members were at ${timeOfDay(view.membersAt)}.` : '',
    );
    fill('peers', view.peers, () => peersTable(view.peers));
    for (const target of document.querySelectorAll('.table, #now')) updateTabStop(target);
    this.tick(view.atMs);
  }

  /** Updates the ages and the time left on timers. */
  tick(nowMs: number): void {
    for (const target of document.querySelectorAll<HTMLElement>('[data-since]')) {
      const age = duration(nowMs - Number(target.dataset['since']));
      target.textContent = `${target.dataset['before'] ?? ''}${age}`;
    }
    for (const target of document.querySelectorAll<HTMLElement>('[data-due]')) {
      const left = Number(target.dataset['due']) - nowMs;
      target.textContent = left <= 0 ? 'due' : `in ${duration(left)}`;
    }
  }

  /** Describes the state and the decision for screen readers. */
  announcement({ node, ids, decision }: View): string {
    const states = leavesOf(ids).map((id) => {
      const description = this.#states.get(id)?.description ?? '';
      return `${splitCamelCase(shortId(id)).replaceAll('.', ', ')}. ${description}`;
    });
    const why = decision === null ? '' : ` Decided by ${decision.rule}: ${decision.reason}`;
    return `${node} is now: ${states.join(' ')}${why}`;
  }

  #summary({ ids, path, next, warnings, errors, leader }: View): Content {
    // A path's own chart is more specific than the supervisor. A member has too many states to
    // list.
    const leaves = leavesOf(ids);
    const state = (leaves.length === 2 ? leaves[1] : leaves[0]) ?? supervisor;
    return [
      element('p.state', splitCamelCase(shortId(state)).replaceAll('.', ' › ')),
      element(
        'dl.facts',
        path === undefined ? null : pair('Path', path ?? 'none yet'),
        leader === null ? null : pair('Leader', leader),
        next ? pair('Next', next) : null,
        warnings.map((warning) => pair('Warning', warning)),
        errors.map(([chart, message]) => pair(`Last error of ${chart}`, message)),
      ),
    ];
  }

  #tree({ ids, since }: View): Content {
    const children = ids.filter((id) => id !== supervisor && !ids.includes(parentOf(id)));
    const supervising = leavesOf(ids)[0];
    const branch = (id: string): HTMLElement => {
      const parent = children.includes(id) ? `${id}.active` : id;
      const inner = id === supervising ? children : ids.filter((one) => parentOf(one) === parent);
      const { key = id, description = null } = this.#states.get(id) ?? {};
      return element(
        inner.length === 0 ? 'li.leaf' : 'li',
        element('span', splitCamelCase(key)),
        inner.length > 0 || since[id] === undefined
          ? null
          : [' ', element('span.age', { 'data-since': since[id], 'data-before': 'for ' })],
        inner.length === 0 && description !== null ? element('p', description) : null,
        inner.length === 0 ? null : element('ul', inner.map(branch)),
      );
    };
    return element('ul', { 'aria-label': 'Active states' }, branch(supervisor));
  }

  #decision(decision: View['decision']): Content {
    if (decision === null) return element('p.quiet', 'None is known.');
    const facts = Object.entries(decision.facts ?? {});
    return [
      element(
        'p',
        element('span.rule', { title: this.#rules[decision.rule] }, decision.rule),
        decision.reason,
      ),
      element('p.quiet', element('small', this.#rules[decision.rule] ?? '')),
      decision.kind === null
        ? element('p.quiet', element('small', 'From the log: why the latest effect was begun.'))
        : null,
      facts.length === 0
        ? null
        : element(
            'dl.facts',
            facts.map(([name, value]) => pair(splitCamelCase(name), formatFact(value))),
          ),
    ];
  }

  #waiting(waiting: View['waiting']): Content {
    if (waiting === undefined) return element('p.quiet', 'Not recorded for this step.');
    if (waiting === null) return element('p.quiet', 'Nothing: it goes on by itself.');
    const { rule, sentence, command } = waiting;
    return [
      element('p', rule === null ? null : element('span.rule', rule), sentence),
      command === null
        ? element('p.quiet', 'Time or another node must help.')
        : element('div.command', element('code', command), copyButton(command)),
    ];
  }

  #timers(timers: View['timers']): Content {
    if (timers === null) return element('p.quiet', 'Not recorded for this step.');
    if (timers.length === 0) return element('p.quiet', 'None runs.');
    return element(
      'ul.plain',
      [...timers]
        .sort((a, b) => a.dueMs - b.dueMs)
        .map(({ name, state, dueMs }) =>
          element(
            'li',
            element('span', splitCamelCase(name), element('small', splitCamelCase(shortId(state)))),
            element('span', { 'data-due': dueMs }),
          ),
        ),
    );
  }

  #actors(actors: View['actors']): Content {
    if (actors === null) return element('p.quiet', 'Not recorded for this step.');
    if (actors.length === 0) return element('p.quiet', 'None runs.');
    return element(
      'ul.plain',
      actors.map(({ id, src, reason, sinceMs }) =>
        element(
          'li',
          element(
            'span',
            splitCamelCase(src),
            id === src ? null : element('small', id),
            reason ? element('small', `${reason.rule}: ${reason.sentence}`) : null,
          ),
          sinceMs === null
            ? ''
            : element('span.age', { 'data-since': sinceMs, 'data-before': 'for ' }),
        ),
      ),
    );
  }
}

/** Shows the cluster's health, the next action, whether a node may stop, and the backups. */
function glanceAt({ glance, next }: View): Content {
  if (!glance) return element('p.quiet', 'How the cluster stood then is not known.');
  const { headline, backups, mayStop, reportedAt } = glance;
  return [
    element('p.headline', headline),
    reportedAt === undefined
      ? null
      : element('p.quiet', `As told at ${timeOfDay(reportedAt)}: this node does not answer now.`),
    element(
      'dl.facts',
      next ? pair('Next', next) : null,
      pair('May one more stop?', `${mayStop.safe ? 'Yes' : 'No'}: ${mayStop.reason}`),
      pair('Backups', backups.length === 0 ? 'None are taken.' : backups.join('; ')),
    ),
  ];
}

/** Makes an element focusable while it overflows, so that the keyboard can scroll it. */
function updateTabStop(target: Element): void {
  const isCut =
    target.scrollWidth > target.clientWidth || target.scrollHeight > target.clientHeight + 1;
  if (isCut) target.setAttribute('tabindex', '0');
  else target.removeAttribute('tabindex');
}

function pair(name: string, value: string): Content {
  return [element('dt', name), element('dd', value)];
}

function formatFact(value: string | number | boolean | null): string {
  return value === null ? 'not known' : String(value);
}

function copyButton(text: string): HTMLElement {
  const button = element('button', { type: 'button', 'aria-label': 'Copy the command' }, 'Copy');
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      button.textContent = 'Copied';
    } catch {
      const command = button.previousElementSibling;
      if (command !== null) getSelection()?.selectAllChildren(command);
      button.textContent = 'Marked';
    }
    setTimeout(() => {
      button.textContent = 'Copy';
    }, 2000);
  };
  button.addEventListener('click', () => void copy());
  return button;
}

type Column = readonly [title: string, className?: string];

function table(heads: readonly Column[], rows: Content): HTMLElement {
  return element(
    'table',
    element(
      'thead',
      element(
        'tr',
        heads.map(([name, kind]) => element(cell('th', kind), { scope: 'col' }, name)),
      ),
    ),
    element('tbody', rows),
  );
}

function cell(tag: string, kind: string | undefined): string {
  return kind === undefined ? tag : `${tag}.${kind}`;
}

const memberHeads: readonly Column[] = [
  ['Member'],
  ['Role'],
  ['Health'],
  ['Behind', 'number'],
  ['Revision', 'number'],
  ['Size', 'number'],
  ['Peer URL'],
  ['Id'],
];

function membersTable(members: View['members']): HTMLElement {
  if (members === null || members.length === 0) {
    return element('p.quiet', 'The member list is not known.');
  }
  return table(
    memberHeads,
    members.map((member) =>
      element(
        'tr',
        element('th', { scope: 'row' }, member.name || '(not started yet)'),
        element('td', member.leader ? 'leader' : member.learner ? 'learner' : 'voter'),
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

const peerHeads: readonly Column[] = [
  ['Node'],
  ['Liveness'],
  ['Status'],
  ['Data'],
  ['Peer URL'],
  ['Cluster'],
];

function peersTable(peers: View['peers']): HTMLElement {
  if (peers === null) return element('p.quiet', 'Not known.');
  if (peers.length === 0) return element('p.quiet', 'No other node is known.');
  return table(
    peerHeads,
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

function healthClass(word: string): string | undefined {
  const classes: Readonly<Record<string, string>> = {
    healthy: 'is-good',
    alive: 'is-good',
    leaderless: 'is-bad',
    unhealthy: 'is-bad',
    failed: 'is-bad',
    suspect: 'is-wait',
  };
  return classes[word];
}
