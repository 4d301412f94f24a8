/** The playground's network, for tests that partition nodes. Needs root and iproute2's `ip`. */
export { IsolatedNetwork } from '../../src/tools/playground/network.ts';
