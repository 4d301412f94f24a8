import {
  AutoScalingClient,
  DescribeAutoScalingInstancesCommand,
  paginateDescribeAutoScalingGroups,
  paginateDescribeWarmPool,
} from '@aws-sdk/client-auto-scaling';
import {
  EC2Client,
  type Filter,
  type Instance,
  paginateDescribeInstances,
} from '@aws-sdk/client-ec2';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { deadline } from '../../base/clock/deadline.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { reloadAwsConfigFiles } from '../object-stores/s3/credentials.ts';
import { failureOf, reasonOf } from '../object-stores/s3/errors.ts';
import { proxyHandler, type RequestHandler } from '../object-stores/s3/proxy-handler.ts';
import { limitResponseBody } from '../object-stores/s3/response-body.ts';
import type { FindPeers } from './find-peers.ts';
import { parseLabels } from './labels.ts';
import { send } from './request-json.ts';

const metadataTimeoutMs = 1_000;
/** The time limit for all pages together. Without it, a very slow response might never end. */
const listTimeoutMs = 60_000;

/** If AWS is unreachable, the OS would retry for minutes and the SDK would wait even longer. */
const timeouts = { connectionTimeout: 5_000, requestTimeout: 20_000, throwOnRequestTimeout: true };

/**
 * Finds the instances that have all of these tags, given as `key=value,...`. A key alone matches
 * any value. Credentials and region come from the AWS provider chain. The region falls back to that
 * of this instance.
 */
export function byTags(argument: string): FindPeers {
  const filters = parseLabels(argument).map(
    ({ key, value }): Filter =>
      value === undefined
        ? { Name: 'tag-key', Values: [key] }
        : { Name: `tag:${key}`, Values: [value] },
  );
  return async (signal) => {
    const ec2 = new EC2Client(await awsClientOptions());
    return withAwsClients([ec2], { signal }, (timeoutSignal) =>
      addressesOf(ec2, filters, timeoutSignal),
    );
  };
}

/**
 * Finds the instances of this instance's Auto Scaling group in every lifecycle state. An instance
 * in `Standby` or held by a hook still serves, and one in the warm pool may still have its data.
 */
export function byAutoScalingGroup(): FindPeers {
  return async (signal) => {
    const options = await awsClientOptions();
    const [groups, ec2] = [new AutoScalingClient(options), new EC2Client(options)];
    return withAwsClients([groups, ec2], { signal }, async (timeoutSignal) => {
      const instanceId = await fromMetadata('instance-id');
      return addressesOf(
        ec2,
        [await groupFilter(instanceId, groups, timeoutSignal)],
        timeoutSignal,
      );
    });
  };
}

/** With a filter, an id that EC2 does not know (yet) does not fail the whole request. */
function instanceIdFilter(instances: readonly string[]): Filter {
  return { Name: 'instance-id', Values: [...instances] };
}

/** Returns the EC2 filter that selects the group of an instance. */
async function groupFilter(
  instanceId: string,
  client: AutoScalingClient,
  abortSignal: AbortSignal,
): Promise<Filter> {
  const command = new DescribeAutoScalingInstancesCommand({ InstanceIds: [instanceId] });
  const { AutoScalingInstances: ownInstances = [] } = await awsRequest(
    'autoscaling:DescribeAutoScalingInstances',
    '*',
    () => client.send(command, { abortSignal }),
  );
  const group = ownInstances[0]?.AutoScalingGroupName;
  if (group === undefined) {
    throw new E2dError(`Instance ${instanceId} is not in an Auto Scaling group.`, {
      code: 'E2D_DISCOVERY',
      remedy: 'Add it to one, or use --peer-discovery ec2-tags:KEY=VALUE.',
    });
  }
  const query = { AutoScalingGroupNames: [group] };
  const pages = await allPages(
    'autoscaling:DescribeAutoScalingGroups',
    paginateDescribeAutoScalingGroups({ client }, query, { abortSignal }),
  );
  const groups = pages.flatMap((page) => page.AutoScalingGroups ?? []);
  const ids = groups.flatMap((one) => one.Instances ?? []).flatMap((one) => one.InstanceId ?? []);
  const hasWarmPool = groups.some((one) => one.WarmPoolConfiguration !== undefined);
  const warmPoolIds = hasWarmPool ? await warmPoolOf(group, client, abortSignal) : [];
  // Roles set up for earlier versions lack that permission. The group tags its instances too.
  if (warmPoolIds === null) return { Name: 'tag:aws:autoscaling:groupName', Values: [group] };
  return instanceIdFilter([...new Set([instanceId, ...ids, ...warmPoolIds])]);
}

