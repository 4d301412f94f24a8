import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import {
  type ChartValues,
  chartDirectory,
  exampleImage,
  hasHelm,
  renderChart,
  runHelm,
} from '../../support/kubernetes/helm.ts';

const objectsOf = (values: ChartValues) => renderChart(values).map(({ yaml }) => parse(yaml));
const podsIn = (objects: ReturnType<typeof objectsOf>) =>
  ['StatefulSet', 'Job'].map((kind) => objects.find((one) => one?.kind === kind).spec.template);

describe.skipIf(!hasHelm)('the Helm chart', () => {
  test('gives its Services the chosen families', () => {
    const service = { ipFamilyPolicy: 'PreferDualStack', ipFamilies: ['IPv6', 'IPv4'] };
    const specs = objectsOf({ service })
      .filter(({ kind }) => kind === 'Service')
      .map(({ spec }) => spec);
    expect(specs).toMatchObject([service, service, service]);
    expect(() => renderChart({ service: { ipFamilies: service.ipFamilies } })).toThrow(
      'Set service.ipFamilyPolicy',
    );
  });

  test('keeps every port but the client port out of a mesh, and lets its Job finish', () => {
    const pods = podsIn(objectsOf({}));
    const ports: { containerPort: number }[] = pods[0].spec.containers[0].ports;
    const others = ports.map((one) => String(one.containerPort)).filter((one) => one !== '2379');
    for (const { annotations } of pods.map(({ metadata }) => metadata)) {
      for (const key of [
        'traffic.sidecar.istio.io/excludeInboundPorts',
        'traffic.sidecar.istio.io/excludeOutboundPorts',
        'config.linkerd.io/skip-inbound-ports',
        'config.linkerd.io/skip-outbound-ports',
      ]) {
        expect(annotations[key].split(',')).toEqual(expect.arrayContaining(others));
        expect(annotations[key]).not.toContain('2379');
      }
      expect(annotations).toMatchObject({
        'sidecar.istio.io/nativeSidecar': 'true',
        'config.beta.linkerd.io/proxy-enable-native-sidecar': 'true',
      });
    }
  });

  test('lets users replace and remove these annotations, and suits an old Kubernetes', () => {
    const kept = { 'config.linkerd.io/skip-outbound-ports': '2380,443', empty: '' };
    const podAnnotations = { ...kept, 'config.linkerd.io/skip-inbound-ports': '' };
    const values = { ...exampleImage, podAnnotations, upgradeHook: { podAnnotations } };
    const text = runHelm(['template', 'e2d', chartDirectory, '--kube-version=1.28.0'], values);
    for (const { metadata } of podsIn(parseAllDocuments(text).map((one) => one.toJS()))) {
      expect(metadata.annotations).toMatchObject(kept);
      expect(Object.keys(metadata.annotations).join()).not.toMatch(/skip-inbound|native/);
    }
  });

  test('asks for no hook log under Flux, and has a separate Job for rollbacks', () => {
    const args = ['template', 'e2d', chartDirectory, '--api-versions=helm.toolkit.fluxcd.io/v2'];
    const always = { ...exampleImage, upgradeHook: { printLog: 'always' } };
    expect(runHelm(args, always)).toContain('hook-output-log-policy');
    const text = runHelm(args, exampleImage);
    expect(text).not.toContain('hook-output-log-policy');
    const jobs = parseAllDocuments(text)
      .map((document) => document.toJS())
      .filter((object) => object?.kind === 'Job')
      .map(({ metadata, spec }) => [
        metadata.name,
        metadata.annotations['helm.sh/hook'],
        JSON.parse(spec.template.spec.containers[0].args[0]).isRollback,
      ]);
    expect(jobs).toEqual([
      ['e2d-upgrade', 'pre-upgrade', false],
      ['e2d-rollback', 'pre-rollback', true],
    ]);
  });

  test('names its hooks for Argo CD, and has none that waits for healthy pods', () => {
    const hooks = objectsOf({})
      .filter(({ metadata }) => metadata.annotations?.['helm.sh/hook'] !== undefined)
      .map(({ kind, metadata }) => [kind, metadata.annotations['argocd.argoproj.io/hook']]);
    expect(hooks).toContainEqual(['Job', 'PreSync']);
    expect(hooks.filter(([, phase]) => !['PreSync', 'Skip'].includes(phase))).toEqual([]);
  });
});
