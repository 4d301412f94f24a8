import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { rules } from '../../../../machines/rules.ts';
import { codes } from '../../../../src/base/errors/codes.ts';
import { commands } from '../../../../src/cli/commands.ts';
import { pathDescriptions, tagDescriptions } from '../../../../src/cli/explain/descriptions.ts';
import { renderTopic, renderTopicList } from '../../../../src/cli/explain/render.ts';
import { findTopics } from '../../../../src/cli/explain/search.ts';
import { type Topic, topicsOf } from '../../../../src/cli/explain/topics.ts';
import { runCli } from '../../../../src/cli/run-cli.ts';
import { logEventMeanings } from '../../../../src/cluster/shared/log-events.ts';
import { withDescendants } from '../../../../src/node/chart-model/chart.ts';
import { ownCharts } from '../../../../src/node/chart-model/own-charts.ts';

const states = ownCharts().flatMap(({ root }) => withDescendants(root));
const transitions = states.flatMap((state) => state.transitions);
const topics = topicsOf(ownCharts());
const named = (word: string) => findTopics(word, topics).map(({ kind, id }) => `${kind} ${id}`);

async function e2d(...args: readonly string[]) {
  const [out, err]: [string[], string[]] = [[], []];
  const exit = await runCli(args, {
    out: (text) => out.push(text),
    err: (text) => err.push(text),
    errIsTerminal: false,
  });
  return { exit, out: out.join(''), err: err.join('') };
}

