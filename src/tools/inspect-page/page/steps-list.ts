// Lists the steps around the selected one, newest first. A click on a step selects it.

import { capitalize } from '../../../../machines/phrases.ts';
import { plainName, plainSummary } from '../../../../machines/plain-names.ts';
import type { Descriptions } from './descriptions.ts';
import { byId, element, fill } from './elements.ts';
import { eventName, timeOfDay } from './format-text.ts';
import { leavesOf, shortId } from './state-path.ts';
import type { Step } from './step.ts';

const maxListed = 15;
const maxAhead = 5;

export class StepsList {
  readonly #goTo: (nth: number) => void;
  readonly #descriptions: Descriptions;

  /** @param goTo selects a step by its index among the visible steps */
  constructor(goTo: (nth: number) => void, descriptions: Descriptions) {
    this.#descriptions = descriptions;
    this.#goTo = goTo;
  }

  /** @param selected the index of the selected step, or null for the newest */
  show(steps: readonly Step[], selected: number | null, severalNodes: boolean): void {
    this.#showKills(steps);
    const last = Math.min(
      steps.length - 1,
      Math.max((selected ?? steps.length) + maxAhead, maxListed - 1),
    );
    const first = Math.max(0, last - maxListed + 1);
    const listed = steps
      .slice(first, last + 1)
      .map((step, index) => ({ step, nth: first + index }));
    const key = listed.map(({ nth, step: { node, run, seq, times } }) => [
      nth,
      node,
      run,
      seq,
      times,
    ]);
    const focused = document.activeElement?.closest<HTMLElement>('#steps button')?.dataset['nth'];
    fill('steps', [selected, key], () =>
      listed
        .reverse()
        .map(({ nth, step }) =>
          this.#item(nth, step, { isSelected: nth === selected, severalNodes }),
        ),
    );
    if (focused !== undefined)
      byId('steps').querySelector<HTMLElement>(`[data-nth="${focused}"]`)?.focus();
  }

  /** Links to every kill, because the list shows only a few steps at a time. */
  #showKills(steps: readonly Step[]): void {
    const kills = steps.flatMap(({ isKilledAfter, node, wallMs }, nth) =>
      isKilledAfter ? [{ nth, text: `e2d on ${node} was killed after ${timeOfDay(wallMs)}` }] : [],
    );
    fill('kills', kills, () =>
      kills.map(({ nth, text }) =>
        element('li', element('button', { type: 'button', onclick: () => this.#goTo(nth) }, text)),
      ),
    );
  }

  #item(
    nth: number,
    step: Step,
    { isSelected, severalNodes }: { readonly isSelected: boolean; readonly severalNodes: boolean },
  ): HTMLElement {
    const title = this.#descriptions.ofStep(step);
    return element(
      'li',
      element(
        'button',
        {
          type: 'button',
          'data-nth': nth,
          'aria-current': isSelected && 'step',
          onclick: () => this.#goTo(nth),
        },
        element('time', { datetime: new Date(step.wallMs).toISOString() }, timeOfDay(step.wallMs)),
        element(
          'span.what',
          severalNodes ? `${step.node} · ` : null,
          title,
          step.times > 1 ? ` (${step.times} times)` : null,
        ),
        reasonsOf(step).map(([rule, text]) =>
          element('small', capitalize(text) === title ? `Rule ${rule}` : `${rule}: ${text}`),
        ),
        this.#internalNotes(step).map((note) => element('small.internal', note)),
        step.isKilledAfter
          ? element('small.killed', 'e2d was killed after this step: its log ends without a stop.')
          : null,
      ),
    );
  }

  #internalNotes({ event, summary, from, to, effects }: Step): readonly string[] {
    return [
      `${eventName(event)} ${summary ? plainSummary({ event, summary }) : ''}`,
      from === to ? null : this.#describeTransition(from, to),
      effects.length === 0 ? null : `started ${effects.map(({ id }) => plainName(id)).join(', ')}`,
    ].filter((note) => note !== null);
  }

  /** Names only the states that changed. */
  #describeTransition(from: string, to: string): string {
    const before = leavesOf(this.#descriptions.statesIn(from));
    const after = leavesOf(this.#descriptions.statesIn(to));
    const left = before.filter((id) => !after.includes(id));
    const entered = after.filter((id) => !before.includes(id));
    const names = (ids: readonly string[]) => ids.map(shortId).join(', ');
    return `${names(left)} → ${names(entered)}`.trim();
  }
}

/** Returns the rule and the text of the decision and of each effect, without repeats. */
function reasonsOf({ decision, effects }: Step): readonly (readonly [string, string])[] {
  const rules = new Map<string, string>(decision ? [[decision.reason, decision.rule]] : []);
  for (const { reason } of effects) if (reason) rules.set(reason.sentence, reason.rule);
  return [...rules].map(([text, rule]) => [rule, text]);
}
