import { EtcdError } from './etcd-error.ts';

/** Repeats `work` if a busy etcd answered too late. It must be safe to repeat. */
export async function retryTimeouts<T>(
  work: () => Promise<T>,
  signal: AbortSignal,
  maxAttempts = 3,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      if (attempt === maxAttempts || signal.aborted || !isTimeout(error)) throw error;
    }
  }
}

function isTimeout(error: unknown): boolean {
  return error instanceof EtcdError && (error.code === 'deadline' || isTimeout(error.cause));
}
