import { expect, onTestFinished, test } from 'vitest';
import { DATA_FILE } from '../../../src/cluster/backup/listing/layout.ts';
import { metricsText } from '../../../src/node/reports/metrics-text.ts';
import { type Machine, TestStack } from '../../support/aws/stack.ts';
import { stack as names } from '../../support/aws/template.ts';
import { ContinuousWriter } from '../../support/continuous-writer.ts';
import { runE2d } from '../../support/test-node.ts';

const complete = 'autoscaling:CompleteLifecycleAction';
const shortTimes = ['--health-check-timeout', '10s', '--health-check-interval', '3s'];
const noRetention = ['all', 'hourly', 'daily'].flatMap((age) => [`--snapshot-keep-${age}`, '0']);

type Three = readonly [Machine, Machine, Machine];

function launchThree(stack: TestStack): Promise<Three> {
  return Promise.all([stack.launch(), stack.launch(), stack.launch()]);
}

function warns(stack: TestStack, { node }: Machine, text: string) {
  return stack.until(`${node.name} warns of "${text}"`, async () =>
    (await node.report()).warnings.some((warning) => warning.includes(text)),
  );
}

async function create(stack: TestStack): Promise<Three> {
  stack.group.role.revoked.add(complete);
  const machines = await launchThree(stack);
  const group = `arn:*:autoscaling:*:*:autoScalingGroup:*:autoScalingGroupName/${names.name}`;
  await warns(stack, machines[0], `AWS denied ${complete} on ${group}`);
  stack.group.role.revoked.clear();
  await stack.areMembers(...machines);
  return machines;
}

/** The new instance comes from a warm pool, and is a spare until the old one has handed over. */
async function launchFirst(stack: TestStack, machines: Three): Promise<Three> {
  const { group, cluster } = stack;
  group.hasWarmPool = true;
  const spare = await stack.launch('Warmed:Running');
  await stack.areReleased(spare);
  expect(await spare.node.report()).toMatchObject({
    node: { state: 'outOfService' },
    waitingFor: { sentence: expect.stringContaining('warm pool') },
    peers: [],
  });
  group.move(spare.instance, 'InService');
  await stack.areReleased(spare);
  expect(spare.node.etcdPids).toEqual([]);

  const leader = await cluster.leader();
  const isLeader = ({ node }: Machine) => Number(node === leader);
  const [a, b, old] = machines.toSorted((x, y) => isLeader(x) - isLeader(y)) as [...Three];
  group.move(old.instance, 'Terminated');
  await stack.areReleased(old);
  expect((await a.node.gateway.members()).members).not.toContainEqual(
    expect.objectContaining({ name: old.node.name }),
  );
  await stack.areMembers(a, b, spare);
  return [a, b, spare];
}

/** Two members go at once, before any replacement exists. One returns to the warm pool. */
async function terminateFirst(stack: TestStack, [old, pooled, stays]: Three): Promise<Three> {
  const { group } = stack;
  group.move(old.instance, 'Terminated');
  group.move(pooled.instance, 'Warmed:Running');
  await stack.until('one has left', () => [old, pooled].some((one) => !one.instance.heldBy));
  const held = old.instance.heldBy === null ? pooled : old;
  await warns(stack, held, 'only 2 of its 3 members');
  expect(metricsText(await held.node.report())).toMatch(/^e2d_lifecycle_hook_pending\S+ 1$/m);

  await held.node.killE2d();
  held.instance.heartbeats = 0;
  held.node.start();
  await warns(stack, held, 'only 2 of its 3 members');
  await stack.until('it sends a heartbeat', () => held.instance.heartbeats > 0);
  await stack.cluster.isHealthy([held.node, stays.node]);
  expect(held.instance.heldBy).not.toBeNull();

  group.timeOut(held.instance);
  await warns(stack, held, 'Do not terminate it yet');
  await stack.cluster.isHealthy([held.node, stays.node]);

  const fresh = await stack.launch();
  await warns(stack, held, `--instance-id ${held.instance.id} `);
  await stack.areMembers(stays, fresh);
  expect(held.node.etcdPids).toEqual([]);
  group.release(held.instance);
  await stack.areReleased(old, pooled);
  expect(pooled.node.etcdPids).toEqual([]);
  group.move(pooled.instance, 'InService');
  await stack.areMembers(stays, fresh, pooled);
  return [stays, fresh, pooled];
}

