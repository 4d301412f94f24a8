import { type Platform, shell } from '../../../machines/advice/platform.ts';
import { render } from '../../../machines/advice/render.ts';
import { type Part, words } from '../../../machines/advice/wording.ts';

/** Tells how e2d is deployed, from the variables that its unit, image and chart set. */
export function platformOf(
  env: Readonly<Record<string, string | undefined>>,
  clusterName: string | null = env['E2D_CLUSTER_NAME'] || null,
): Platform {
  if (env['E2D_CONTAINER'] !== 'true') {
    return clusterName !== null || env['INVOCATION_ID'] ? { kind: 'systemd', clusterName } : shell;
  }
  // e2d 0.3.0 would warn about unknown names that start with `E2D_`.
  const { POD_NAME: name, POD_NAMESPACE: namespace, HELM_RELEASE: release } = env;
  const pod = name && namespace ? { name, namespace } : null;
  if (env['POD_SCRATCH_BYTES']) return { kind: 'container', pod, isBackupChart: true };
  if (pod === null || !release) return { kind: 'container', pod };
  // With tls.caBundle, the CAs are not in the directory of the certificate.
  const hasCaBundle = !(env['E2D_CA_CERT'] || '/secrets/tls/').startsWith('/secrets/tls/');
  return { kind: 'helm', pod, release, hasCaBundle, hasRestoreSource: !!env['E2D_RESTORE_FROM'] };
}

/** Like `words`, but returns the text for the platform of this process. */
export function say(texts: TemplateStringsArray, ...parts: readonly Part[]): string {
  const wording = words(texts, ...parts);
  return typeof wording === 'string' ? wording : render(wording, platformOf(process.env));
}
