import { rules } from '../../machines/rules.ts';
import {
  addresses,
  age,
  choice,
  directory,
  file,
  integer,
  integerOf,
  sha256List,
  text,
  toggle,
  toggleWith,
} from '../base/config/kinds.ts';
import { option } from '../base/config/option.ts';
import { optionOf, options } from '../base/config/options.ts';
import { codes } from '../base/errors/codes.ts';
import { scriptNames } from '../tools/playground/story-names.ts';
import { adoptCommands } from './adopt/commands.ts';
import { backupCommand } from './backup/command.ts';
import { remoteFlags } from './client/remote-node.ts';
import { clusterCommands } from './cluster/commands.ts';
import { defragCommand } from './cluster/defrag-command.ts';
import { restartCommand } from './cluster/restart-command.ts';
import { switchoverCommand } from './cluster/switchover-command.ts';
import type { Command } from './command.ts';
import {
  etcdBinaries,
  installedEtcd,
  json,
  nodeSelectionFlags,
  reword,
  timeout,
} from './common-flags.ts';
import { configCheckCommand } from './config/command.ts';
import { ctlCommand } from './ctl/ctl-command.ts';
import { dbCommands } from './db/commands.ts';
import { endpointFormats } from './endpoints/render.ts';
import { etcdBackupCommands } from './etcd/backup-commands.ts';
import { checkCommand } from './etcd/check-command.ts';
import { etcdUserCommands } from './etcd/user-commands.ts';
import { gossipKeyCommands } from './gossip-key/commands.ts';
import { nodeCommands } from './node/commands.ts';
import { pkiCommands } from './pki/commands.ts';
import { replayFlags } from './replay/flags.ts';
import { resetCommand } from './reset/command.ts';
import { restoreCommands } from './restore/commands.ts';
import { snapshotCommands } from './snapshot/commands.ts';
import { undoCommand } from './undo/command.ts';
import { usageCommand } from './usage/command.ts';

