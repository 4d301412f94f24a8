import { cpSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  type ChartValues,
  chartDirectory,
  hasHelm,
  type RenderedObject,
  renderChart,
} from '../../support/kubernetes/helm.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import {
  readFixture,
  releasesSince030,
  releasesSince050,
  unpack,
} from '../../unit/compatibility/releases.ts';

const directory = temporaryDirectory('released-chart');

const kinds = [
  { chartName: 'e2d', fixture: 'chart', commits: releasesSince030, render: renderCluster },
  {
    chartName: 'e2d-backup',
    fixture: 'backup-chart',
    commits: releasesSince050,
    render: renderBackup,
  },
] as const;
const charts = kinds.flatMap(({ commits, ...kind }) =>
  commits.map((commit) => ({
    ...kind,
    commit,
    released: join(unpack(commit, kind.fixture, join(directory, commit)), kind.chartName),
    current: join(chartDirectory, '..', kind.chartName),
  })),
);
const installations = charts.flatMap((chart) => {
  const recorded: { name: string; release: string; values: ChartValues }[] = readFixture(
    chart.commit,
    `${chart.fixture}-values.json`,
  );
  return recorded.map((installation) => ({ ...chart, ...installation }));
});

interface Schema {
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: boolean | Schema;
  readonly items?: Schema;
}

/** Describes each value that was accepted, and is now unknown, required or of another type. */
function brokenValues(was: Schema, is: Schema | undefined, path = ''): string[] {
  if (is === undefined) return [`${path} is missing`];
  const lost = (before?: readonly unknown[], now?: readonly unknown[]) =>
    now === undefined ? [] : (before ?? ['everything']).filter((one) => !now.includes(one));
  const typesOf = ({ type }: Schema) => (type === undefined ? undefined : [type].flat());
  const otherKeysOf = ({ additionalProperties: other = true }: Schema) =>
    other === true ? {} : other || undefined;
  const isMap = was.type === 'object' && was.additionalProperties !== false;
  return [
    ...[...lost(typesOf(was), typesOf(is)), ...lost(was.enum, is.enum)].map(
      (one) => `${path} no longer accepts ${one}`,
    ),
    ...lost(is.required ?? [], was.required ?? []).map((key) => `${path}.${key} is now required`),
    ...Object.entries(was.properties ?? {}).flatMap(([key, inner]) =>
      brokenValues(inner, is.properties?.[key], `${path}.${key}`),
    ),
    ...(isMap ? brokenValues(otherKeysOf(was)!, otherKeysOf(is), `${path}.*`) : []),
    ...(is.items ? brokenValues(was.items ?? {}, is.items, `${path}[]`) : []),
  ];
}

const schemaOf = (chart: string): Schema =>
  JSON.parse(readFileSync(join(chart, 'values.schema.json'), 'utf8'));

test.each(charts)(
  'the chart $chartName accepts every value of $commit, with the same type',
  ({ released, current }) => {
    expect(brokenValues(schemaOf(released), schemaOf(current))).toEqual([]);
  },
);

test.each<[Schema, Schema, string[]]>([
  [{ type: 'string' }, { type: ['string', 'integer'] }, []],
  [{ type: 'string' }, { type: 'integer' }, [' no longer accepts string']],
  [{ enum: [1, 3] }, { enum: [3, 5] }, [' no longer accepts 1']],
  [{ properties: { a: {} } }, { properties: { b: {} } }, ['.a is missing']],
  [{}, { required: ['a'] }, ['.a is now required']],
  [{ type: 'object' }, { type: 'object', additionalProperties: false }, ['.* is missing']],
])('a change from %j to %j breaks %j', (was, is, expected) => {
  expect(brokenValues(was, is)).toEqual(expected);
});

/** These say where a member's files are, who it is, and how it finds its peers. */
const layoutVariable =
  /^(STATE_DIRECTORY|E2D_(NAME|HOST|CONFIG|(DATA|STATE|WAL)_DIR|GOSSIP_LABEL|PEER_DISCOVERY))$/;

function specOf(objects: readonly RenderedObject[], kind: string) {
  return parse(objects.find(({ manifest }) => manifest.kind === kind)!.yaml).spec;
}

/** An upgrade may add objects, and may use a value in more places. */
function usesOf(objects: readonly RenderedObject[]): string[] {
  return objects.flatMap(({ manifest, yaml }) => [
    `${manifest.kind} ${manifest.metadata.name}`,
    ...(yaml.match(/mark-[a-z-]+/g) ?? []),
  ]);
}

function renderCluster(chart: string, release: string, values: ChartValues) {
  const objects = renderChart(values, { chart, release });
  // Kubernetes refuses a change to any other field, except `ordinals`, which would rename the pods.
  const {
    replicas,
    template,
    updateStrategy: _updateStrategy,
    minReadySeconds: _minReadySeconds,
    revisionHistoryLimit: _revisionHistoryLimit,
    persistentVolumeClaimRetentionPolicy: _retention,
    ...immutable
  } = specOf(objects, 'StatefulSet');
  const { env, volumeMounts } = template.spec.containers[0];
  const claims = immutable.volumeClaimTemplates.map(({ metadata }) => metadata.name);
  return {
    uses: usesOf(objects),
    fixed: {
      replicas,
      immutable,
      mounts: volumeMounts.filter(({ name }) => claims.includes(name)),
      variables: Object.fromEntries(
        env.filter(({ name }) => layoutVariable.test(name)).map(({ name, value }) => [name, value]),
      ),
    },
  };
}

function renderBackup(chart: string, release: string, values: ChartValues) {
  const objects = renderChart(values, { chart, release });
  const { selector, replicas, strategy, template } = specOf(objects, 'Deployment');
  const { containers, volumes, hostNetwork } = template.spec;
  return {
    uses: [
      ...usesOf(objects),
      // These say which etcd is backed up, where to, and with which key.
      ...containers[0].env.map(({ name, value }) => `${name}=${value}`),
      ...volumes.flatMap(({ hostPath }) => hostPath?.path ?? []),
    ],
    // The selector is immutable. The lineage continues only if the old pod stops first.
    fixed: { selector, replicas, strategy, hostNetwork },
  };
}

describe.skipIf(!hasHelm).each(installations)(
  '$chartName of $commit with $name',
  (installation) => {
    const { released, current, render, release, values } = installation;

    function expectUpgrade(chart: string): void {
      const [was, is] = [render(released, release, values), render(chart, release, values)];
      expect(is.fixed).toEqual(was.fixed);
      expect(was.uses.filter((use) => !is.uses.includes(use))).toEqual([]);
    }

    test('keeps its objects, values, volumes and immutable fields in an upgrade', () => {
      expectUpgrade(current);
    });

    // With this flag, Helm ignores the defaults of the new chart, so a new value is undefined.
    test('keeps them in an upgrade with --reuse-values', () => {
      const chart = mkdtempSync(join(directory, 'reused-'));
      cpSync(current, chart, { recursive: true });
      cpSync(join(released, 'values.yaml'), join(chart, 'values.yaml'));
      expectUpgrade(chart);
    });
  },
);
