import type { VersionPin } from './etcd-version.ts';
import type { OnProgress } from './progress.ts';

/** The parameters that all installation methods share. */
export interface Installation {
  readonly pin: VersionPin | null;
  readonly cacheDir: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly onProgress: OnProgress;
}
