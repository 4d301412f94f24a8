/** The large packages that talk to etcd, and the code that needs them. Loaded on first use. */
export { InterceptingCall } from '@grpc/grpc-js';
export { noop as noRetries } from 'cockatiel';
export { createClient } from '../../../e2db/create-client.ts';
export { createChannel, watchConnection } from './create-channel.ts';
export { decodeMessage, encodeMessage } from './messages.ts';
export { inBatches } from './watch-batches.ts';
export { encodeWatch, eventOf } from './watch-messages.ts';
export { answersIn } from './watch-responses.ts';
