import type { ErrorInfo } from '../../../machines/facts.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { E2dError, textOf, textWithRemedy } from '../../base/errors/e2d-error.ts';

/**
 * Converts anything that an effect throws to plain data. The code `unexpected` marks a bug: an
 * error that is neither an `E2dError` nor an `EtcdError`.
 */
export function toErrorInfo(thrown: unknown): ErrorInfo {
  if (thrown instanceof EtcdError) return thrown.toInfo();
  if (thrown instanceof E2dError) {
    const { code, restorePoints } = thrown;
    return {
      code,
      message: textWithRemedy(thrown),
      ...(restorePoints.length > 0 && { restorePoints }),
    };
  }
  return { code: 'unexpected', message: textOf(thrown) };
}
