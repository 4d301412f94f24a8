import { Channel, type ChannelCredentials, type ChannelOptions } from '@grpc/grpc-js';

/**
 * Creates a gRPC channel that closes one turn of the event loop late. gRPC resolves an IP address
 * in the next turn even if the channel is closed by then, and then opens a socket that it never
 * closes. An overloaded node would leak a socket for every few timeouts.
 */
export function createChannel(
  address: string,
  credentials: ChannelCredentials,
  options: ChannelOptions,
): Channel {
  const channel = new Channel(address, credentials, options);
  const close = channel.close.bind(channel);
  channel.close = () => void setImmediate(close);
  return channel;
}
