import { capitalize } from '../../../../machines/phrases.ts';
// The text part of the page: the cluster's status, the backups, and the node's state.

import { backgroundEffects, plainName } from '../../../../machines/plain-names.ts';
import type { ChartDescription } from '../protocol.ts';
import { backupVerdict, rangeTable, rangeTimeline } from './backups.ts';
import type { Descriptions } from './descriptions.ts';
import { byId, type Content, element, fill, pair } from './elements.ts';
import { duration, splitCamelCase, timeOfDay } from './format-text.ts';
import { leavesOf, parentOf, shortId, supervisor } from './state-path.ts';
import { labelledLines, verdictLines, warningLines } from './status-lines.ts';
import { membersTable, peersTable } from './tables.ts';
import type { View } from './view.ts';

export class Panel {
  readonly #rules: ChartDescription['rules'];
  readonly #descriptions: Descriptions;

  constructor(rules: ChartDescription['rules'], descriptions: Descriptions) {
    this.#rules = rules;
    this.#descriptions = descriptions;
    const observer = new ResizeObserver((changes) => {
      for (const { target } of changes) updateTabStop(target);
    });
    for (const target of document.querySelectorAll('.table, #now')) observer.observe(target);
  }

  show(view: View): void {
    this.#showStatus(view);
    this.#showBackups(view.glance);
    fill('summary', [leavesOf(view.ids), view.path, view.errors], () => this.#summary(view));
    fill('tree', [view.ids, view.since], () => this.#tree(view));
    fill('decision', view.decision, () => this.#decision(view.decision));
    fill('timers', view.timers, () => this.#timers(view.timers));
    fill('actors', view.actors, () => this.#actors(view.actors));
    fill('peers', view.peers, () => peersTable(view.peers));
    for (const target of document.querySelectorAll('.table, #now')) updateTabStop(target);
    this.tick(view.atMs);
  }

  #showStatus(view: View): void {
    const { glance, waiting, asOf, members, membersAt } = view;
    byId('glance').dataset['health'] = glance?.health ?? 'unknown';
    fill('glance', [glance?.headline, glance?.reportedAt], () => verdictLines(view));
    fill('as-of', asOf, () => (asOf === null ? '' : `Reported at ${timeOfDay(asOf)}.`));
    fill('members', members, () => membersTable(members));
    fill('members-at', membersAt, () =>
      membersAt ? `Last checked at ${timeOfDay(membersAt)}.` : '',
    );
    fill('lines', [glance, view.leader, view.next, !waiting], () => labelledLines(view));
    fill('warnings', view.warnings, () => warningLines(view));
    byId('waiting-part').hidden = !waiting;
    fill('waiting', [waiting], () => this.#waiting(waiting));
  }

  #showBackups(glance: View['glance']): void {
    byId('backups').hidden = !glance?.backup.isConfigured;
    if (!glance) return;
    const { backup } = glance;
    fill('backup-verdict', [backup.verdict, backup.level], () => backupVerdict(backup));
    fill('ranges', backup.ranges, () => rangeTimeline(backup.ranges));
    fill('range-table', backup.ranges, () => rangeTable(backup.ranges));
    fill('backup-details', backup.details, () =>
      backup.details.map((text) => element('li', capitalize(text))),
    );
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
    const states = leavesOf(ids).map((id) => this.#descriptions.ofState(id));
    const why = decision === null ? '' : ` Rule ${decision.rule}: ${decision.reason}`;
    return `${node} is now: ${states.join(' ')}${why}`;
  }

  #summary({ ids, path, errors }: View): Content {
    // A path's own chart is more specific than the supervisor. A member has too many states to
    // list.
    const leaves = leavesOf(ids);
    const inPath = leaves.find((id) => id.startsWith(`${path}.`));
    const state = inPath ?? (leaves.length === 2 ? leaves[1] : leaves[0]) ?? supervisor;
    return [
      element('p.state', this.#descriptions.ofState(state)),
      element(
        'dl.facts',
        errors.map(([chart, message]) =>
          pair('Last error', [element('span.internal', `${chart}: `), message]),
        ),
      ),
      element(
        'dl.facts.internal',
        pair('State', splitCamelCase(shortId(state)).replaceAll('.', ' › ')),
        path === undefined ? null : pair('Path', path ?? 'none yet'),
      ),
    ];
  }

  #tree({ ids, since }: View): Content {
    const children = ids.filter((id) => id !== supervisor && !ids.includes(parentOf(id)));
    const supervising = leavesOf(ids)[0];
    const branch = (id: string): HTMLElement => {
      const parent = children.includes(id) ? `${id}.active` : id;
      const inner = id === supervising ? children : ids.filter((one) => parentOf(one) === parent);
      const { key = id, description = null } = this.#descriptions.states.get(id) ?? {};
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
    if (decision === null) return element('p.quiet', 'No decision is known.');
    const facts = Object.entries(decision.facts ?? {});
    return [
      element(
        'p',
        element('span.rule', { title: this.#rules[decision.rule] }, decision.rule),
        decision.reason,
      ),
      element('p.quiet', element('small', this.#rules[decision.rule] ?? '')),
      decision.kind === null
        ? element(
            'p.quiet',
            element('small', 'Inferred from the reason for the latest effect in the log.'),
          )
        : null,
      facts.length === 0
        ? null
        : element(
            'dl.facts.internal',
            facts.map(([name, value]) => pair(splitCamelCase(name), formatFact(value))),
          ),
    ];
  }

  #waiting(waiting: View['waiting']): Content {
    if (!waiting) return null;
    const { rule, sentence, command, remedies = [] } = waiting;
    const advice = remedies.map(({ text }) => text).join(' ');
    return [
      element('p', rule === null ? null : element('span.rule', rule), sentence),
      command === null
        ? element('p.quiet', `This should resolve automatically. ${advice}`)
        : element('div.command', element('code', command), copyButton(command)),
    ];
  }

  #timers(timers: View['timers']): Content {
    if (timers === null) return element('p.quiet', 'Not recorded for this step.');
    if (timers.length === 0) return element('p.quiet', 'None.');
    return element(
      'ul.plain',
      [...timers]
        .sort((a, b) => a.dueMs - b.dueMs)
        .map(({ name, state, dueMs }) =>
          element(
            'li',
            element(
              'span',
              splitCamelCase(plainName(name)),
              element('small', splitCamelCase(shortId(state))),
            ),
            element('span', { 'data-due': dueMs }),
          ),
        ),
    );
  }

  #actors(actors: View['actors']): Content {
    if (actors === null) return element('p.quiet', 'Not recorded for this step.');
    if (actors.length === 0) return element('p.quiet', 'None.');
    return element(
      'ul.plain',
      actors.map(({ id, src, reason, sinceMs }) =>
        element(
          'li',
          element(
            'span',
            splitCamelCase(plainName(id)),
            id === src ? null : element('small', plainName(src)),
            backgroundEffects.has(id) ? element('small', 'always running') : null,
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

/** Makes an element focusable while it overflows, so that the keyboard can scroll it. */
function updateTabStop(target: Element): void {
  const overflows =
    target.scrollWidth > target.clientWidth || target.scrollHeight > target.clientHeight + 1;
  if (overflows) target.setAttribute('tabindex', '0');
  else target.removeAttribute('tabindex');
}

function formatFact(value: string | number | boolean | null): string {
  return value === null ? 'unknown' : String(value);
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
      button.textContent = 'Selected';
    }
    setTimeout(() => {
      button.textContent = 'Copy';
    }, 2000);
  };
  button.addEventListener('click', () => void copy());
  return button;
}
