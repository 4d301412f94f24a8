import type { ErrorInfo } from '../../../machines/facts.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { explainDiskError, isDiskUnwritable } from '../../base/errors/disk-errors.ts';
import { E2dError, textOfUnexpected, textWithRemedy } from '../../base/errors/e2d-error.ts';

/**
 * Converts anything that an effect throws to plain data. The code `unexpected` marks a bug: an
 * error that is not an `E2dError`, an `EtcdError`, or from a full or read-only disk.
 */
export function toErrorInfo(error: unknown): ErrorInfo {
  const thrown = isDiskUnwritable(error) ? explainDiskError(error) : error;
  if (thrown instanceof EtcdError) return thrown.toInfo();
  if (thrown instanceof E2dError) {
    const { code, restorePoints } = thrown;
    return {
      code,
      message: textWithRemedy(thrown),
      ...(restorePoints.length > 0 && { restorePoints }),
    };
  }
  return { code: 'unexpected', message: textOfUnexpected(thrown) };
}
