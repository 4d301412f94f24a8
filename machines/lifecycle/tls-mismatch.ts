import { option, runOn, setOptions, words } from '../advice/wording.ts';
import type { Peer } from '../facts.ts';
import { advise, type Remedy, takeAction } from '../remedy.ts';
import { enableTls, isSecure, replaceCertificates, schemeOf } from '../schemes.ts';
import type { Decision } from './decision.ts';
import {
  bootstrapPeersWithOtherScheme,
  cite,
  type LifecycleFacts,
  namesOf,
  presentNodes,
} from './lifecycle-facts.ts';

/** S7: nodes form no cluster while only some of them use TLS. Each node reports the reason. */
export function askForOneScheme(facts: LifecycleFacts): Decision | null {
  const { requiredSize, peerUrl } = facts.identity;
  const others = bootstrapPeersWithOtherScheme(facts);
  const [first] = others;
  if (first === undefined || presentNodes(facts) >= requiredSize) return null;
  const names = namesOf(others);
  const use = others.length === 1 ? 'uses' : 'use';
  return {
    kind: 'ask',
    rule: 'S7',
    reason:
      `${names} ${use} ${schemeOf(first.peerUrl)} and this node uses ${schemeOf(peerUrl)}, so ` +
      'they cannot form a cluster',
    ...advise(isSecure(peerUrl) ? enableTls(others.map(({ name }) => name)) : enableTls()),
    facts: cite(facts, { present: presentNodes(facts), otherScheme: names }),
  };
}

/** S2: asks for an etcd user if a cluster rejects this node's e2d because it has none. */
export function askForUser(facts: LifecycleFacts): Decision | null {
  const { answer, peers } = facts;
  const urls = answer.kind === 'silent' ? (answer.refused ?? []) : [];
  const refusing = peers.filter(({ clientUrl }) => urls.includes(clientUrl));
  const [first] = refusing;
  if (first === undefined) return null;
  const names = namesOf(refusing);
  if (answer.kind === 'silent' && answer.wrongPassword) {
    const fix = words`Correct ${option('etcd-user')} or ${{ action: 'password-file' }} on this node. e2d reads it again without a restart.`;
    return {
      kind: 'ask',
      rule: 'S2',
      reason: `etcd on ${names} rejects this node's login: wrong user or password`,
      ...advise(takeAction('fix-cause', fix)),
      facts: cite(facts, { refusing: names }),
    };
  }
  const logIn = takeAction(
    'fix-cause',
    words`${setOptions({ action: 'login-options' }, { nodes: 'this e2d' })}, for a user with the root role.`,
  );
  const addUser = takeAction(
    'fix-cause',
    words`${runOn([first.name], 'etcd', 'auth', 'enable', '--e2d-user', 'CN')}, with the CN of this node's ${option('client-cert')}.`,
    [first.name],
  );
  const disable = takeAction(
    'disable-auth',
    `To let every client in instead, run "etcdctl auth disable" on ${first.name} as etcd's root user.`,
    [first.name],
  );
  return {
    kind: 'ask',
    rule: 'S2',
    reason: `etcd on ${names} requires authentication, and this node's e2d has no etcd user`,
    ...(isSecure(first.clientUrl) ? advise(addUser, logIn) : advise(logIn, disable)),
    facts: cite(facts, { dataHolders: names }),
  };
}

/** S2: asks for certificates if a cluster would answer a node with certificates from its CA. */
export function askForTrust(facts: LifecycleFacts): Decision | null {
  const { peers, identity } = facts;
  const untrusted = distrustedAmong(peers, facts);
  if (untrusted.length === 0) return null;
  const names = namesOf(untrusted);
  const problem = isSecure(identity.peerUrl)
    ? 'the TLS handshake fails because a certificate is not trusted'
    : 'this node uses plain HTTP';
  const lacksTls =
    !isSecure(identity.peerUrl) && untrusted.some(({ clientUrl }) => isSecure(clientUrl));
  return {
    kind: 'ask',
    rule: 'S2',
    reason: `${names} ${untrusted.length === 1 ? 'runs' : 'run'} etcd over HTTPS, but ${problem}`,
    ...advise(lacksTls ? enableTls() : replaceCertificates(identity.name, untrusted)),
    facts: cite(facts, { dataHolders: names }),
  };
}

/**
 * S28: returns the remedy for a node that waits for these peers, if the TLS handshake with them
 * fails; null otherwise. They are running, so starting or recovering them would not help.
 */
export function certificateRemedy(awaited: readonly Peer[], facts: LifecycleFacts): Remedy | null {
  const untrusted = distrustedAmong(awaited, facts);
  return untrusted.length === 0 ? null : replaceCertificates(facts.identity.name, untrusted);
}

function distrustedAmong(peers: readonly Peer[], { answer }: LifecycleFacts): readonly Peer[] {
  const urls = answer.kind === 'silent' ? (answer.distrusted ?? []) : [];
  return peers.filter(({ clientUrl }) => urls.includes(clientUrl));
}
