import { parseDurationMs } from '../../config/durations.ts';
import { integerOf, type Kind, matching, text, toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import { etcdVersion } from '../../config/options.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';
import { clusterFlags } from './cluster-flags.ts';

/** A pause must expire, in case the operator forgets to resume. */
const lengthKind: Kind<number> = {
  allowed: 'a duration from 1s to 1d, such as 30m or 2h',
  placeholder: 'DURATION',
  parse: (given) => {
    const lengthMs = parseDurationMs(given) ?? 0;
    return lengthMs >= 1_000 && lengthMs <= 86_400_000 ? lengthMs : undefined;
  },
};

/** Parses `heartbeat-interval=300 quota-backend-bytes=`. An empty value unsets the flag. */
const sharedFlags: Kind<Readonly<Record<string, string>>> = {
  allowed: 'flags of etcd without dashes, such as "heartbeat-interval=300"',
  placeholder: 'FLAG=VALUE',
  parse: (given) => {
    const pairs = given.split(/\s+/).map((word) => /^(?:--)?([a-z][a-z0-9-]*)=(.*)$/.exec(word));
    if (pairs.includes(null)) return undefined;
    return Object.fromEntries(pairs.map((pair) => [pair?.[1] ?? '', pair?.[2] ?? '']));
  },
  joinedBy: ' ',
};

const reasonKind = matching(/^\P{Cc}{1,200}$/u, 'one line of at most 200 characters', 'TEXT');

/** Flags of commands that show a plan, ask for confirmation, and can wait. */
const asked = {
  'dry-run': option(toggle, {
    group: 'Output',
    help: 'show the steps and run the preflight checks only',
  }),
  wait: option(toggle, { group: 'Output', help: 'show each step, until all is as ordered' }),
  yes: option(toggle, { group: 'Output', help: 'do not ask' }),
};

/** The `e2d cluster` subcommands, in the order that help lists them. */
export const clusterCommands: readonly Command[] = [
  {
    words: ['cluster', 'show'],
    summary: 'show how many members the cluster has and is to have, and who ordered that',
    flags: { json, ...clusterFlags },
    examples: [
      { does: 'On any node', line: 'e2d cluster show' },
      {
        does: 'From elsewhere, through a node that runs with --control-addr',
        line: 'e2d cluster show --endpoint 10.0.0.5 --ca-cert ca.crt --client-cert me.crt --client-key me.key',
      },
    ],
    load: () => import('./show.ts'),
  },
  {
    words: ['cluster', 'set'],
    summary: 'change the number of members, or the flags or version of every member’s etcd',
    flags: {
      size: option(integerOf(1, 3, 5, 7), {
        group: 'Cluster',
        help: 'how many members the cluster is to have',
      }),
      etcd: option(sharedFlags, {
        group: 'Cluster',
        help: 'flags of etcd for every member, which restart one by one; FLAG= takes one back',
      }),
      'etcd-version': option(etcdVersion, {
        group: 'Cluster',
        help: 'the version of etcd for every member, which get it one by one',
      }),
      lineage: option(text, {
        group: 'Cluster',
        help: 'with --yes, for a version that etcd has no way to: the lineage whose history you give up',
      }),
      ...asked,
      ...clusterFlags,
    },
    examples: [
      { does: 'What would happen', line: 'e2d cluster set --size 5 --dry-run' },
      { does: 'Grow, and wait for it', line: 'e2d cluster set --size 5 --yes --wait' },
      {
        does: 'Members that are far from one another',
        line: 'e2d cluster set --etcd heartbeat-interval=300 --etcd election-timeout=3000',
      },
    ],
    load: () => import('./set.ts'),
  },
  {
    words: ['cluster', 'edit'],
    summary: 'the same in your editor: size and flags as one document',
    flags: { ...asked, ...clusterFlags },
    examples: [{ does: 'In the editor of $EDITOR', line: 'e2d cluster edit' }],
    load: () => import('./edit.ts'),
  },
  {
    words: ['cluster', 'history'],
    summary: 'list who ordered what, and what came of it',
    flags: { json, ...clusterFlags },
    examples: [{ does: 'The latest first', line: 'e2d cluster history' }],
    load: () => import('./history.ts'),
  },
  {
    words: ['cluster', 'pause'],
    summary: 'have e2d change nothing in the cluster while people work on etcd by hand',
    flags: {
      for: option(lengthKind, {
        group: 'Cluster',
        help: 'how long it lasts unless "e2d cluster resume" ends it; at most 1d',
      }),
      why: option(reasonKind, { group: 'Cluster', help: 'what for: every node shows it' }),
      ...clusterFlags,
    },
    examples: [
      {
        does: 'On any node, before the work; another one takes its place',
        line: 'e2d cluster pause --for 2h --why "moving racks"',
      },
    ],
    load: () => import('./pause.ts'),
  },
  {
    words: ['cluster', 'resume'],
    summary: 'end the pause of the cluster: e2d tends it again',
    flags: { ...clusterFlags },
    examples: [{ does: 'On any node, after the work', line: 'e2d cluster resume' }],
    load: () => import('./resume.ts'),
  },
];