describe('e2d explain knows every term:', () => {
  test.each(Object.entries(rules))('rule %s', (id, sentence) => {
    const [found] = findTopics(id, topics);
    expect(found).toMatchObject({ kind: 'rule', id, sentence });
  });

  test.each(states.map(({ id }) => id))('state %s', (id) => {
    const found = findTopics(id, topics).find((one) => one.kind === 'state' && one.id === id);
    const state = states.find((one) => one.id === id);
    expect(found).toMatchObject({ kind: 'state', id, sentence: state?.description });
  });

  test.each(Object.entries(codes))('error code %s', (id, { sentence, remedy }) => {
    const details = { 'what to do': [remedy] };
    expect(findTopics(id, topics)).toMatchObject([{ kind: 'error code', sentence, details }]);
  });

  test.each(Object.keys(pathDescriptions))('path %s, with its rule and its state', (id) => {
    const [found] = findTopics(id, topics);
    expect(found?.details['rule']).toEqual([expect.stringMatching(/^S\d+$/)]);
    expect(found?.details['carried out in']).toHaveLength(1);
  });

  test.each(Object.entries(logEventMeanings))('log word %s', (id, sentence) => {
    expect(findTopics(id, topics)[0]).toMatchObject({ kind: 'log word', id, sentence });
  });

  test('the log words match the list in the manual', () => {
    const page = readFileSync('docs/reference/operations.md', 'utf8');
    const [, section = ''] = page.split(/^## Log events$|^## Reset JSON$/m);
    const named = section.match(/(?<=^\| \w+ .*`)\w+\.\w+(?=`)/gm);
    expect(named?.toSorted()).toEqual(Object.keys(logEventMeanings).sort());
  });

  const words = new Set([
    ...transitions.map(({ guard }) => guard?.replace(/\(.*\)$/, '') ?? ''),
    ...transitions.filter(({ kind }) => kind === 'event').map(({ trigger }) => trigger),
    ...transitions
      .filter(({ kind }) => kind === 'delay')
      .map(({ trigger }) => trigger.replace('after ', '')),
    ...states.flatMap(({ invokes }) => invokes.map(({ src }) => src)),
  ]);
  words.delete('');
  test.each([...words])('%s', (word) => {
    const details = findTopics(word, topics).flatMap((found) => Object.values(found.details));
    expect(details.flat().length).toBeGreaterThan(0);
  });

  test('and each has a complete sentence', () => {
    expect(topics.filter(({ sentence }) => !/^\S.*[.?]$/.test(sentence))).toEqual([]);
    const tags = new Set(states.flatMap((state) => state.tags));
    expect(Object.keys(tagDescriptions).sort()).toEqual([...tags].sort());
  });
});

describe('a word is found', () => {
  test.each([
    ['s11', ['rule S11']],
    ['degraded', ['status word degraded']],
    ['nospace', ['status word nospace']],
    ['quorum.lost', ['log word quorum.lost', 'state member.active.quorum.lost']],
    ['e2d_refused', ['error code E2D_REFUSED']],
    ['refused', ['error code E2D_REFUSED']],
    ['healthy', ['state member.active.etcd.up.healthy']],
    ['UP.Healthy', ['state member.active.etcd.up.healthy']],
    ['running.etcd.up.healthy', ['state member.active.etcd.up.healthy']],
    ['active', ['state node.active']],
    ['stopping', ['state node.stopping', 'state shutdown.active']],
    ['join', ['path join', 'state join']],
    ['backup', ['state backup']],
    ['running.backup', ['state backup.active.snapshots']],
    ['defrag.full', ['state defrag.active.full']],
    ['certificates.proving', ['state rolling-restart.active.verifyingNewVersion']],
    ['etcd.wedged', ['state member.active.etcd.blocked']],
    ['decidedTo', ['guard decidedTo']],
  ])('%s', (word, found) => {
    expect(named(word)).toEqual(found);
  });

  test('or its candidates are listed if it is ambiguous', () => {
    expect(() => named('requesting')).toThrow(
      '"requesting" is ambiguous. It matches join.active.changingMembership and ' +
        'remove-dead-then-rejoin.active.changingMembership.',
    );
    expect(named('joining.requesting')).toEqual(['state join.active.changingMembership']);
  });

  test.each([
    ['heathy', 'healthy'],
    ['S111', 'S11'],
    ['E2D_REFUSD', 'E2D_REFUSED'],
    ['gossip.chanegd', 'gossip.changed'],
  ])('%s is treated as a typo', (word, suggestion) => {
    expect(() => named(word)).toThrow(`Unknown term "${word}". Did you mean ${suggestion}?`);
  });
});

describe('e2d explain', () => {
  test('prints the definition of a word, then details under headings', () => {
    const topic: Topic = {
      kind: 'rule',
      id: 'S14',
      sentence: 'One membership change at a time, and a capped number an hour.',
      details: {
        'states it explains': ['running.membership.capped'],
        'transitions it guards': ['removing: done: changeMembership [changeIsCapped] → capped'],
      },
    };
    expect(renderTopic(topic, { columns: 50, colour: false }).join('\n')).toBe(`S14  rule
One membership change at a time, and a capped
number an hour.

states it explains
  running.membership.capped

transitions it guards
  removing: done: changeMembership
    [changeIsCapped] → capped`);
  });

  test('lists the transitions that enforce a rule', () => {
    const [topic] = findTopics('S14', topics);
    expect(topic?.details['transitions it guards']).toContainEqual(
      expect.stringContaining('[changeIsCapped] (S14) → membership.active.rateLimited'),
    );
  });

  test.each([40, 100])('fits on %i columns', (columns) => {
    const screen = { columns, colour: false };
    const lines = [renderTopicList(topics, screen), topics.map((one) => renderTopic(one, screen))];
    for (const line of lines.flat(2)) expect(line.length, line).toBeLessThanOrEqual(columns);
  });

  test('shows the internal states of a rule only with --verbose', async () => {
    expect((await e2d('explain', 'S2')).out).toMatch(/^S2 {2}rule\n(.+\n)+$/);
    expect((await e2d('explain', 'S2', '--verbose')).out).toContain('transitions it guards');
  });

  test('lists all topics without an argument', async () => {
    const { exit, out } = await e2d('explain');
    expect(exit).toBe(0);
    for (const { id } of topics.filter(({ kind }) => kind !== 'state')) expect(out).toContain(id);
  });

  test('--json prints machine-readable output', async () => {
    const { exit, out } = await e2d('explain', 'S3', '--json');
    expect(exit).toBe(0);
    expect(JSON.parse(out)).toMatchObject([{ kind: 'rule', id: 'S3', sentence: rules.S3 }]);
  });

  test('refuses an unknown word', async () => {
    expect(await e2d('explain', 'xyzzy')).toEqual({
      exit: 2,
      out: '',
      err: 'e2d: Unknown term "xyzzy".\nRun "e2d explain" to list all terms.\n',
    });
  });

  test('offers rules and error codes for shell completion', () => {
    const offers = commands.find(({ words }) => words[0] === 'explain')?.argument?.offers ?? [];
    expect(offers.flatMap((word) => named(word))).toHaveLength(offers.length);
    expect(offers).toEqual(expect.arrayContaining(['S21', 'E2D_REFUSED']));
  });
});
