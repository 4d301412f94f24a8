/** The vendor modules that a connection is made of. */
export { InterceptingCall } from '@grpc/grpc-js';
export { noop as noRetries } from 'cockatiel';
export { Etcd3 } from 'etcd3';
export { withoutIpServerName } from '../../e2db/ip-server-name.ts';