/** All commands, in the order that help lists them. */
export const commands: readonly Command[] = [
  {
    words: ['run'],
    summary: 'run a node of an etcd cluster',
    flags: options,
    examples: [
      { does: 'Run a single local node on 127.0.0.1:2379', line: 'e2d run' },
      {
        does: 'Run one of three nodes; each lists the other two',
        line: 'e2d run -n 3 --data-dir /var/lib/etcd --bootstrap-addrs 10.0.0.5,10.0.0.6',
      },
      {
        does: 'Use /etc/e2d.yaml and override one option',
        line: 'e2d run --log-level debug',
      },
      {
        does: 'Run one of several clusters on this machine, from /etc/e2d/events.yaml',
        line: 'e2d run --cluster-name events',
      },
      {
        does: 'Start a copy of another cluster from its backups, or from a replica of them',
        line: 'e2d run --restore-from s3://BUCKET/prod --snapshot-backup-url s3://BUCKET/staging',
      },
    ],
    load: () => import('./commands/run.ts'),
  },
  backupCommand,
  configCheckCommand,
  {
    words: ['status'],
    summary: 'show the status of a node and its cluster, or of e2d backup',
    flags: {
      ...nodeSelectionFlags,
      ...remoteFlags,
      check: option(toggle, {
        help:
          'print a short verdict; exit with 0 if healthy, 1 if degraded, or 3 if there is no ' +
          'quorum or this node is not serving or not responding; backup health counts only ' +
          'for e2d backup',
      }),
      wait: option(toggleWith('healthy'), {
        help: 'like --check, but wait until healthy, for at most 5m or --timeout',
      }),
      cluster: option(toggle, {
        help:
          'compare cluster ID, leader, member list and version across members; exit with ' +
          '0 if they agree, 1 if not, or 3 without quorum',
      }),
      watch: option(toggle, {
        help: 'poll all members every second, and exit with 1 if they report different leaders',
      }),
      json,
      timeout,
    },
    examples: [
      {
        does: 'Show the local node (uses /etc/e2d.yaml if it exists, otherwise ./data)',
        line: 'e2d status',
      },
      {
        does: 'Wait in a script until the cluster is healthy',
        line: 'e2d status --wait --timeout 2m',
      },
      { does: 'Also show security, states and backup details', line: 'e2d status --verbose' },
      { does: 'Use as a health probe', line: 'e2d status --check' },
      { does: 'Watch the members from a supervisor', line: 'e2d status --cluster --check --watch' },
      {
        does: 'Query a remote node that runs with --control-addr',
        line: 'e2d status --endpoint 10.0.0.5 --ca-cert ca.crt --client-cert me.crt --client-key me.key',
      },
    ],
    load: () => import('./status/status.ts'),
  },
  {
    words: ['endpoints'],
    summary: 'print the client URLs of the members that are serving',
    flags: {
      ...nodeSelectionFlags,
      ...remoteFlags,
      format: option(choice(...endpointFormats), {
        help:
          'output format: a value for "etcdctl --endpoints", an environment variable, or JSON ' +
          'with member names',
        default: 'etcdctl',
      }),
      watch: option(toggle, { help: 'print the URLs again whenever they change' }),
      timeout,
    },
    examples: [
      {
        does: 'Point etcdctl at the current members',
        line: 'etcdctl --endpoints "$(e2d endpoints)" get --prefix /',
      },
      { does: 'Print a line for an environment file', line: 'e2d endpoints --format env' },
    ],
    load: () => import('./endpoints/endpoints.ts'),
  },
  {
    words: ['metrics'],
    printsData: true,
    summary: "print a node's metrics in Prometheus format",
    flags: {
      ...nodeSelectionFlags,
      ...remoteFlags,
      output: option(file, { help: 'write atomically to this file instead of standard output' }),
      timeout,
    },
    examples: [
      {
        does: "Write a file for node_exporter's textfile collector",
        line: 'e2d metrics --output /var/lib/node_exporter/e2d.prom',
      },
    ],
    load: () => import('./status/metrics.ts'),
  },
  {
    words: ['inspect'],
    summary: "show a node's live statechart, or collect an incident bundle",
    flags: {
      format: option(choice('tree', 'json', 'mermaid', 'dot', 'svg'), {
        help: 'output format; mermaid, dot and svg draw the chart and highlight the active states',
        default: 'tree',
      }),
      chart: option(
        { ...text, placeholder: 'NAME' },
        {
          help: 'chart to draw, such as backup, member or join',
          defaultNote: 'the actor tree, or the supervisor in a diagram',
        },
      ),
      watch: option(toggle, { help: 'update live in the terminal' }),
      web: option(toggle, { help: 'serve a live web page' }),
      port: option(integer(0, 65_535), {
        help: 'with --web: port to listen on, on 127.0.0.1',
        defaultNote: 'any free port',
      }),
      bundle: option(file, {
        help:
          'write an incident bundle: the event logs, status, configuration and etcd log of ' +
          'every node, without secrets or etcd values; waits 15s or --timeout for each node',
      }),
      since: option(age, { help: 'with --bundle: how far back to collect', default: '1h' }),
      peers: option(addresses, {
        help: 'with --bundle: admin API addresses of the other nodes',
        defaultNote: "the known peers, at this node's admin port",
      }),
      force: option(toggle, { help: 'with --bundle: replace an existing file' }),
      json,
      ...nodeSelectionFlags,
      ...remoteFlags,
      timeout,
    },
    examples: [
      { does: 'Watch in the terminal', line: 'e2d inspect --watch' },
      { does: 'Watch in a browser', line: 'e2d inspect --web --port 8080' },
      { does: 'Draw one chart', line: 'e2d inspect --chart backup --format svg > now.svg' },
      {
        does: 'Collect the last two hours from all nodes, for "e2d replay"',
        line: 'e2d inspect --bundle incident.gz --since 2h --client-cert me.crt --client-key me.key',
      },
    ],
    load: () => import('./inspect/inspect.ts'),
  },
  {
    words: ['explain'],
    summary: 'explain a safety rule, state, error code or other term',
    flags: { json },
    argument: {
      name: 'WORD',
      optional: true,
      offers: [...Object.keys(rules), ...Object.keys(codes)],
    },
    examples: [
      { does: 'Explain a rule that an error names', line: 'e2d explain S11' },
      {
        does: 'Explain a state that "e2d inspect" shows',
        line: 'e2d explain settling.remembering',
      },
      { does: 'List all terms', line: 'e2d explain' },
    ],
    load: () => import('./explain/explain.ts'),
  },
  {
    words: ['replay'],
    summary: 'replay and verify event logs or a bundle, to show what a node did and why',
    flags: replayFlags,
    argument: { name: 'FILE', isFile: true, many: true, optional: true },
    examples: [
      { does: "Replay the local node's event log", line: 'e2d replay' },
      {
        does: 'Merge three nodes into one timeline, starting ten minutes in',
        line: 'e2d replay --states --from 10m a.jsonl b.jsonl c.jsonl.gz',
      },
      { does: 'Show the timeline of an incident bundle', line: 'e2d replay incident.gz' },
      { does: 'Open the bundle in a browser', line: 'e2d replay --web incident.gz' },
      {
        does: "Explain the node's state at a given time",
        line: 'e2d replay --why 10:02:31 a.jsonl',
      },
      {
        does: 'Draw the chart as it was at entry 120',
        line: 'e2d replay --svg=then.svg --until 120 a.jsonl',
      },
      {
        does: 'Find the first decision that another setting would have changed',
        line: 'e2d replay --what-if health-check-timeout=1m a.jsonl',
      },
    ],
    load: () => import('./replay/replay.ts'),
  },
  {
    words: ['etcd', 'install'],
    summary: "download etcd into e2d's cache",
    flags: {
      version: option(optionOf('etcd-version').kind, {
        help: 'version to install',
        defaultNote: 'the newest known version',
      }),
      sha256: option(sha256List, {
        help: 'checksum of the release archive of --version',
        defaultNote: "built in, or from the release's SHA256SUMS",
      }),
      ...reword({
        'etcd-cache-dir': 'directory to install etcd into',
        'etcd-releases-url': 'base URL of a mirror to download from',
      }),
      ...nodeSelectionFlags,
    },
    examples: [
      { does: 'Install the newest known version', line: 'e2d etcd install' },
      { does: 'Install a specific version', line: 'e2d etcd install --version 3.5' },
    ],
    load: () => import('./etcd/install.ts'),
  },
  {
    words: ['etcd', 'list'],
    summary: 'list the available etcd binaries in order of preference',
    flags: { ...installedEtcd, ...nodeSelectionFlags, json },
    examples: [{ does: 'List the binaries', line: 'e2d etcd list' }],
    load: () => import('./etcd/list.ts'),
  },
  checkCommand,
  switchoverCommand,
  restartCommand,
  defragCommand,
  usageCommand,
  undoCommand,
  ...gossipKeyCommands,
  ...etcdUserCommands,
  ...etcdBackupCommands,
  ...snapshotCommands,
  ...restoreCommands,
  ...clusterCommands,
  ctlCommand,
  ...nodeCommands,
  resetCommand,
  ...adoptCommands,
  ...dbCommands,
  ...pkiCommands,
  {
    words: ['playground'],
    summary: 'try failures on a disposable local cluster, and watch it recover',
    flags: {
      nodes: option(integerOf(1, 3, 5), { help: 'number of nodes', default: '3', short: 'n' }),
      keep: option(directory, {
        help: 'directory in which to keep the cluster for the next run',
        defaultNote: 'delete the cluster on exit',
      }),
      script: option(choice(...scriptNames), {
        help: 'run a scripted demo without a terminal; the exit code reports the result',
      }),
      ...reword({
        config: { help: 'config file to read the etcd binary options from', defaultNote: 'none' },
      }),
      ...etcdBinaries,
    },
    examples: [
      { does: 'Run three nodes interactively', line: 'e2d playground' },
      {
        does: 'Keep the data for the next run',
        line: 'e2d playground --keep play',
      },
      { does: 'Run a script in CI', line: 'e2d playground --script kill-leader' },
    ],
    load: () => import('./commands/playground.ts'),
  },
  {
    words: ['simulate'],
    summary: 'inject faults into simulated clusters and check the safety rules',
    flags: {
      seed: option(integer(0, 2 ** 32 - 1), {
        help: 'run only this seed; with --pairs, the seed of each pair',
      }),
      seeds: option(integer(1, 1_000_000), {
        help: 'number of seeds to run; --pairs runs all matching pairs unless you set this',
        default: '100',
      }),
      from: option(integer(0, 2 ** 31), { help: 'first seed or pair to run', default: '1' }),
      shrink: option(toggle, {
        help: 'reduce each failing seed to a minimal set of faults',
      }),
      backup: option(toggle, { help: 'simulate e2d backup instead of managed nodes' }),
      pairs: option(text, {
        help: 'run pairs of overlapping faults: all, a setup (one, three or backup), a fault, or a name such as three:disk-full+store-down',
      }),
      coverage: option(file, { help: 'write a coverage report in Markdown to this file' }),
      json,
    },
    examples: [
      { does: 'Simulate 100 clusters', line: 'e2d simulate' },
      {
        does: 'Minimize the faults of a failing seed',
        line: 'e2d simulate --seed 123456 --shrink',
      },
    ],
    load: () => import('./commands/simulate.ts'),
  },
  {
    words: ['completion'],
    summary: 'print a shell completion script',
    flags: {},
    argument: { name: 'SHELL', choices: ['bash', 'zsh', 'fish'] },
    examples: [
      {
        does: 'Enable completion in the current bash session',
        line: 'source <(e2d completion bash)',
      },
      {
        does: 'Install completion for fish',
        line: 'e2d completion fish > ~/.config/fish/completions/e2d.fish',
      },
    ],
    load: () => import('./commands/completion.ts'),
  },
  {
    words: ['version'],
    summary: 'print the e2d version',
    flags: { json },
    examples: [{ does: 'Print the version as JSON', line: 'e2d version --json' }],
    load: () => import('./commands/version.ts'),
  },
];