/** Replacing most members causes a snapshot, and a node prunes when it takes over the backup. */
function hasPruned({ s3 }: TestStack): boolean {
  return s3.requests.some(
    ({ operation, key, status }) =>
      operation === 'DeleteObject' && key.endsWith(DATA_FILE) && status === 204,
  );
}

async function scaleToZero(stack: TestStack, machines: Three): Promise<void> {
  const { group } = stack;
  const [restarted] = machines;
  const isStopped = ({ node }: Machine) => node.isInState(/^outOfService$/, 60_000);
  group.role.revoked.add(complete);
  group.desiredCapacity = 0;
  for (const { instance } of machines) group.move(instance, 'Terminated');
  await Promise.all(machines.map(isStopped));
  expect(machines.map(({ node }) => node.log).join()).toContain('Wrote the shutdown record');

  // S29: if this e2d started its member again, new machines could not restore.
  await restarted.node.killE2d();
  restarted.node.start();
  await warns(stack, restarted, complete);
  await isStopped(restarted);
  group.role.revoked.clear();
  await stack.areReleased(...machines);
}

test('a cluster lives its whole life with the role of the template', async () => {
  const stack = await TestStack.create([...shortTimes, ...noRetention]);
  onTestFinished(() => stack.destroy());
  const { group, cluster } = stack;
  const writeTo = (machines: Three, prefix: string) => {
    const endpoints = machines.map(({ node }) => node.endpoint);
    const writer = new ContinuousWriter(endpoints, 200, prefix);
    onTestFinished(() => writer.stop());
    return writer;
  };

  const first = await create(stack);
  const early = writeTo(first, '/early/');
  await early.hasWritten(3);
  const second = await launchFirst(stack, first);
  await early.stop();
  const late = writeTo(second, '/late/');
  const third = await terminateFirst(stack, second);
  await late.hasWritten(3);
  for (const { node } of third) {
    await node.killE2d();
    node.start();
  }
  await stack.areMembers(...third);
  await stack.until('a snapshot is pruned', () => hasPruned(stack));
  await scaleToZero(stack, third);
  await late.stop();

  // EC2 forgets terminated instances, so only the shutdown record allows the restore.
  group.instances.clear();
  group.desiredCapacity = 3;
  const restored = await launchThree(stack);
  await stack.areMembers(...restored);
  for (const writer of [early, late]) await writer.assertAllAcknowledged(restored[0].node.gateway);

  // The original e2d kept its snapshot at this key, and e2d copes with not seeing it.
  const bucket = `arn:aws:s3:::${names.bucket}`;
  expect
    .soft([...group.role.denials].sort())
    .toEqual([`s3:GetObject on ${bucket}/e2d`, `s3:ListBucket on ${bucket} with the prefix e2d`]);
  // Only an upload that fails, and a source with as-of, need the actions that were not used.
  const allowed = group.template.statements.flatMap(({ Action }) => Action);
  const unused = allowed.filter((action) => !group.role.usedActions.has(action));
  expect.soft(unused).toEqual(['s3:AbortMultipartUpload', 's3:GetObjectVersion']);
  expect.soft(await runE2d('replay', third[2].node.eventsDir)).toMatchObject({ code: 0 });
  const lines = cluster.nodes.flatMap(({ log }) => log.split('\n'));
  const errors = lines.filter((line) => /"level":"(error|fatal)"/.test(line));
  expect.soft(errors, errors.join('\n')).toEqual([]);
});
