import { describe, expect, test } from 'vitest';
import { awkwardTexts } from '../../../support/awkward-text.ts';
import { degraded } from '../../../unit/cli/status-example.ts';
import { pauseTimers, readText, showInternalNames } from './open-page.ts';
import { usePageFixture } from './page-of-nodes.ts';
import { ScriptedNode } from './scripted-node.ts';

const { nodeAt, open, opened, sharePage } = usePageFixture(async () => [
  (await ScriptedNode.start()).prepare(),
]);

const text = (id: string) => readText(opened().page, `#${id}`);
const activeIn = (diagram: string, inside = diagram) =>
  opened()
    .page.locator(`figure[data-picture="${diagram}"] g.active[data-state^="${inside}."]`)
    .evaluateAll((groups) => groups.map((group) => group.getAttribute('data-state')));

// The tests of each suite run in order on one page.

describe('a live node that is starting etcd', () => {
  sharePage();

  test('is shown as a diagram and as text', async () => {
    const page = await open();
    expect(await page.title()).toBe('a · e2d inspect');
    expect(await activeIn('node')).toEqual(['node.active', 'node.active.running']);
    expect(await activeIn('member', 'member.active.etcd')).toEqual([
      'member.active.etcd.launching',
    ]);
    expect(await text('decision')).toMatch(/^S9\s*this node has data, and restarts from it/);
    // A camel-case word, a dotted name or a path's name
    const internalName = /[a-z][A-Z]|[a-z]\.[a-z]|restart-existing/;
    expect(await readText(page, '#now, #past, footer')).not.toMatch(internalName);
    await showInternalNames(page);
    expect(await text('steps')).toMatch(internalName);
    expect(await text('summary')).toContain('restart-existing');
    expect(await text('tree')).toContain('Starts etcd in its own session');
    expect(await text('actors')).toMatch(/launch etcd\s*S9: /);
    expect(opened().complaints).toEqual([]);
  });

  test('is shown although requests fail while the page loads', async () => {
    const page = await open();
    for (const file of ['chart.json', 'member.svg', 'live']) {
      await page.route(`**/${file}`, (route) => route.abort('connectionreset'), { times: 1 });
    }
    await page.reload();
    await page.getByText('Live', { exact: true }).waitFor();
    expect(
      opened()
        .complaints.join()
        .match(/ERR_CONNECTION_RESET/g),
    ).toHaveLength(3);
    expect(await activeIn('member')).toContain('member.active.etcd.launching');
    expect((await text('problem')).trim()).toBe('');
  });

  test('is shown as unreachable and then recovers', async () => {
    const page = await open();
    await nodeAt(0).fallSilent();
    await page.getByText('Unreachable', { exact: true }).waitFor();
    // A request that was under way fails for another reason.
    await expect.poll(() => text('problem')).toMatch(/the control socket \S+ does not exist/);
    expect(await page.locator('#glance').getAttribute('data-health')).toBe('unknown');
    expect(await text('glance')).toMatch(/This node is unreachable\. Last report: [\d:.]+/);
    await nodeAt(0).answer();
    await page.getByText('Live', { exact: true }).waitFor();
    expect((await text('problem')).trim()).toBe('');
  });

  test('lets the user select a single chart, including an inactive one', async () => {
    const page = await open();
    const visibleDiagrams = () =>
      page
        .locator('figure:visible')
        .evaluateAll((all) => all.map((one) => one.getAttribute('data-picture')));
    expect(await visibleDiagrams()).toEqual(['node']);
    const folded = await page.locator('summary:visible strong').allTextContents();
    expect(folded).toEqual(expect.arrayContaining(['member', 'backup']));
    expect(folded).not.toContain('join');
    await page.locator('summary:visible', { hasText: /^backup / }).click();
    expect(await visibleDiagrams()).toEqual(['node', 'backup']);
    await page.getByRole('combobox', { name: 'Diagram' }).selectOption({ label: 'join' });
    expect(await visibleDiagrams()).toEqual(['join']);
  });
});

