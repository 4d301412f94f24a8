import { commandOption, option, setOptions } from '../../../../machines/advice/wording.ts';
import type { Member } from '../../../../machines/facts.ts';
import { isSecure } from '../../../../machines/schemes.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import { plainErrorOf } from '../client/etcd-error.ts';
import {
  type E2dUser,
  readPasswordUsers,
  type ServerKeyAt,
  verifiedE2dUsers,
} from './e2d-users.ts';
import {
  ensureUsers,
  type OnStep,
  type PasswordUser,
  resetPassword,
  rootUser,
} from './ensure-users.ts';
import { hasSafeGateway } from './gateway-claims.ts';
import type { UserAdmin } from './user-admin.ts';

export interface EnableAuth {
  /** The local member, accessed with this e2d's credentials. */
  readonly endpoint: EtcdEndpoint;
  readonly admin: UserAdmin;
  /** Opens a new connection to a member as e2d. `asAnonymous` does so without a certificate. */
  readonly asE2d: (clientUrl: string) => EtcdEndpoint;
  readonly asAnonymous: (clientUrl: string) => EtcdEndpoint;
  /** Returns true if a member serves the JSON gateway. */
  readonly hasJsonGateway: (clientUrl: string) => Promise<boolean>;
  readonly serverKeyAt: ServerKeyAt;
  /** `--etcd-user`, or else the CN of this e2d's client certificate. */
  readonly ownUser: string;
  /** Set if this e2d logs in with a password. */
  readonly passwordUser?: PasswordUser | undefined;
  /** Additional etcd users of e2d in this cluster, named by the operator. */
  readonly moreUsers: readonly string[];
  /** The timeout and abort signal of each call to etcd. */
  readonly bounds: CallOptions;
  readonly onStep: OnStep;
}

export interface EnabledAuth {
  /** True if auth was already enabled, so only the users were reconciled. */
  readonly wasEnabled: boolean;
  /** The etcd users that the nodes' e2d processes use from now on. */
  readonly e2dUsers: readonly string[];
}

/**
 * Enables auth in etcd, after ensuring that the e2d on every node has a user. It is safe to call
 * again after any failure. Rejects with `E2D_AUTH_UNSAFE`, before any change, if auth would lock
 * out e2d, everyone, or no one. Rejects with an `EtcdError` if a call to etcd fails.
 */
export async function enableAuth(request: EnableAuth): Promise<EnabledAuth> {
  const { endpoint, admin, ownUser, passwordUser, moreUsers, bounds, onStep } = request;
  throwIfBlocked(unusableUserNames(passwordUser ? moreUsers : [ownUser, ...moreUsers]));
  const { members } = await endpoint.memberList(bounds);
  const wasEnabled = await admin.isEnabled(bounds);
  const verifiedUsers = await verifiedE2dUsers(endpoint, { ...request, members });
  if (!wasEnabled) throwIfBlocked(await findBlockers(members, verifiedUsers, request));
  const registeredUsers = members.flatMap(({ id }) => verifiedUsers.get(id)?.user ?? []);
  const e2dUsers = [...new Set([ownUser, ...registeredUsers, ...moreUsers])].sort();
  if (!wasEnabled && passwordUser) await resetPassword(passwordUser, request);
  await ensureUsers({ admin, e2dUsers, passwordUser, bounds, onStep });
  if (!wasEnabled) {
    onStep('enabling authentication');
    await admin.enable(bounds);
  }
  await endpoint.get(accessCheckKey, bounds);
  await endpoint.status(bounds);
  return { wasEnabled, e2dUsers };
}

/** A key that e2d may read. It need not exist. */
const accessCheckKey = '/_e2d/cluster';

async function findBlockers(
  members: readonly Member[],
  verifiedUsers: ReadonlyMap<string, E2dUser>,
  request: EnableAuth,
): Promise<readonly string[]> {
  const { endpoint, passwordUser, moreUsers, bounds } = request;
  const passwordUsers = await readPasswordUsers(endpoint, members, bounds);
  const lockouts = members.flatMap((member) => {
    const user = passwordUsers.get(member.id)?.user;
    if (user !== undefined)
      return user === passwordUser?.user ? [] : otherUserMessage(member, user);
    if (verifiedUsers.has(member.id) || moreUsers.length > 0) return [];
    return passwordUser ? noLoginMessage(member) : unregisteredUserMessage(member);
  });
  const userProblems = [
    ...lockouts,
    ...unusableUserNames([...verifiedUsers.values()].map(({ user }) => user)),
  ];
  // Clients on a member's own machine also use the URLs that e2d cannot dial from here.
  const advertised = (await endpoint.memberList({ ...bounds, asAdvertised: true })).members;
  const accessProblems = await Promise.all(
    members.map((member) =>
      anonymousAccessProblems(member, advertised.find(({ id }) => id === member.id) ?? member, {
        ...request,
        hasJsonGateway: (url) => hasUnsafeGateway(member, url, request),
      }),
    ),
  );
  return [...userProblems, ...accessProblems.flat()];
}

