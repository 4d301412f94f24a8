import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { type Finding, findingText, warning } from '../../../machines/preflight/finding.ts';
import { minimums } from '../../../machines/rolling-restart/refuse-settings.ts';
import { isSecure } from '../../../machines/schemes.ts';
import { isMachineLocalUrl } from '../../adapters/etcd/client/client-urls.ts';
import { localDialOverrides } from '../../adapters/etcd/client/local-dial-overrides.ts';
import { configuredFlags } from '../../adapters/etcd/flags/configured-flags.ts';
import { isSwitchedOn } from '../../adapters/etcd/flags/is-switched-on.ts';
import type { StartedFlags } from '../../adapters/etcd/process/started-flags.ts';
import { isUnspecified } from '../../base/config/address.ts';
import { hostOf, tcpListeners } from '../../base/config/host-of.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';

type Node = Pick<NodeConfig, 'urls' | 'login' | 'requiredSize'>;

interface Setting {
  readonly value: string;
  readonly flags: StartedFlags;
  /** Null for a flag of the cluster spec, before it reaches any node. */
  readonly node: Node | null;
}

interface FlagRule {
  readonly flag: string;
  readonly applies: (setting: Setting) => boolean;
  /** Follows the flag's name. It never quotes the value, which may be a secret (S20). */
  readonly effect: string;
  readonly remedy: string;
  /** `join`: no member can be added. `repair`: another automatic repair may not work. */
  readonly prevents?: 'join' | 'repair';
}

const withoutHttp =
  'dead members are not removed automatically, and downgrades and version changes by copy fail';

const allowsOnly = (flag: string, who: string): FlagRule => ({
  flag,
  applies: () => true,
  effect: `rejects ${who} whose certificate has a name that is not in the list`,
  remedy: 'Make sure that the certificates of new nodes, and renewed ones, have an allowed name.',
});

/** The flags with values that get in e2d's way. docs/reference/etcd-flags.md lists all flags. */
export const flagRules: readonly FlagRule[] = [
  ...Object.entries(minimums).map(
    ([flag, minimum]): FlagRule => ({
      flag,
      applies: ({ value }) => Number(value) < Number(minimum),
      effect:
        flag === 'max-learners'
          ? 'is below 1, so no member can join. This etcd crashes if other members accept a learner'
          : `is below ${minimum}, so e2d may be unable to add members`,
      remedy: `Raise it to ${minimum} or more, or remove it.`,
      prevents: flag === 'max-learners' ? 'join' : 'repair',
    }),
  ),
  {
    flag: 'proxy',
    applies: ({ value }) => value !== 'off',
    effect: 'makes an etcd without data start as a v2 proxy, so this node cannot rejoin',
    remedy: 'Remove it.',
    prevents: 'repair',
  },
  {
    flag: 'host-whitelist',
    applies: ({ value, node }) => node !== null && isBlockedBy(value.split(','), node),
    effect: `rejects e2d's HTTP requests, so ${withoutHttp}`,
    remedy: 'Add the hosts of the advertised client URL and of the client listeners.',
    prevents: 'repair',
  },
  {
    flag: 'listen-client-http-urls',
    applies: ({ value }) => httpListenersIn(value).length === 0,
    effect: `has no TCP address, so ${withoutHttp}`,
    remedy: 'Add one, such as http://127.0.0.1:2382.',
    prevents: 'repair',
  },
  {
    flag: 'listen-client-http-urls',
    applies: ({ value, node }) => node?.requiredSize !== 1 && isLoopbackOnly(value),
    effect:
      'is reachable only on its own machine. Repairs work, but other nodes cannot read the ' +
      "member's metrics, or wait for its snapshots before a defragmentation",
    remedy: "To change that, add the node's own address, with the same port on every node.",
  },
  {
    flag: 'auth-token',
    applies: ({ value, node }) => node?.login !== undefined && !/^simple|priv-key=/.test(value),
    effect: 'cannot issue tokens, so e2d cannot log in with its password',
    remedy: 'Use "simple", or "jwt" with a priv-key.',
    prevents: 'repair',
  },
  {
    flag: 'bcrypt-cost',
    applies: ({ value }) => Number(value) > 15,
    effect: "is above 15, so a login may take longer than e2d's limit of 10 seconds",
    remedy: "Lower it, and set e2d's password again.",
  },
  {
    flag: 'log-level',
    applies: ({ value }) => /^(error|d?panic|fatal)$/.test(value),
    effect: 'hides the log lines from which e2d learns why etcd exited',
    remedy: 'Use warn, info or debug.',
    prevents: 'repair',
  },
  {
    flag: 'log-format',
    applies: ({ value }) => value !== 'json',
    effect: 'is not json, so e2d may not learn from the log why etcd exited',
    remedy: 'Remove it.',
    prevents: 'repair',
  },
  allowsOnly('peer-cert-allowed-cn', 'a new member'),
  allowsOnly('peer-cert-allowed-hostname', 'a new member'),
  allowsOnly('client-cert-allowed-hostname', 'an e2d'),
  {
    flag: 'grpc-keepalive-min-time',
    applies: ({ value }) => secondsOf(value) >= 10,
    effect: 'makes etcd close idle watches of e2d, which pings every 10 seconds',
    remedy: 'Set it below 10s, so that the continuous backup stays connected.',
  },
  {
    flag: 'auto-compaction-retention',
    applies: ({ value, flags }) => {
      const isByRevision = flags.get('auto-compaction-mode') === 'revision';
      const [kept, minimum] = isByRevision ? [Number(value), 1_000] : [secondsOf(value), 60];
      return kept > 0 && kept < minimum;
    },
    effect: 'keeps so little history that a short interruption can leave a gap in the backup',
    remedy: 'Keep at least 1m, or 1000 revisions.',
  },
  {
    flag: 'unsafe-no-fsync',
    applies: ({ value }) => isSwitchedOn(value),
    effect: 'can lose writes and damage the data in a power failure',
    remedy: 'Remove it.',
  },
];