/** A group does not list the instances in its warm pool. Null if AWS denies the request. */
async function warmPoolOf(
  group: string,
  client: AutoScalingClient,
  abortSignal: AbortSignal,
): Promise<readonly string[] | null> {
  const ids: string[] = [];
  const query = { AutoScalingGroupName: group };
  try {
    for await (const page of paginateDescribeWarmPool({ client }, query, { abortSignal })) {
      ids.push(...(page.Instances ?? []).flatMap(({ InstanceId: id }) => id ?? []));
    }
    return ids;
  } catch (error) {
    if (error instanceof Error && error.name === 'AccessDenied') return null;
    throw error;
  }
}

async function addressesOf(
  client: EC2Client,
  filters: Filter[],
  abortSignal: AbortSignal,
): Promise<readonly string[]> {
  const found = await listInstances(client, filters, abortSignal);
  const notTerminated = found.filter(({ State }) => State?.Name !== 'terminated');
  // An instance in an IPv6-only subnet has no private IPv4 address.
  return notTerminated.flatMap((one) => one.PrivateIpAddress ?? one.Ipv6Address ?? []);
}

async function listInstances(
  client: EC2Client,
  filters: Filter[],
  abortSignal: AbortSignal,
): Promise<readonly Instance[]> {
  const pages = await allPages(
    'ec2:DescribeInstances',
    paginateDescribeInstances({ client }, { Filters: filters }, { abortSignal }),
  );
  return pages.flatMap((page) => page.Reservations ?? []).flatMap((one) => one.Instances ?? []);
}

/** IAM cannot limit these listings to a resource. */
function allPages<Page>(action: string, pages: AsyncIterable<Page>): Promise<readonly Page[]> {
  return awsRequest(action, '*', async () => {
    const all: Page[] = [];
    for await (const page of pages) all.push(page);
    return all;
  });
}

/** Sends a request. If the role does not allow it, the error names the action and the resource. */
export async function awsRequest<T>(
  action: string,
  resource: string,
  request: () => Promise<T>,
): Promise<T> {
  try {
    return await request();
  } catch (problem) {
    if (!['AccessDenied', 'UnauthorizedOperation'].includes(failureOf(problem).name)) throw problem;
    throw new E2dError(`AWS denied ${action} on ${resource} (${reasonOf(problem)}).`, {
      code: 'E2D_DISCOVERY',
      remedy: 'Allow this action in the policy of the IAM role or user.',
    });
  }
}

/** Returns options that limit responses, and this instance's region unless one is configured. */
export async function awsClientOptions() {
  const routed = proxyHandler((route) => new NodeHttpHandler({ ...timeouts, ...route }));
  const requestHandler: RequestHandler = {
    async handle(request, options) {
      const result = await routed.handle(request, options);
      limitResponseBody(result.response);
      return result;
    },
    destroy: () => routed.destroy?.(),
  };
  await reloadAwsConfigFiles();
  const client = new EC2Client({});
  try {
    await client.config.region();
    return { requestHandler };
  } catch {
    // The error only means that neither the environment nor a profile sets a region.
    return { requestHandler, region: await fromMetadata('placement/region') };
  } finally {
    client.destroy();
  }
}

/**
 * Sends one request to the instance metadata service. The AWS SDK would retry for ten seconds if
 * nothing answers, and does not limit the response size.
 */
