import type { Fault } from '../../machines/facts.ts';
import { E2dError, textOf, textWithRemedy } from '../errors/e2d-error.ts';
import { EtcdFault } from '../etcd/client/etcd-fault.ts';

/**
 * Turns anything that an effect throws into plain data. The code is `unexpected` for what is
 * neither an expected failure nor a fault of etcd: that is a defect.
 */
export function toFault(thrown: unknown): Fault {
  if (thrown instanceof EtcdFault) return thrown.fault();
  if (thrown instanceof E2dError) {
    return { code: thrown.code, message: textWithRemedy(thrown) };
  }
  return { code: 'unexpected', message: textOf(thrown) };
}
