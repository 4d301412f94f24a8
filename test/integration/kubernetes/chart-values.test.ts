import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { chartValues } from '../../../machines/advice/chart-values.ts';
import { optionNames, variableOf } from '../../../src/base/config/options.ts';
import { platformOf } from '../../../src/base/errors/say.ts';
import { type ChartValues, hasHelm, renderChart } from '../../support/kubernetes/helm.ts';

const variableSchema = z.object({ name: z.string(), value: z.string().default('') });
const podSchema = z.object({
  containers: z.tuple([
    z.object({ env: z.array(variableSchema), envFrom: z.unknown().optional() }),
  ]),
  volumes: z.array(z.looseObject({ name: z.string() })),
});
const setSchema = z.object({ spec: z.object({ template: z.object({ spec: podSchema }) }) });

function memberOf(values: ChartValues) {
  const set = renderChart(values).find(({ manifest }) => manifest.kind === 'StatefulSet');
  const { containers, volumes } = setSchema.parse(set?.manifest).spec.template.spec;
  const [{ env, envFrom }] = containers;
  return { env: Object.fromEntries(env.map(({ name, value }) => [name, value])), envFrom, volumes };
}

function valueAt(values: unknown, path: string): unknown {
  return path.split('.').reduce((section, key) => Object(section)[key], values);
}

/** Every text is different, so that it shows which value an option came from. */
const values = {
  clusterExists: true,
  etcdFlags: { 'max-txn-ops': 256 },
  gateway: { enabled: true },
  tls: {
    enabled: true,
    existingSecret: 'certificates',
    clientCertAuth: false,
    migration: 'switch',
  },
  gossip: { existingSecret: 'chatter' },
  auth: { enabled: true, user: 'admin', existingSecret: 'login' },
  backup: { url: 's3://own/e2d', encryptionKeySecret: 'own-key', credentialsSecret: 'bucket' },
  restoreFrom: { url: 's3://other/e2d', point: '77', encryptionKeySecret: 'other-key' },
};

describe.skipIf(!hasHelm)("the values that e2d's advice names", () => {
  test('set the options that they stand for, and no such option is left out', () => {
    const [plain, member] = [memberOf({}), memberOf(values)];
    const changed = optionNames.filter(
      (option) => member.env[variableOf(option)] !== plain.env[variableOf(option)],
    );
    const setByVariable = optionNames.filter(
      (option) =>
        !['replicaCount', 'backup.credentialsSecret', undefined].includes(chartValues[option]),
    );
    expect(changed).toEqual(setByVariable);
    for (const option of changed) {
      const text = member.env[variableOf(option)] ?? '';
      const directory = /^\/secrets\/(\w+)/.exec(text)?.[1];
      const volume = member.volumes.find(({ name }) => name === `${directory}-secret`);
      const value = valueAt(values, chartValues[option] ?? '');
      const expected = typeof value === 'object' ? Object.keys(Object(value)).join() : `${value}`;
      expect(JSON.stringify(volume ?? text), option).toContain(expected);
    }
    expect(member.envFrom).toEqual([{ secretRef: { name: 'bucket' } }]);
    const pod = { E2D_CONTAINER: 'true', POD_NAME: 'a', POD_NAMESPACE: 'b' };
    expect(platformOf({ ...plain.env, ...pod })).toMatchObject({ kind: 'helm', release: 'orders' });
  });
});
