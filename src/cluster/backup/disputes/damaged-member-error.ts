import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';

/** S38: for the backup, a damaged member is as good as one that does not answer. */
export class DamagedMemberError extends EtcdError {
  constructor(url: string) {
    super(
      'unavailable',
      `The data of the member at ${url} is damaged or disputed, so the backup needs another ` +
        'member (S38).',
    );
  }
}
