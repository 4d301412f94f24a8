import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { compareVersions } from '../../../../machines/versions/version-conflicts.ts';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import { renderPlan } from '../../../../src/cli/adopt/render.ts';
import { collectAnswers, lostAnswers } from '../../../../src/cluster/adoption/answers.ts';
import { completePlan } from '../../../../src/cluster/adoption/complete-plan.ts';
import { planAdoption } from '../../../../src/cluster/adoption/plan.ts';
import {
  defaultEtcdVersion,
  etcd34,
  etcd35,
  etcd36,
  etcdVersions,
} from '../../../support/etcd-versions.ts';
import { AdoptedCluster } from './adopted-cluster.ts';
import { randomSetup, type Setup, type Site, shapes } from './etcd-setups.ts';
import { JudgedEtcd } from './judged-etcd.ts';

const { signal } = new AbortController();

/** Starts etcd from the setup, and again as e2d would. Returns the plan and its text. */
async function expectSameEtcd(version: string, setupAt: (site: Site) => Setup) {
  const etcd = await JudgedEtcd.create(version);
  onTestFinished(() => etcd.clear());
  const setup = setupAt(etcd.site);
  await etcd.start(setup);
  const before = await etcd.facts(setup.urls);
  const file = join(etcd.site.dir, 'e2d.yaml');
  const request = { file, dataDir: etcd.dataDir, manifest: null, options: {} };
  const environment = realHostEnvironment();
  // etcd writes the member list to its database in a later batch.
  const draft = await vi.waitFor(() => planAdoption(request, environment, signal), 10_000);
  const plan = await completePlan(draft, { request, environment, signal });
  const { comparison, config } = plan;
  if (comparison === null) throw new Error('the plan has no comparison');
  const probing = { tls: config.tls, signal };
  const answers = await collectAnswers(comparison.before, probing);
  await etcd.stop();
  await etcd.start({ args: comparison.args, env: {}, urls: setup.urls });
  const after = await etcd.facts(setup.urls);

  const text = renderPlan(plan, null);
  const shown = comparison.differences.map(({ setting }) => setting);
  const changed = Object.keys(before).filter((fact) => before[fact] !== after[fact]);
  expect(
    changed.filter((fact) => !shown.includes(fact)),
    text,
  ).toEqual([]);
  expect(
    shown.filter((one) => one in before && !changed.includes(one)),
    text,
  ).toEqual([]);
  const breaking = comparison.differences.filter(({ mayBreakClients }) => mayBreakClients);
  expect(
    breaking.map(({ setting }) => setting),
    text,
  ).toEqual(setup.lost);
  const [url] = setup.urls;
  const apis = new Set(answers.map(({ api }) => api));
  expect([...apis]).toEqual(expect.arrayContaining(['grpc', 'http', 'metrics']));
  expect(apis.has('gateway')).toBe(before[`enable-grpc-gateway ${url}`] === '200');
  expect(apis.has('v2')).toBe(before[`enable-v2 ${url}`] === '200');
  expect(text.includes('backups cover only v3')).toBe(apis.has('v2'));
  expect(await lostAnswers(answers, probing)).toEqual([]);
  return { plan, text };
}

/** `TEST_SETUPS=200` tries more than the sample. */
const count = Number(process.env['TEST_SETUPS'] ?? 10);
const seeds = Array.from({ length: count }, (_, seed) => ({
  seed,
  version: etcdVersions[seed % etcdVersions.length] ?? '',
}));

describe('S32: under e2d, etcd differs only as the plan says', () => {
  test.each(seeds)('for random setup $seed of etcd $version', async ({ seed, version }) => {
    await expectSameEtcd(version, (site) => randomSetup(seed, site));
  });

  test('for kubespray', async () => {
    const { plan } = await expectSameEtcd(defaultEtcdVersion, shapes.kubespray);
    expect(plan.options['etcd-extra-args']).toContain('--enable-grpc-gateway=true');
  });

  test("for Debian's package", async () => {
    await expectSameEtcd(etcd34, shapes.debian);
  });

  test("for Bitnami's image, whose password is neither copied nor shown", async () => {
    const { plan, text } = await expectSameEtcd(etcd36, shapes.bitnami);
    expect(text).toContain('ETCD_ROOT_PASSWORD');
    expect(text + plan.text).not.toContain('bitnami-secret');
  });

  test('for a config file as Patroni users write it', async () => {
    await expectSameEtcd(etcd35, shapes.patroni);
  });
});

/** 3.4 has no separate HTTP port. The second seed needs `--max-learners`, which came with 3.6. */
const clusterVersions = etcdVersions.filter((one) => compareVersions(one, '3.5.9') >= 0);
const clusterSeeds = Array.from({ length: Math.ceil(count / 5) }, (_, seed) => ({
  seed,
  version: clusterVersions.at(-(seed % clusterVersions.length)) ?? '',
}));

describe('S27: after the adoption of three members, e2d replaces one', () => {
  test.each(clusterSeeds)('for random cluster $seed of etcd $version', async (setup) => {
    const limitsLearners = setup.seed === 1;
    const cluster = await AdoptedCluster.create(setup.version);
    onTestFinished(() => cluster.clear());
    await cluster.startEtcd(setup.seed, limitsLearners ? { 'max-learners': 0 } : {});
    await cluster.adopt();
    const before = await cluster.isHealthy();

    if (limitsLearners) {
      expect((await cluster.report(2)).warnings.join()).toContain('--max-learners is below 1');
      const { code, stderr } = await cluster.run('node', 'replace', 'n2', '--dry-run');
      expect(stderr).toContain("n3 has etcd's --max-learners=0, which forbids new members");
      expect(code).not.toBe(0);
      await cluster.restart(2, (config) => config.replace('max-learners=0', 'max-learners=1'));
      expect(await cluster.isHealthy()).toEqual(before);
    }

    const { code, stdout, stderr } = await cluster.run('node', 'replace', 'n2', '--yes', '--wait');
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('The cluster is one member short, and tolerates 0 failures');
    const after = await cluster.isHealthy((ids) => ids['n2'] !== before['n2']);
    expect(after).toEqual({ ...before, n2: after['n2'] });
  });
});
