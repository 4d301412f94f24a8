import type { StatusReport } from '../../../machines/status-report.ts';
import type { StoreReport } from '../../base/config/store-report.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { askStatus, controlAddressOf } from './ask-reports.ts';
import { type AskOptions, askNode } from './control-client.ts';
import type { NodeAddress } from './remote-node.ts';
import { matchesShape, maybeText, type Shape } from './shape.ts';

const keyFileShape = { fields: { kind: 'text', path: 'text' } } as const;

const storeShape = {
  fields: {
    url: 'text',
    endpoint: maybeText,
    region: maybeText,
    isHostStyle: 'boolean',
    caCertFile: maybeText,
    proxy: maybeText,
    kmsKeyId: maybeText,
    azureAccount: maybeText,
    compression: 'boolean',
    encryptionKeyFile: { maybe: keyFileShape },
    readKeyFiles: { listOf: keyFileShape },
    withheld: { listOf: 'text' },
  },
} satisfies Shape<StoreReport>;

/**
 * Asks a node for the settings of its backup store. Returns null if it has none. An older e2d only
 * reports the URL, in its status. Throws as `askStatus` does.
 */
export async function askStore(
  node: NodeAddress,
  options: AskOptions,
  status?: StatusReport,
): Promise<StoreReport | null> {
  const answer = await askNode(controlAddressOf(node), { method: 'store' }, options).catch(
    (problem) => {
      // An older e2d rejects an unknown method as either of these, depending on the caller's role.
      const rejections = ['E2D_CONTROL_REFUSED', 'E2D_CONTROL_DENIED'];
      if (problem instanceof E2dError && rejections.includes(problem.code)) return undefined;
      throw problem;
    },
  );
  if (answer === null || matchesShape<StoreReport>(answer, storeShape)) return answer;
  const url = (status ?? (await askStatus(node, options))).snapshots?.storeUrl ?? null;
  if (url === null) return null;
  return {
    url,
    endpoint: null,
    region: null,
    isHostStyle: false,
    caCertFile: null,
    proxy: null,
    kmsKeyId: null,
    azureAccount: null,
    compression: false,
    encryptionKeyFile: null,
    readKeyFiles: [],
    withheld: [],
  };
}
