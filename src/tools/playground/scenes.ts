import type { Member } from '../../../machines/facts.ts';
import type { Playground } from './playground.ts';
import type { PlaygroundNode } from './playground-node.ts';
import { pollUntil, type Step, StoryFailed } from './story.ts';

/** Steps that stories share. */

const healthyTimeoutMs = 60_000;
const leaderTimeoutMs = 20_000;
const writesTimeoutMs = 20_000;

/** The first step of every story. */
export function formCluster(playground: Playground, step: Step): Promise<readonly Member[]> {
  const { nodes, writer } = playground;
  return step({
    does: `Start ${nodes.length} empty nodes on this machine`,
    expects: `one cluster of ${nodes.length} voters within 60 s`,
    act: async () => {
      const members = await waitUntilHealthy(playground);
      writer.start();
      await waitForWrites(playground, 20);
      return members;
    },
    found: (members) => `members ${formatMembers(members)}, and writes are acknowledged`,
  });
}

/** The last steps of every story. */
export async function recoverAndCheck(
  playground: Playground,
  step: Step,
  { does, act }: { readonly does: string; readonly act: () => Promise<void> },
): Promise<readonly Member[]> {
  const members = await step({
    does,
    expects: 'a healthy cluster of all nodes within 60 s',
    act: async () => {
      await act();
      const healthy = await waitUntilHealthy(playground);
      await waitForWrites(playground, 20);
      return healthy;
    },
    found: (healthy) => `members ${formatMembers(healthy)}`,
  });
  await checkWrites(playground, step);
  return members;
}

/** Waits for a leader, and returns it and the other nodes. */
export async function leaderAndFollowers(playground: Playground): Promise<{
  readonly leader: PlaygroundNode;
  readonly others: readonly PlaygroundNode[];
}> {
  const leader = await pollUntil(() => playground.leaderAmong(playground.nodes), {
    signal: playground.signal,
    withinMs: leaderTimeoutMs,
    otherwise: 'no leader was elected',
  });
  return { leader, others: playground.nodes.filter((node) => node !== leader) };
}

/** Waits until one of `nodes` is leader and writes resume, and returns that node. */
export async function waitForNewLeader(
  playground: Playground,
  nodes: readonly PlaygroundNode[],
): Promise<PlaygroundNode> {
  const leader = await pollUntil(() => playground.leaderAmong(nodes), {
    signal: playground.signal,
    withinMs: leaderTimeoutMs,
    otherwise: 'no new leader was elected',
  });
  await waitForWrites(playground, 20);
  return leader;
}

export function describeFailover(playground: Playground): (leader: PlaygroundNode) => string {
  return ({ name }) => {
    const { longestGapMs } = playground.writer.figures();
    return (
      `${name} is the leader; writes were interrupted for ` +
      `${(longestGapMs / 1000).toFixed(1)} s`
    );
  };
}

/** Throws `StoryFailed` unless these are the same members, by id. */
export function expectSameMembers(before: readonly Member[], after: readonly Member[]): void {
  if (formatMembers(before) === formatMembers(after)) return;
  throw new StoryFailed(
    `the members changed from ${formatMembers(before)} to ${formatMembers(after)}`,
  );
}

async function waitUntilHealthy(playground: Playground): Promise<readonly Member[]> {
  return pollUntil(() => playground.healthyMembers(), {
    signal: playground.signal,
    withinMs: healthyTimeoutMs,
    otherwise: 'not all nodes became healthy voters',
  });
}

async function waitForWrites(playground: Playground, count: number): Promise<void> {
  const { writer } = playground;
  const goal = writer.figures().acknowledged + count;
  await pollUntil(async () => (writer.figures().acknowledged >= goal ? true : null), {
    signal: playground.signal,
    withinMs: writesTimeoutMs,
    otherwise: `fewer than ${count} writes were acknowledged`,
  });
}

async function checkWrites({ writer }: Playground, step: Step): Promise<void> {
  await step({
    does: 'Read back every acknowledged write with linearizable reads',
    expects: 'all writes are present and unchanged',
    act: async () => {
      await writer.stop();
      const { checked, lost } = await writer.check();
      if (lost.length === 0) return checked;
      throw new StoryFailed(
        `${lost.length} of ${checked} writes were lost, starting with ${lost[0]}`,
      );
    },
    found: (checked) => `${checked} of ${checked} are present`,
  });
}

function formatMembers(members: readonly Member[]): string {
  return members.map(({ name, id }) => `${name} (${id})`).join(', ');
}
