import { setTimeout as pause } from 'node:timers/promises';
import type { Playground } from './playground.ts';
import type { PlaygroundNode } from './playground-node.ts';
import {
  describeFailover,
  expectSameMembers,
  formCluster,
  leaderAndFollowers,
  recoverAndCheck,
  waitForNewLeader,
} from './scenes.ts';
import { type Step, type Story, StoryFailed } from './story.ts';

/** How long the leader is partitioned. It is shorter than the nodes' health check timeout. */
const partitionMs = 4_000;

const killLeader: Story = {
  name: 'kill-leader',
  summary: 'The leader loses power and restarts. A new leader is elected, and no write is lost.',
  run: async (playground, step) => {
    const before = await formCluster(playground, step);
    const { leader, others } = await leaderAndFollowers(playground);
    await expectFailover(playground, step, {
      does: `Kill e2d and etcd on the leader, ${leader.name}, with SIGKILL`,
      act: () => leader.powerOff(),
      others,
    });
    const after = await recoverAndCheck(playground, step, {
      does: `Start ${leader.name} again`,
      act: async () => leader.start(),
    });
    expectSameMembers(before, after);
  },
};

const lostDisk: Story = {
  name: 'lost-disk',
  summary:
    'The leader loses its disk, including its identity. It rejoins and replaces its old member.',
  run: async (playground, step) => {
    const before = await formCluster(playground, step);
    const { leader, others } = await leaderAndFollowers(playground);
    await expectFailover(playground, step, {
      does: `Power off the leader, ${leader.name}, and wipe its disk`,
      act: () => leader.loseDisk(),
      others,
    });
    const after = await recoverAndCheck(playground, step, {
      does: `Start ${leader.name} with an empty disk`,
      act: async () => leader.start(),
    });
    const kept = after.filter(({ id }) => before.some((member) => member.id === id));
    if (kept.length !== others.length) {
      throw new StoryFailed(`${kept.length} members kept their ID, expected ${others.length}`);
    }
  },
};

const powerCycle: Story = {
  name: 'power-cycle',
  summary: 'All machines lose power at once and restart. The same cluster resumes.',
  run: async (playground, step) => {
    const { nodes } = playground;
    const before = await formCluster(playground, step);
    await step({
      does: 'Kill e2d and etcd on all nodes with SIGKILL',
      expects: 'no node accepts writes',
      act: async () => {
        await Promise.all(nodes.map((node) => node.powerOff()));
        for (const node of nodes) await expectNoWrites(playground, node);
      },
      found: () => 'no node accepts writes',
    });
    const after = await recoverAndCheck(playground, step, {
      does: 'Start all nodes again',
      act: async () => {
        for (const node of nodes) node.start();
      },
    });
    expectSameMembers(before, after);
  },
};

const pauseStory: Story = {
  name: 'pause',
  summary: 'The leader freezes, like a suspended virtual machine, then resumes as the same member.',
  run: async (playground, step) => {
    const before = await formCluster(playground, step);
    const { leader, others } = await leaderAndFollowers(playground);
    await expectFailover(playground, step, {
      does: `Pause e2d and etcd on the leader, ${leader.name}, with SIGSTOP`,
      act: async () => leader.pause(),
      others,
    });
    const after = await recoverAndCheck(playground, step, {
      does: `Resume ${leader.name} with SIGCONT`,
      act: async () => leader.resume(),
    });
    expectSameMembers(before, after);
  },
};

const partition: Story = {
  name: 'partition',
  summary: 'The leader is partitioned. It stops accepting writes, then rejoins as the same member.',
  needsCuts: true,
  run: async (playground, step) => {
    const before = await formCluster(playground, step);
    const { leader, others } = await leaderAndFollowers(playground);
    await expectFailover(playground, step, {
      does: `Disconnect the leader, ${leader.name}, from the network`,
      act: async () => playground.cut(leader),
      others,
    });
    await step({
      does: `Write to ${leader.name} for ${partitionMs / 1000} s`,
      expects: 'all writes fail, because it has no quorum',
      act: async () => {
        const untilMs = performance.now() + partitionMs;
        while (performance.now() < untilMs) await expectNoWrites(playground, leader);
      },
      found: () => 'all writes failed',
    });
    const after = await recoverAndCheck(playground, step, {
      does: `Reconnect ${leader.name}`,
      act: async () => playground.heal(leader),
    });
    expectSameMembers(before, after);
  },
};

/** All stories, in the order in which `all` runs them. */
export const stories: readonly Story[] = [killLeader, lostDisk, powerCycle, pauseStory, partition];

/** Injects a fault into the leader, and expects another node to take over. */
async function expectFailover(
  playground: Playground,
  step: Step,
  fault: {
    readonly does: string;
    readonly act: () => Promise<void>;
    readonly others: readonly PlaygroundNode[];
  },
): Promise<void> {
  await step({
    does: fault.does,
    expects: 'a new leader that accepts writes within 20 s',
    act: async () => {
      playground.writer.resetLongestGap();
      await fault.act();
      return waitForNewLeader(playground, fault.others);
    },
    found: describeFailover(playground),
  });
}

async function expectNoWrites(playground: Playground, node: PlaygroundNode): Promise<void> {
  if (await playground.takesWrites(node)) throw new StoryFailed(`${node.name} accepted a write`);
  await pause(100, null, { signal: playground.signal });
}
