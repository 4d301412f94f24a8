import { expect, test, vi } from 'vitest';
import { option, setOptions, words } from '../../../../machines/advice/wording.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { platformOf, say } from '../../../../src/base/errors/say.ts';
import { enterChartPod } from '../../../support/chart-pod.ts';

test.each([
  [{ POD_NAME: 'a', POD_NAMESPACE: 'b', HELM_RELEASE: 'c' }, { kind: 'shell' }],
  [{ E2D_CLUSTER_NAME: 'events' }, { kind: 'systemd', clusterName: 'events' }],
  [
    { E2D_CONTAINER: 'true', HELM_RELEASE: 'c' },
    { kind: 'container', pod: null },
  ],
])('with %j, the platform is %j', (env, platform) => {
  expect(platformOf(env)).toEqual(platform);
});

test('an error keeps its remedy as data, and words it for this process', () => {
  enterChartPod();
  const remedy = words`${setOptions(option('snapshot-backup-url'))}.`;
  expect(new E2dError('No store.', { code: 'E2D_NO_STORE', remedy })).toMatchObject({
    wording: remedy,
    remedy: 'Upgrade the release with backup.url.',
  });
});

test('a CA bundle and the key of a source are named only if the release has them', () => {
  enterChartPod();
  const options = words`${option('ca-cert')} ${option('snapshot-decryption-key-file')}`;
  expect(say`${options}`).toBe('tls.existingSecret config.snapshot-decryption-key-file');
  vi.stubEnv('E2D_CA_CERT', '/secrets/ca/ca.crt');
  vi.stubEnv('E2D_RESTORE_FROM', 's3://a/b');
  expect(say`${options}`).toBe('tls.caBundle restoreFrom.encryptionKeySecret');
});
