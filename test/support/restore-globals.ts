/** Test files that share a process each start with real timers, globals and variables. */
import { afterAll, vi } from 'vitest';
import { forgetTlsEndpoints } from './client-access.ts';

// "e2d run" tightens the umask, also when a test calls it in this process.
const umask = process.umask();

afterAll(() => {
  process.umask(umask);
  forgetTlsEndpoints();
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