describe('the live node', () => {
  test('shows names and reasons as text, whatever they contain', async () => {
    const name = Object.values(awkwardTexts).join();
    const members = degraded.members.map((member) => ({ ...member, name }));
    const waitingFor = { rule: null, sentence: `a ${name}`, command: `e2d ${name}` };
    nodeAt(0).statusChanges = { members, leader: name, waitingFor, warnings: [`b ${name}`] };
    const page = await open();
    await expect.poll(() => page.locator('#members').textContent()).toContain(name);
    const shown = await page.locator('main').textContent();
    for (const start of [' ', 'e2d ']) expect(shown).toContain(`${start}${name}`);
    expect(await page.locator('img, main b').count()).toBe(0);
    expect(opened().complaints).toEqual([]);
  });

  test('highlights and announces each transition', async () => {
    const page = await open();
    await page.locator('summary:visible', { hasText: /^member / }).click();
    await pauseTimers(page);
    nodeAt(0).becomeHealthy();
    const member = page.locator('figure[data-picture="member"]');
    const arrow = member.locator('.edge.taken[data-to="member.active.etcd.up"]');
    await arrow.waitFor({ state: 'attached' });
    // The chart passes through `started` without resting there, so both arrows light up.
    expect(await arrow.getAttribute('data-from')).toBe('member.active.etcd.started');
    const first = member.locator('.edge.taken[data-to="member.active.etcd.started"]');
    expect(await first.getAttribute('data-from')).toBe('member.active.etcd.launching');
    const animations = await page.evaluate(
      'document.getAnimations().map(({ animationName }) => animationName)',
    );
    expect(animations).toEqual(expect.arrayContaining(['travel', 'settle']));
    await member.locator('g.node.active[data-state="member.active.etcd.up.healthy"]').waitFor();
    await expect.poll(() => text('announcer')).toContain('answers its probes');
    expect(await text('members')).toMatch(/a\s+leader\s+healthy\s+0\s+900\s+4\.0 KiB/);
    expect(await text('peers')).toMatch(/b\s+alive\s+running/);
    await page.clock.resume();
    await expect.poll(() => page.locator('.taken').count()).toBe(0);
    expect(opened().complaints).toEqual([]);
  });

  test('starts with the cluster’s health and whether another machine can be stopped', async () => {
    nodeAt(0).becomeHealthy();
    const page = await open();
    const health = () => page.locator('#glance').getAttribute('data-health');
    await expect.poll(health).toBe('degraded');
    expect(await text('glance')).toMatch(/^Cluster c1 — degraded \(2 of 3 required voters/);
    expect(await text('lines')).toMatch(/Safe to stop a member\s+No: /);
    nodeAt(0).seeThreeVoters();
    await expect.poll(health).toBe('well');
    expect(await text('glance')).toMatch(/^Cluster c1 — healthy \(3 of 3 voters healthy\)/);
    expect(await text('lines')).toMatch(/Safe to stop a member\s+Yes: /);
    nodeAt(0).loseQuorum();
    await expect.poll(health).toBe('down');

    const { node, etcd } = await nodeAt(0).ask({ signal: new AbortController().signal });
    const restoring = { node: { ...node, state: 'active.restoringFromSnapshot.installing' } };
    nodeAt(0).statusChanges = { ...restoring, waitingFor: null };
    await expect.poll(health).toBe('restoring');
    expect(await text('glance')).toMatch(/^A restore is in progress/);
    expect(await page.locator('#lines .is-bad').count()).toBe(0);
    nodeAt(0).statusChanges = {};
    await expect.poll(health).toBe('down');
    nodeAt(0).statusChanges = {
      node: { ...node, state: 'active.deciding.surveying', path: 'restore-from-snapshot' },
      etcd: { ...etcd, state: 'unhealthy' },
      waitingFor: null,
    };
    await expect.poll(health).toBe('restoring');
    const waitingFor = { rule: null, sentence: 'a step of the restore failed', command: null };
    nodeAt(0).statusChanges = { ...restoring, waitingFor };
    await expect.poll(health).toBe('down');
    expect(opened().complaints).toEqual([]);
  });

  test('shows the status in order, then the backups with their gaps', async () => {
    nodeAt(0).becomeHealthy().seeThreeVoters().statusChanges = {
      warnings: ['the disk is almost full. Free some disk space.'],
      snapshots: {
        storeUrl: 'file:///backups',
        state: 'idle',
        last: null,
        failures: 0,
        fault: null,
        retention: null,
        proof: null,
        proofFault: null,
        verifyIntervalMs: null,
        proofOverdue: false,
        health: { behindMs: 0, limitMs: 60_000, restorableRevision: 900, checkedAgoMs: 0 },
      },
    };
    const page = await open();
    const timeline = page.getByRole('img', { name: /^Restorable from .*T00:00:00Z .* 1 gap\.$/ });
    expect((await timeline.locator('.gap').boundingBox())?.width).toBeGreaterThanOrEqual(8);
    expect(await text('range-table')).toMatch(
      /420 to 900.*Gap\s+\S+09:00:00Z\s+\S+09:01:00Z.*1 to 400/s,
    );
    expect(await text('backup-verdict')).toMatch(/Up to date.*900/);
    expect(await readText(page, 'main')).toMatch(
      /^Cluster c1.*Members.*Quorum.*Backup\s.*Certificates.*Warnings.*Free some.*Backups.*Chart/s,
    );
    expect(await text('lines')).toMatch(/Quorum\s+Held.*Certificates\s+Valid for 10 d/s);

    const { node, snapshots } = await nodeAt(0).ask({ signal: new AbortController().signal });
    nodeAt(0).statusChanges = {
      node: { ...node, state: 'active.restoringFromSnapshot.installing' },
      waitingFor: null,
      snapshots: { ...snapshots!, health: { ...snapshots!.health!, behindMs: null } },
    };
    await expect.poll(() => text('backup-verdict')).toBe('Not confirmed during the restore');
    expect(await page.locator('#backup-verdict :is(.is-wait, .is-bad)').count()).toBe(0);
    expect(opened().complaints).toEqual([]);
  });

  test('shows what it is waiting for and what the operator can do', async () => {
    nodeAt(0)
      .becomeHealthy()
      .send({ type: 'etcd.exited', reason: { kind: 'bad-flags', sentence: 'a flag is unknown' } });
    const page = await open();
    expect(await text('waiting')).toMatch(/a flag is unknown\s*Correct --etcd-extra-args/);
    expect(await page.getByRole('button', { name: 'Copy the command' }).isVisible()).toBe(true);
  });

  test('shows a timer counting down', async () => {
    nodeAt(0)
      .becomeHealthy()
      .send({
        type: 'etcd.exited',
        reason: { kind: 'port-taken', sentence: 'port 2380 is taken' },
      });
    await showInternalNames(await open());
    const secondsLeft = async () =>
      Number(/hang timeout[\s\S]*in ([\d.]+) s/.exec(await text('timers'))?.[1]);
    const before = await secondsLeft();
    expect(before).toBeGreaterThan(1);
    await expect.poll(secondsLeft).toBeLessThan(before);
  });
});

describe('the recent history', () => {
  sharePage();

  test('can be browsed with the slider, and left with "Back to live"', async () => {
    nodeAt(0).becomeHealthy();
    const page = await open();
    const slider = page.getByRole('slider', { name: 'Timeline' });
    const newest = Number(await slider.inputValue());
    expect(newest).toBeGreaterThan(2);
    await slider.focus();
    await page.keyboard.press('Home');
    await page.getByText('Past step').waitFor();
    expect(await activeIn('node')).toEqual(['node.preparing']);
    expect(await slider.getAttribute('aria-valuetext')).toMatch(/step 1 of \d+ · .* · [A-Z]/);
    await page.keyboard.press('ArrowRight');
    await expect
      .poll(() => activeIn('member', 'member.active.etcd'))
      .toEqual(['member.active.etcd.launching']);
    nodeAt(0).loseQuorum();
    await expect.poll(async () => Number(await slider.getAttribute('max'))).toBeGreaterThan(newest);
    expect(await page.getByText('Past step').isVisible()).toBe(true);
    await page.getByRole('button', { name: 'Back to live' }).click();
    await page.getByText('Live', { exact: true }).waitFor();
    expect(await activeIn('member', 'member.active.quorum')).toEqual(['member.active.quorum.lost']);
  });

  test('lists steps that the user can jump to', async () => {
    const page = await open();
    await showInternalNames(page);
    await page.getByRole('button', { name: /done: prepare/ }).click();
    expect(await readText(page, '#steps [aria-current="step"]')).toContain('S9');
    expect(await activeIn('member', 'member.active.etcd')).toEqual([
      'member.active.etcd.launching',
    ]);
  });
});
