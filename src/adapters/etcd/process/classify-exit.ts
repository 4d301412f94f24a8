import { machine } from '../../../../machines/advice/wording.ts';
import type { EtcdExitKind, EtcdExitReason } from '../../../../machines/exit-facts.ts';
import { say } from '../../../base/errors/say.ts';
import {
  crashSignalLines,
  type ExitLogLine,
  exitLogLines,
  lastError,
  stoppedBySignal,
  withoutValues,
} from './exit-log-lines.ts';

/**
 * Why etcd exited, with evidence from its log. There is no kind for data from another cluster,
 * because etcd then keeps running while its peers reject it.
 */
export interface LoggedExitReason extends EtcdExitReason {
  /** The shortened log line that shows the reason, or null if there is none. */
  readonly evidence: string | null;
}

interface Rule {
  readonly kind: EtcdExitKind;
  readonly pattern: RegExp;
  /** The message for the operator. `$1`, `$2` stand for the groups of `pattern`. */
  readonly sentence: string;
  readonly mayPass?: true;
}

const diskFull: EtcdExitReason = {
  kind: 'disk-full',
  sentence:
    'The disk of the data directory is full. etcd restarts automatically once space is ' +
    say`available. ${{ action: 'enlarge-disk' }}, or delete other files.`,
};
const diskFullPattern = /no space left on device|disk quota exceeded/;
/**
 * Errors from the OS, and SIGBUS from an unreadable memory-mapped file. They do not prove that the
 * data is damaged. A truncated database causes them too, but is detected before the next start.
 */
const systemErrorPattern =
  /input\/output error|no locks available|too many open files|cannot allocate memory|resource temporarily unavailable|stale (?:NFS )?file handle|transport endpoint|connection timed out|signal SIGBUS/i;

/** The first match wins. Each pattern comes from real output of etcd 3.4, 3.5 and 3.6. */
const rules: readonly Rule[] = [
  {
    kind: 'bad-flags',
    pattern: /failed to verify flags: (.+)/,
    sentence: 'etcd rejected its flags: $1.',
  },
  {
    kind: 'removed-from-cluster',
    pattern: /the member has been permanently removed from the cluster/,
    sentence: 'This member was removed from the cluster and cannot rejoin with its old data.',
  },
  {
    ...diskFull,
    pattern: diskFullPattern,
  },
  {
    kind: 'port-taken',
    pattern: /listen (?:tcp|unix) (\S+): bind: address already in use/,
    sentence: 'etcd cannot listen on $1: the address is already in use.',
  },
  {
    kind: 'bad-flags',
    pattern: /listen tcp (\S+): bind: cannot assign requested address/,
    sentence: say`etcd cannot listen on $1: the address does not belong to this ${machine}.`,
  },
  {
    kind: 'bad-flags',
    pattern: /listen tcp (\S+): bind: permission denied/,
    sentence: 'etcd cannot listen on $1: permission denied for that port.',
  },
  {
    kind: 'newer-data',
    pattern:
      /invalid downgrade; server version is lower than determined cluster version.*current-server-version=(\S+) determined-cluster-version=(\S+)/,
    sentence: 'The data was written by etcd $2, and etcd $1 cannot use it. Run the newer version.',
  },
  {
    kind: 'member-mismatch',
    pattern: /member (\S+) has already been bootstrapped/,
    sentence: 'This member ($1) was already bootstrapped, but its data is missing.',
  },
  {
    kind: 'member-mismatch',
    pattern:
      /error validating peerURLs|member count is unequal|unmatched member while checking PeerURLs|couldn't find local name|has different advertised URLs|incompatible with current running cluster|--initial-cluster (?:has|must)/,
    sentence: "The cluster's member list does not match the one that this member was started with.",
  },
  {
    kind: 'peers-unreachable',
    pattern: /cannot fetch cluster info from peer urls/,
    sentence:
      'This member cannot reach any member of the cluster it is joining. With TLS, they may be ' +
      'rejecting its certificate: check their etcd.log.',
  },
  {
    kind: 'data-dir-permissions',
    pattern:
      /(?:data directory|member directory|member\/|WAL directory|\.touch|failed to list data).*(?:permission denied|read-only file system|operation not permitted)/,
    sentence:
      'etcd cannot read or write its data directory. The directory must belong to the user ' +
      'that runs etcd.',
  },
  {
    kind: 'corrupt-data',
    pattern: /tocommit\(\d+\) is out of range \[lastIndex/,
    sentence: "This member's disk is missing Raft entries that it had already acknowledged.",
  },
  {
    // S38: etcd cannot tell whether the peers that agree are copies of one damaged member.
    kind: 'disputed-data',
    pattern: /initial corrupt|found data inconsistency/,
    sentence:
      "This member's data differs from that of another running member, and it is not yet known " +
      'which is corrupt. etcd will start without its corruption check, and e2d will compare ' +
      'all members once they are serving.',
  },
  {
    kind: 'corrupt-data',
    pattern:
      /invalid database|failed to recover v3 backend|failed to open database|raised in go\.etcd\.io\/bbolt|freepages: |page \d+ already freed|invalid page type|assertion failed: Page/i,
    sentence: "This member's database (member/snap/db) is damaged, and etcd cannot open it.",
  },
  {
    kind: 'corrupt-data',
    pattern:
      /crc mismatch|max entry size limit exceeded|cannot use none as id|: wal: |: snap: |unexpected committed entry index/,
    sentence: "This member's WAL (member/wal) is damaged, and etcd cannot use it.",
  },
  {
    kind: 'corrupt-data',
    pattern:
      /(?:failed to purge [a-z ]+: open |open (?=\S*member\/(?:wal|snap)\/))(.+?): no such file/,
    sentence: "etcd cannot run without $1, which is missing from this member's data.",
    // S1: the disk may only be unmounted. e2d inspects the files before it starts etcd again.
    mayPass: true,
  },
  {
    kind: 'bad-flags',
    pattern: /flag provided but not defined: (\S+)/,
    sentence: 'This version of etcd has no flag $1.',
  },
  {
    kind: 'bad-flags',
    pattern: /flag needs an argument: (\S+)/,
    sentence: 'The etcd flag $1 needs a value.',
  },
  {
    kind: 'bad-flags',
    pattern: /^invalid (?:boolean )?value "([^"]*)" for (?:flag )?-?(\S+):/,
    sentence: 'etcd rejected the value "$1" for --$2.',
  },
  {
    kind: 'bad-flags',
    pattern: /(?:open (\S+): (?:no such file|permission denied))/,
    sentence: 'etcd cannot read the file $1, which is set in its flags.',
  },
  {
    kind: 'bad-flags',
    pattern: /(error parsing \S+: .+|tls: .+|.*conflicting environment variable.*)/,
    sentence: 'etcd rejected its configuration: $1.',
  },
];

