import { describe, expect, test } from 'vitest';
import { describeLogLine } from '../../../../src/tools/playground/describe-log-line.ts';

const messageOf = (entry: object) => describeLogLine(JSON.stringify({ level: 'info', ...entry }));

describe('a log line becomes a message', () => {
  test('for a decision to act, with its path and rule', () => {
    const entry = { rule: 'S9', decision: 'act', path: 'restart-existing', facts: {} };
    expect(messageOf({ ...entry, msg: 'This node has its data.' })).toBe(
      'decides to restart-existing: this node has its data (rule S9)',
    );
  });

  test('for a decision to wait', () => {
    expect(
      messageOf({ rule: 'S7', decision: 'wait', msg: '1 of 3 required nodes are here.' }),
    ).toBe('waits: 1 of 3 required nodes are here (rule S7)');
    expect(messageOf({ rule: 'S2', decision: 'wait', msg: 'n1, n2 have data.' })).toMatch(
      /^waits: n1,/,
    );
  });

  test('for an effect of the decision, without repeating the reason', () => {
    const reason = 'this node has its data';
    expect(messageOf({ effect: 'launchEtcd', rule: 'S9', reason, msg: 'Effect started.' })).toBe(
      'starts etcd (rule S9)',
    );
  });

  test('for a membership change, with its reason', () => {
    const entry = { effect: 'changeMembership', rule: 'S11', reason: 'n3 is gone for 10 s' };
    expect(messageOf({ ...entry, msg: 'Effect started.' })).toBe(
      'changes the member list: n3 is gone for 10 s (rule S11)',
    );
  });

  test('for a refusal', () => {
    const refusal = { rule: 'S11', sentence: 'the node of member 12 is alive in gossip' };
    const outcome = { kind: 'refused', refusal };
    expect(messageOf({ effect: 'x', outcome, msg: 'Membership change came out.' })).toBe(
      'is blocked: the node of member 12 is alive in gossip (rule S11)',
    );
  });

  test("for etcd's exit", () => {
    const entry = { level: 'warn', kind: 'killed', msg: 'etcd was killed by SIGKILL.' };
    expect(messageOf(entry)).toBe('etcd was killed by SIGKILL');
  });

  test.each([
    ['bookkeeping', JSON.stringify({ effect: 'writeIdentity', rule: 'S8', reason: 'r', msg: 'm' })],
    ['a state change', JSON.stringify({ level: 'info', from: 'a', to: 'b', msg: 'm' })],
    ['a warning about the configuration', JSON.stringify({ level: 'warn', msg: 'm' })],
    [
      'an event that the playground observes itself',
      JSON.stringify({ level: 'error', news: 'quorum.lost', msg: 'n1 has lost quorum.' }),
    ],
    ['a line that is not JSON', 'Error: no'],
    ['JSON that is not a log entry', '[1]'],
  ])('but not for %s', (_, line) => {
    expect(describeLogLine(line)).toBeNull();
  });
});