function unregisteredUserMessage({ name, id }: Member): string {
  const who = name === '' ? id : name;
  return (
    `The e2d of member ${who} has not registered a verified client certificate, so it would be ` +
    say`locked out. ${{ action: 'start-missing', nodes: 'e2d there' }}, or pass its CN with --e2d-user.`
  );
}

function noLoginMessage({ name, id }: Member): string {
  return (
    say`The e2d of member ${name || id} has not registered an ${option('etcd-user')}, so ` +
    say`it would be locked out. ${setOptions({ action: 'login-options' }, { verb: 'start', nodes: 'it' })}.`
  );
}

function otherUserMessage({ name }: Member, user: string): string {
  return (
    `The e2d of member ${name} logs in as ${JSON.stringify(user)}, so it would be locked out. ` +
    say`Use the same ${commandOption('etcd-user')} and password on every node, and for this command.`
  );
}

function unusableUserNames(users: readonly string[]): readonly string[] {
  return [...new Set(users)].flatMap((user) => {
    if (user === '') return ['An e2d certificate has no CN, so etcd cannot map it to a user.'];
    if (user !== rootUser) return [];
    return [`An e2d certificate has the CN ${rootUser}, which is reserved for operators.`];
  });
}

/**
 * Returns the reasons why a member may accept clients without a certificate, whom etcd could not
 * identify.
 */
async function anonymousAccessProblems(
  { name, clientUrls }: Member,
  advertised: Pick<Member, 'clientUrls'>,
  { asE2d, asAnonymous, hasJsonGateway, passwordUser, bounds }: EnableAuth,
): Promise<readonly string[]> {
  if (clientUrls.length === 0) return [`Member ${name} has not started.`];
  const plaintextUrl = advertised.clientUrls.find((url) => !url.startsWith('https:'));
  if (plaintextUrl !== undefined && !passwordUser)
    return [`Member ${name} serves clients without TLS at ${plaintextUrl}.`];
  // `isAwake`: the member responds to e2d. `isOpen`: it also responds without a certificate.
  const probes = await Promise.all(
    clientUrls.filter(isSecure).map(async (url) => ({
      url,
      isAwake: await responds(asE2d(url), bounds),
      isOpen: await responds(asAnonymous(url), bounds),
      hasGateway: await hasJsonGateway(url).catch(() => false),
    })),
  );
  return probes.flatMap(({ url, isAwake, isOpen, hasGateway }) => {
    // A client without a certificate can log in with a password.
    if (isOpen && passwordUser) return [];
    if (isOpen) return [`Member ${name} does not require a client certificate at ${url}.`];
    if (hasGateway) return [jsonGatewayMessage(name, url)];
    if (isAwake) return [];
    return [
      `Member ${name} is unreachable at ${url}, so e2d cannot check that it requires client ` +
        'certificates.',
    ];
  });
}

/** A gateway is unsafe unless the member's e2d has confirmed that it names no user. */
async function hasUnsafeGateway(
  { id: memberId }: Member,
  url: string,
  { endpoint, hasJsonGateway, serverKeyAt, bounds }: EnableAuth,
): Promise<boolean> {
  if (!(await hasJsonGateway(url))) return false;
  const isSafe = serverKeyAt(url).then((key) =>
    hasSafeGateway({ endpoint, memberId, bounds }, key),
  );
  return !(await isSafe.catch(() => false));
}

function jsonGatewayMessage(name: string, url: string): string {
  return (
    `Member ${name} serves the JSON gateway at ${url}, and its e2d has not confirmed that the ` +
    "gateway's certificate has no CN. Clients could act as that user. Give it a server " +
    say`certificate ${{ action: 'gateway-certificate' }}.`
  );
}

/** A refusal from etcd also counts as an answer. */
async function responds(endpoint: EtcdEndpoint, bounds: CallOptions): Promise<boolean> {
  try {
    await endpoint.serializableRead(bounds);
    return true;
  } catch (error) {
    const { code } = plainErrorOf(error);
    return code !== 'unavailable' && code !== 'deadline';
  } finally {
    endpoint.close();
  }
}

function throwIfBlocked(problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new E2dError(`Cannot enable authentication. Nothing was changed. ${problems.join(' ')}`, {
    code: 'E2D_AUTH_UNSAFE',
    remedy: 'See docs/security/users.md for the prerequisites, then run the command again.',
  });
}