const gracefulSignals = new Set(['SIGTERM', 'SIGINT']);

/**
 * Finds out why etcd exited, from its exit status and the log of this launch only. etcd exits with
 * the signal that stopped it, even after a clean shutdown. An adopted process has no exit code or
 * signal, so only its log is available.
 */
export function classifyExit(
  exit: {
    readonly code: number | null;
    readonly signal: string | null;
    /** How etcd was hanging, if e2d stopped it for that reason. */
    readonly hang?: string | null;
  },
  logTail: string,
): LoggedExitReason {
  const reason = reasonOfExit(exit, logTail);
  const wasStopped = reason.kind === 'killed' || reason.kind === 'stopped';
  if (!exit.hang || !wasStopped) return reason;
  const message = `e2d killed etcd because it was unresponsive: ${exit.hang}.`;
  return { kind: 'killed', sentence: message, evidence: null };
}

function reasonOfExit(
  { code, signal }: { readonly code: number | null; readonly signal: string | null },
  logTail: string,
): LoggedExitReason {
  const lines = exitLogLines(logTail);
  if (signal !== null && !gracefulSignals.has(signal)) return killed(signal);
  const matched = matchExitRules(lines, logTail);
  if (matched !== null) return matched;
  const noExitCode = code === null && signal === null;
  if (code === 0 || signal !== null || (noExitCode && stoppedBySignal(logTail))) return stopped();
  const error = lastError(logTail);
  const evidence = error === null ? null : shortened(error);
  const lastErrorText =
    evidence === null
      ? 'It logged no error that e2d recognizes. See etcd.log in the state directory.'
      : `Its last error: ${evidence.replace(/\.$/, '')}.`;
  if (noExitCode && !lines.some(({ fatal }) => fatal)) {
    const cause = 'most likely killed by an operator or the OOM killer';
    return { kind: 'killed', sentence: `etcd exited, ${cause}. ${lastErrorText}`, evidence };
  }
  const exitCodeText = code === null ? '' : ` with exit code ${code}`;
  return { kind: 'crashed', sentence: `etcd crashed${exitCodeText}. ${lastErrorText}`, evidence };
}

/** Fatal lines take precedence: they say why etcd exited, and the others only what led to it. */
function matchExitRules(lines: readonly ExitLogLine[], logTail: string): LoggedExitReason | null {
  const fatal = lines.filter((line) => line.fatal);
  const fatalOutput = [...fatal.map(({ text }) => text), ...crashSignalLines(logTail)].join('\n');
  for (const considered of [fatal, lines]) {
    for (const rule of rules) {
      for (const { text } of considered) {
        const match = rule.pattern.exec(text);
        if (match === null) continue;
        // On a full disk, etcd leaves the end of its WAL half written, and needs space to repair
        // it.
        const isDiskFull = rule.kind === 'corrupt-data' && diskFullPattern.test(logTail);
        const reason = isDiskFull ? diskFull : reasonOf(rule, match);
        // An error from the OS may be temporary, so the data is not certainly damaged.
        const mayPass =
          reason.kind === 'corrupt-data' && (rule.mayPass || systemErrorPattern.test(fatalOutput));
        return { ...reason, ...(mayPass && { mayPass }), evidence: shortened(withoutValues(text)) };
      }
    }
  }
  return null;
}

function reasonOf(rule: Rule, match: RegExpExecArray): EtcdExitReason {
  const message = rule.sentence.replace(/\$(\d)/g, (_, group) => match[Number(group)] ?? '?');
  return { kind: rule.kind, sentence: message };
}

/** Cuts between words, because half of a secret flag value would escape its redaction (S20). */
function shortened(text: string): string {
  return text.length > 300 ? `${text.slice(0, 299).replace(/\s\S*$/, '')}…` : text;
}

function killed(signal: string): LoggedExitReason {
  const message = `etcd was killed by ${signal}, probably by an operator or the OOM killer.`;
  return { kind: 'killed', sentence: message, evidence: null };
}

function stopped(): LoggedExitReason {
  return { kind: 'stopped', sentence: 'etcd stopped on request.', evidence: null };
}
