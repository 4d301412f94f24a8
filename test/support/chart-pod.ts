import { onTestFinished, vi } from 'vitest';

/** Until the test ends, this process words its advice for the pod db-1 of a Helm release. */
export function enterChartPod(): void {
  vi.stubEnv('E2D_CONTAINER', 'true');
  vi.stubEnv('POD_NAME', 'db-1');
  vi.stubEnv('POD_NAMESPACE', 'shop');
  vi.stubEnv('HELM_RELEASE', 'orders');
  onTestFinished(() => void vi.unstubAllEnvs());
}