export async function fromMetadata(path: string): Promise<string> {
  const isIpv6 = process.env['AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE'] === 'IPv6';
  const defaultEndpoint = isIpv6 ? 'http://[fd00:ec2::254]' : 'http://169.254.169.254';
  const endpoint = (process.env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] ?? defaultEndpoint).replace(
    /\/$/,
    '',
  );
  const requestMetadata = (
    path: string,
    request: Pick<Parameters<typeof send>[1], 'headers' | 'sent'>,
  ) => send(`${endpoint}/latest/${path}`, { ...request, signal: deadline(metadataTimeoutMs) });
  // If no token arrives, for example because of the hop limit, IMDSv1 may still work.
  const token = await requestMetadata('api/token', {
    headers: { 'x-aws-ec2-metadata-token-ttl-seconds': '60' },
    sent: { method: 'PUT' },
  }).catch(() => null);
  const headers = token?.status === 200 ? { 'x-aws-ec2-metadata-token': token.text } : {};
  const { status, text } = await requestMetadata(`meta-data/${path}`, { headers }).catch(
    (problem: unknown) => ({
      status: 0,
      // For an aborted request, only the cause says that it timed out.
      text: textOf(problem instanceof Error ? (problem.cause ?? problem) : problem),
    }),
  );
  if (status !== 200) {
    const reason = status === 0 ? text : `HTTP ${status}`;
    const message = `the instance metadata service is unreachable or disabled (${reason})`;
    throw new Error(message);
  }
  const trimmed = text.trim();
  if (/^[\w:-]{1,64}$/.test(trimmed)) return trimmed;
  throw new Error(`the instance metadata service returned an invalid ${path}`);
}

/** Remedies, by the name that AWS or its SDK gives the error. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/RequestExpired|ExpiredToken/, "Renew e2d's AWS credentials, or correct this machine's clock."],
  [
    /CredentialsProvider/,
    'Provide AWS credentials through a profile, environment variables or an instance role.',
  ],
  [/^403 /, 'Allow the IAM role or user to describe instances and Auto Scaling groups.'],
];

function toDiscoveryError(problem: unknown): E2dError {
  if (problem instanceof E2dError) return problem;
  const reason = reasonOf(problem);
  const [, remedy = 'e2d retries automatically.'] =
    remedies.find(([pattern]) => pattern.test(reason)) ?? [];
  return new E2dError(`The AWS request failed (${reason}).`, { code: 'E2D_DISCOVERY', remedy });
}

/** Runs `work` with a time limit, and then destroys the clients. */
export async function withAwsClients<T>(
  clients: readonly (EC2Client | AutoScalingClient)[],
  { signal, timeoutMs = listTimeoutMs }: { signal: AbortSignal; timeoutMs?: number },
  work: (timeoutSignal: AbortSignal) => Promise<T>,
): Promise<T> {
  try {
    return await work(deadline(timeoutMs, signal));
  } catch (problem) {
    throw toDiscoveryError(problem);
  } finally {
    for (const client of clients) client.destroy();
  }
}

/** Returns the id of this instance, and its availability zone. */
export async function ownInstance() {
  const [machine, zone] = await Promise.all(
    ['instance-id', 'placement/availability-zone'].map(fromMetadata),
  );
  return { ...(machine && { machine }), ...(zone && { zone }) };
}

/** Returns true if EC2 knows all of these instances and reports them as terminated. */
export async function areTerminated(
  instances: readonly string[],
  abortSignal: AbortSignal,
): Promise<boolean> {
  const client = new EC2Client(await awsClientOptions());
  return withAwsClients([client], { signal: abortSignal }, async (timeoutSignal) => {
    const found = await listInstances(client, [instanceIdFilter(instances)], timeoutSignal);
    const terminated = found.filter(({ State }) => State?.Name === 'terminated');
    return instances.every((id) => terminated.some(({ InstanceId }) => InstanceId === id));
  });
}