/** A warning about one of etcd's flags. */
interface FlagProblem extends Finding, Pick<FlagRule, 'flag'> {
  readonly prevents: FlagRule['prevents'];
}

/** Returns a warning for each flag that limits joining, probes, metrics, backup or restore. */
export function flagProblems(flags: StartedFlags, node: Node | null): readonly FlagProblem[] {
  return flagRules.flatMap(({ flag, applies, effect, remedy, prevents }) => {
    const value = flags.get(flag);
    if (value === undefined || !applies({ value, flags, node })) return [];
    return { ...warning(`etcd's --${flag} ${effect}.`, remedy), flag, prevents };
  });
}

/** Returns the warnings that stay in a node's status, because a repair may not happen. */
export function repairWarnings(config: NodeConfig, settings?: EtcdSettings): readonly string[] {
  return flagProblems(configuredFlags(config.etcd, settings?.flags), config)
    .filter(({ prevents }) => prevents !== undefined)
    .map(findingText);
}

/** etcd checks the `Host` header only of requests without TLS. */
function isBlockedBy(allowed: readonly string[], { urls }: Node): boolean {
  const { clientAdvertise } = urls;
  if (isSecure(clientAdvertise) || allowed.includes('*') || allowed.join() === '') return false;
  const dialled = localDialOverrides(urls).get(clientAdvertise) ?? clientAdvertise;
  return [clientAdvertise, dialled].some((url) => !allowed.includes(hostOf(url)));
}

function httpListenersIn(list: string) {
  return tcpListeners(list.split(',').filter((url) => URL.canParse(url)));
}

function isLoopbackOnly(list: string): boolean {
  const listeners = httpListenersIn(list);
  return (
    listeners.length > 0 &&
    listeners.every(({ url, host }) => isMachineLocalUrl(url) && !isUnspecified(host))
  );
}

const secondsByUnit = { ns: 1e-9, us: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3_600 };

/** Reads a Go duration. A number without a unit is a retention in hours. */
function secondsOf(duration: string): number {
  const parts = [...duration.matchAll(/([\d.]+)(ns|us|ms|s|m|h)?/g)];
  return parts.reduce(
    (sum, [, amount, unit = 'h']) =>
      sum + Number(amount) * secondsByUnit[unit as keyof typeof secondsByUnit],
    0,
  );
}
