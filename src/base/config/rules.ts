import { option } from '../../../machines/advice/wording.ts';
import { say } from '../errors/say.ts';
import { formatDuration } from './durations.ts';
import { extraArgumentProblems, parseExtraArguments } from './extra-arguments.ts';
import { defaultPorts } from './listeners.ts';
import type { OptionName, OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import { checkSnapshots } from './snapshot-rules.ts';
import type { Origins } from './values.ts';
import { optionLabel } from './values.ts';

/** Checks the rules that involve several options. Each value was already validated on its own. */
export function checkRules(
  values: OptionValues,
  origins: Origins,
  findings: MutableFindings,
): void {
  checkSeeds(values, origins, findings);
  checkSeedPorts(values, origins, findings);
  checkHealthTimes(values, origins, findings);
  checkEtcdArguments(values, origins, findings);
  checkSnapshots(values, origins, findings);
  if (values['aws-lifecycle-hooks'] && values['on-exit'] === 'keep-etcd') {
    findings.problems.push(
      `${optionLabel('aws-lifecycle-hooks', origins)} must stop etcd before AWS ` +
        say`terminates the instance. Remove ${option('on-exit', 'keep-etcd')}.`,
    );
  }
}

function checkSeeds(values: OptionValues, origins: Origins, findings: MutableFindings): void {
  const size = values['required-cluster-size'];
  const seeds = values['bootstrap-addrs'];
  const discovery = values['peer-discovery'];
  // A node in observe mode finds the other nodes through etcd's member list.
  const hasNoPeerSource = seeds === undefined && discovery === undefined && !values.observe;
  if (size > 1 && hasNoPeerSource) {
    if (origins.has('bootstrap-addrs')) return;
    findings.problems.push(
      `${optionLabel('required-cluster-size', origins)} ${size} needs ` +
        say`${option('bootstrap-addrs')} (the gossip address of at least one other node) or ` +
        say`${option('peer-discovery')}.`,
    );
  }
  if (discovery?.some(({ name }) => name === 'do-tags') && !values['do-access-token']) {
    findings.problems.push(
      `${optionLabel('peer-discovery', origins)} do-tags needs ` +
        say`${option('do-access-token')}, preferably set as an environment variable.`,
    );
  }
  if (size === 1 && seeds !== undefined) {
    findings.tolerated.push({
      option: 'bootstrap-addrs',
      problem:
        `${optionLabel('bootstrap-addrs', origins)} lists other nodes, but the cluster ` +
        'size is 1. ' +
        say`Set ${{ action: 'option', name: 'required-cluster-size', spelling: '-n' }} to 3, ` +
        say`5 or 7 on every node, or omit ${option('bootstrap-addrs')} for a single-node ` +
        'cluster.',
      effect: `${keepsSizeMessage} A node without data may create a separate cluster.`,
      mayHideCluster: seeds.some(({ host }) => host !== values.host),
    });
  }
}

const keepsSizeMessage = 'Until then, the cluster keeps its size.';

/** Seeds are gossip addresses, but operators who know etcd expect to list its URLs. */
function checkSeedPorts(values: OptionValues, origins: Origins, findings: MutableFindings): void {
  const gossipPort = values['gossip-addr'].port ?? defaultPorts['gossip-addr'];
  for (const role of ['peer', 'client'] as const) {
    const ports = [defaultPorts[`${role}-addr`], values[`${role}-addr`].port ?? 0];
    const { port } =
      values['bootstrap-addrs']?.find(
        ({ port }) => port !== gossipPort && ports.includes(port ?? gossipPort),
      ) ?? {};
    if (!port) continue;
    findings.tolerated.push({
      option: 'bootstrap-addrs',
      problem:
        `${optionLabel('bootstrap-addrs', origins)} has port ${port}, which is etcd's ${role} ` +
        `port. It takes gossip addresses, not etcd ${role} URLs. List only the hosts, or use ` +
        `their gossip port (here ${gossipPort}).`,
      effect: 'Until then, this node may not find the other nodes.',
    });
  }
}

/**
 * Nodes that use discovery without a cluster size would each create their own cluster. A node that
 * existed before this check was added already has its cluster, and keeps running.
 */
export function checkDiscoveryHasSize(
  values: OptionValues,
  origins: Origins,
  {
    findings,
    isKnown: hasData,
  }: { readonly findings: MutableFindings; readonly isKnown: () => boolean },
): void {
  if (values['peer-discovery'] === undefined || origins.has('required-cluster-size')) return;
  const problem =
    `${optionLabel('peer-discovery', origins)} is set, but the cluster size is not. ` +
    say`Set ${{ action: 'option', name: 'required-cluster-size', spelling: '-n' }} to 3, ` +
    '5 or 7 on every node, or use -n 1 for a single-node cluster.';
  // An existing node's disk may be mounted late, so a node that looks new waits and does not exit.
  if (hasData())
    findings.tolerated.push({ option: 'peer-discovery', problem, effect: keepsSizeMessage });
  else findings.missing.push(problem);
}

function checkHealthTimes(
  values: OptionValues,
  origins: Origins,
  { problems }: MutableFindings,
): void {
  const intervalMs = values['health-check-interval'];
  const timeoutMs = values['health-check-timeout'];
  if (intervalMs === undefined || intervalMs < timeoutMs) return;
  problems.push(
    `${optionLabel('health-check-interval', origins)} ${formatDuration(intervalMs)} ` +
      say`must be less than ${option('health-check-timeout')}, which is ` +
      `${formatDuration(timeoutMs)}.`,
  );
}

function checkEtcdArguments(
  values: OptionValues,
  origins: Origins,
  findings: MutableFindings,
): void {
  const args = values['etcd-extra-args'] ?? [];
  const report = (option: OptionName, problems: readonly string[]) => {
    for (const problem of problems) {
      findings.problems.push(`${optionLabel(option, origins)} cannot be used: ${problem}.`);
    }
  };
  report('etcd-extra-args', extraArgumentProblems(args));
  report('etcd-pass-env', extraArgumentProblems([], values['etcd-pass-env'] ?? []));
  for (const { flag } of parseExtraArguments(args).flags) {
    if (!flag.startsWith('unsafe-')) continue;
    findings.warnings.push(
      `${optionLabel('etcd-extra-args', origins)} includes --${flag}, which can make etcd lose writes.`,
    );
  }
}
